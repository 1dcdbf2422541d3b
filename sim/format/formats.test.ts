import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { schedules } from '../../properties/search/schedules.js';
import { busySchedule, stateMachine } from '../../testSupport/runs/busyRun.js';
import { slow } from '../../testSupport/sampling.js';
import { traceSchema } from '../../tools/reference/traceSchema.js';
import { record } from '../recording.js';
import { simulate } from '../simulation.js';
import { parseJsonLines } from './parseJson.js';
import { parseSchedule, scheduleText } from './scheduleFormat.js';
import { validate } from './schema.js';
import { traceText } from './traceFormat.js';

describe('a schedule in a file', () => {
  it('round-trips for any schedule', slow, async () => {
    const property = fc.property(schedules(), fc.nat(), (schedule, seed) => {
      const parsed = parseSchedule(scheduleText({ schedule, seed }), 'f');
      const expected = JSON.parse(JSON.stringify({ schedule, seed })) as typeof parsed;
      const { settings = {}, slowDisksMs = [], ...rest } = parsed.schedule;
      expect({ schedule: { ...rest, settings, slowDisksMs }, seed: parsed.seed }).toEqual(expected);
    });
    await fc.assert(property, { seed: 1, numRuns: 200 });
  });

  it('may omit everything that has a default', () => {
    expect(parseSchedule('{"servers": 3}', 'f')).toEqual({
      schedule: { servers: 3, forMs: 3_000, windows: [], load: [], deviations: [] },
      seed: 0,
    });
    const withTrigger =
      '{"servers":1,"windows":[{"at":1,"when":"voter","dur":2,"fault":{"kind":"ring"}}]}';
    expect(parseSchedule(withTrigger, 'f').schedule.windows[0]!.when).toBe('voter');
    const text = `{
      "servers": 3,
      "seed": 4,
      "windows": [{ "at": 600, "dur": 400, "fault": { "kind": "isolate", "server": "leader" } }],
      "load": [{ "at": 700, "client": 5, "command": 1 }, { "at": 1500, "client": 5 }]
    }`;
    const { schedule, seed } = parseSchedule(text, 'f');
    expect(schedule.forMs).toBe(4_500);
    const run = simulate({ schedule, seed, stateMachine });
    expect(run.history.map(({ outcome, output }) => [outcome, output])).toEqual([
      ['done', 1],
      ['done', 1],
    ]);
  });

  const invalidFiles: readonly (readonly [string, string])[] = [
    ['{}', 'f, line 1: servers is missing, and has to be a whole number from 1 up to 7'],
    ['{"servers":3,\n"window":[]}', 'f, line 2: window is unknown; allowed: version, servers'],
    [
      '{"servers":3,"windows":[\n{"at":1,"dur":1,"fault":{"kind":"isolate","server":"leaders"}}]}',
      'f, line 2: windows[0].fault.server is "leaders", and has to be a whole number from 0 up to',
    ],
    [
      '{"servers":3,"windows":[{"at":1,"dur":1,"fault":{"kind":"lightning"}}]}',
      'windows[0].fault.kind is "lightning", and has to be one of partition, isolate',
    ],
    [
      '{"servers":3,\n"windows":[{"at":1,"when":"dawn","dur":1,"fault":{"kind":"ring"}}]}',
      'f, line 2: windows[0].when is "dawn", and has to be one of voter, elected',
    ],
    ['{"servers":3,\n"founders":4}', 'f, line 2: founders is 4, but there are only 3 servers'],
    ['{"servers":3,"version":2}', 'f, line 1: version is 2, and has to be 1'],
    [
      '{"servers":3,"settings":{\n"heartbeatMs":500}}',
      'f, line 2: settings.heartbeatMs: 500 is more than half of electionTimeoutMinMs',
    ],
  ];
  for (const [text, expected] of invalidFiles) {
    it(`is rejected in one line: ${expected}`, () => {
      expect(() => parseSchedule(text, 'f')).toThrow(expected);
    });
  }
});

describe('a trace in a file', () => {
  it('matches its schema on every line', slow, () => {
    const { trace } = record({ schedule: busySchedule, seed: 1, stateMachine, guards: true });
    const servers = ['s1', 's2', 's3'];
    const lines = parseJsonLines(traceText({ seed: 1, servers }, trace), traceSchema, 'f');
    expect(lines).toEqual([{ type: 'trace', version: 1, seed: 1, servers }, ...trace]);
    const types = new Set(trace.map(({ type }) => type));
    expect([...types].sort()).toEqual(['asked', 'fault', 'healed', 'lost', 'settled', 'step']);
    expect(trace.some((event) => event.type === 'step' && event.guards !== undefined)).toBe(true);
    expect(validate(traceSchema, { type: 'result' })).toMatchObject({ path: ['ok'] });
    expect(validate(traceSchema, { type: 'step' })).toMatchObject({ path: ['number'] });
  });
});
