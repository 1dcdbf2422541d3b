import { describe, expect, it } from 'vitest';
import type { Film } from '../../sim/analysis/runRecording.js';
import type { TraceEvent } from '../../sim/trace.js';
import { pageRun } from './runViewModel.js';

const step = { type: 'step', role: 'follower', term: 1, lastIndex: 0, commitIndex: 0 } as const;
const fault = { kind: 'isolate', server: 'leader' } as const;
const request = { type: 'asked', client: 5, operation: 0, input: 7 } as const;

/** Two servers. s2 is elected, isolated and killed, and one of its messages is lost. */
const trace: readonly TraceEvent[] = [
  { number: 1, cause: 0, at: 0, ...step, server: 's1', event: 'Restart' },
  { number: 2, cause: 0, at: 0, ...step, server: 's2', event: 'Restart' },
  {
    number: 3,
    cause: 2,
    at: 100,
    ...step,
    server: 's2',
    event: 'timer.election',
    role: 'candidate',
  },
  { number: 4, cause: 3, at: 102, ...step, server: 's1', event: 'RequestVoteRequest', from: 's2' },
  {
    number: 5,
    cause: 4,
    at: 104,
    ...step,
    server: 's2',
    event: 'RequestVoteResponse',
    from: 's1',
    role: 'leader',
    lastIndex: 1,
  },
  { number: 6, cause: 0, at: 110, ...request },
  { number: 7, cause: 0, at: 120, type: 'fault', count: 1, fault, server: 's2' },
  {
    number: 8,
    cause: 5,
    at: 130,
    type: 'lost',
    from: 's2',
    to: 's1',
    event: 'AppendEntriesRequest',
  },
  { number: 9, cause: 0, at: 160, type: 'healed', count: 1, fault, server: 's2' },
  {
    number: 10,
    cause: 0,
    at: 170,
    type: 'fault',
    count: 2,
    fault: { kind: 'partition', side: [0] },
  },
];

const film: Film = {
  schedule: { servers: 2, forMs: 200, windows: [], load: [], deviations: [] },
  seed: 1,
  servers: ['s1', 's2'],
  trace,
  frames: new Map([[5, { state: 'leader.establishing', changes: [['log', 'a', 'b']] }]]),
  ends: [{ server: 's2', at: 150 }],
  run: {
    ok: true,
    digest: 'd',
    virtualMs: 200,
    events: 3,
    violations: [],
    faults: {},
    detected: [],
    sometimes: {},
    history: [
      {
        client: 5,
        kind: 'command',
        input: 7,
        called: 110,
        returned: 190,
        output: 7,
        outcome: 'done',
      },
      { client: 5, kind: 'query', input: undefined, called: 120, outcome: 'unknown' },
      { client: 0, kind: 'query', input: undefined, called: 0, returned: 9, outcome: 'notDone' },
      { client: 5, kind: 'command', input: 1, called: 195, returned: 199, outcome: 'unknown' },
    ],
  },
  linearization: { verdict: 'linearizable', moments: new Map([[0, 115]]), stuckAt: [1] },
};
const run = pageRun(film, { command: 'again' });

describe('a run on a page', () => {
  it('has a lane for each server, with its roles until its process ended', () => {
    expect(run.lanes.map(({ spans }) => spans)).toEqual([
      [{ from: 0, to: 200, role: 'follower', term: 1 }],
      [
        { from: 0, to: 100, role: 'follower', term: 1 },
        { from: 100, to: 104, role: 'candidate', term: 1 },
        { from: 104, to: 150, role: 'leader', term: 1 },
      ],
    ]);
  });

  it('has a log point only where the log changed', () => {
    expect(run.lanes[1]!.log).toEqual([
      { at: 0, lastIndex: 0, commitIndex: 0 },
      { at: 104, lastIndex: 1, commitIndex: 0 },
    ]);
  });

  it('has an arrow for each message from its send time, including lost ones', () => {
    expect(run.arrows).toEqual([
      { event: 3, from: 1, to: 0, sentAt: 100, at: 102, about: 'election' },
      { event: 4, from: 0, to: 1, sentAt: 102, at: 104, about: 'election' },
      { event: 7, from: 1, to: 0, sentAt: 104, at: 130, about: 'entries', isLost: true },
    ]);
  });

  it('has a band for each fault, over its duration and the affected lanes', () => {
    expect(run.bands).toEqual([
      { name: 'isolate s2', kind: 'isolate', from: 120, to: 160, lanes: [1], event: 6 },
      { name: 'partition s1', kind: 'partition', from: 170, to: 200, lanes: [0], event: 9 },
    ]);
  });

  it('has a bar for each operation, in a free row', () => {
    const [first, second, other, last] = run.bars;
    expect(first).toEqual({
      client: 5,
      row: 1,
      title: '7',
      output: '7',
      from: 110,
      to: 190,
      outcome: 'done',
      moment: 115,
    });
    expect(second).toMatchObject({ row: 2, title: 'read', isStuck: true });
    expect(second).not.toHaveProperty('to');
    expect([other!.row, last!.row]).toEqual([0, 1]);
  });

  it('summarizes the changes of each event, and marks milestones', () => {
    expect(run.events[4]).toMatchObject({
      lane: 1,
      title: 'RequestVoteResponse from s1',
      summary: 'LEADS, log up to 1',
      isMilestone: true,
      state: 'leader.establishing',
      changes: [['log', 'a', 'b']],
    });
    expect(run.events[3]).not.toHaveProperty('says');
    expect(run.events[6]).toMatchObject({ title: 'fault: isolate s2', isMilestone: true });
    expect(run.events[5]).toMatchObject({ title: 'client 5 requests 7', operation: 0, lane: -1 });
  });

  it('rejects an incomplete trace', () => {
    const incomplete = { ...film, trace: trace.slice(1) };
    expect(() => pageRun(incomplete)).toThrow('event 1 is missing from the trace');
  });
});
