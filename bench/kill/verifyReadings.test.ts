import { describe, expect, it } from 'vitest';
import type { Outcome } from './appending/appender.js';
import { type Reading, verifyReadings } from './verifyReadings.js';

function tag(name: string, outcome: Outcome) {
  return { tag: name, key: 'k', sentMs: 0, settledMs: 10, outcome };
}

const a = tag('a.1;', { type: 'done' });
const late = tag('b.1;', { type: 'unknown', reason: 'hung up' });
const reading = (by: string, value: string): Reading => ({ by, values: new Map([['k', value]]) });

describe('readings', () => {
  it('pass if they agree and violate no guarantee', () => {
    expect(verifyReadings([a], [reading('s1', 'a.1;'), reading('s2', 'a.1;')])).toEqual([]);
  });

  it('may grow by appends with unknown outcome', () => {
    expect(verifyReadings([a, late], [reading('s1', 'a.1;'), reading('s2', 'a.1;b.1;')])).toEqual(
      [],
    );
  });

  it('may not lose or reorder tags that were read before', () => {
    const wrong = 's2: differs from the previous reading (s1): k';
    const readings = (value: string) => [reading('s1', 'a.1;b.1;'), reading('s2', value)];
    expect(verifyReadings([a, late], readings('a.1;'))).toEqual([wrong]);
    expect(verifyReadings([a, late], readings('b.1;a.1;'))).toEqual([wrong]);
  });

  it('are each verified, and a violation names the server', () => {
    const [line, ...others] = verifyReadings(
      [a],
      [reading('s1', 'a.1;'), reading('s2', 'a.1;a.1;')],
    );
    expect(line).toBe('s2: applied once: violated 1 times: a.1; in k, again');
    expect(others).toEqual([]);
  });

  it('report a violation once if they are identical', () => {
    expect(verifyReadings([a], [reading('s1', ''), reading('s2', '')])).toHaveLength(1);
  });
});
