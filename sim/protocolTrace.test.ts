import { describe, expect, it } from 'vitest';
import type { TraceLine } from '../actors/serverParts/protocolTrace.js';
import { runningSum } from '../properties/search/play.js';
import { threeServerSchedule } from '../properties/search/scheduleBuilders.js';
import { simulate } from './simulation.js';

const command = 987_654_321;
const schedule = threeServerSchedule(
  900,
  [{ at: 700, dur: 50, fault: { kind: 'crash', server: 0 } }],
  {
    load: [
      { at: 600, client: 0, command },
      { at: 650, client: 1 },
    ],
  },
);
const texts: string[] = [];
const options = { schedule, stateMachine: runningSum };
const run = simulate({ ...options, protocolTrace: (line) => texts.push(line) });
const lines = texts.map((text) => JSON.parse(text) as TraceLine);

describe('the protocol trace', () => {
  it('does not change the run', () => {
    expect(run.digest).toBe(simulate(options).digest);
  });

  it('numbers the lines of a server without gaps, anew after each start', () => {
    const own = lines.filter(({ server }) => server === 's1');
    expect(own.filter(({ type }) => type === 'start')).toHaveLength(2);
    const expected = own.map(({ type }, i) => (type === 'start' ? 1 : own[i - 1]!.number + 1));
    expect(own.map(({ number }) => number)).toEqual(expected);
  });

  it('has every type of line, and the checksum of a command instead of its content', () => {
    const types = new Set(lines.map(({ type }) => type));
    expect(types).toEqual(new Set(['start', 'step', 'durable', 'send', 'apply', 'serve']));
    expect(texts.join()).toMatch(/"content":"command:[0-9a-f]+"/u);
    expect(texts.join()).not.toContain(String(command));
  });
});
