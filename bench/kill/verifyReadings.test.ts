import { describe, expect, it } from 'vitest';
import type { AppendOutcome } from './appending/appender.js';
import { type Reading, verifyReadings } from './verifyReadings.js';

function tagWith(name: string, outcome: AppendOutcome) {
  return { tag: name, key: 'k', sentMs: 0, settledMs: 10, outcome };
}

const acknowledgedTag = tagWith('a.1;', { type: 'done' });
const lateTag = tagWith('b.1;', { type: 'unknown', reason: 'hung up' });
const reading = (source: string, value: string): Reading => ({
  source,
  values: new Map([['k', value]]),
});

describe('readings', () => {
  it('pass if they agree and violate no guarantee', () => {
    expect(
      verifyReadings([acknowledgedTag], [reading('s1', 'a.1;'), reading('s2', 'a.1;')]),
    ).toEqual([]);
  });

  it('may grow by appends with unknown outcome', () => {
    expect(
      verifyReadings(
        [acknowledgedTag, lateTag],
        [reading('s1', 'a.1;'), reading('s2', 'a.1;b.1;')],
      ),
    ).toEqual([]);
  });

  it('may not lose or reorder tags that were read before', () => {
    const violation = 's2: differs from the previous reading (s1): k';
    const readings = (value: string) => [reading('s1', 'a.1;b.1;'), reading('s2', value)];
    expect(verifyReadings([acknowledgedTag, lateTag], readings('a.1;'))).toEqual([violation]);
    expect(verifyReadings([acknowledgedTag, lateTag], readings('b.1;a.1;'))).toEqual([violation]);
  });

  it('are each verified, and a violation names the server', () => {
    const [line, ...others] = verifyReadings(
      [acknowledgedTag],
      [reading('s1', 'a.1;'), reading('s2', 'a.1;a.1;')],
    );
    expect(line).toBe('s2: applied once: violated 1 times: a.1; in k, again');
    expect(others).toEqual([]);
  });

  it('report a violation once if they are identical', () => {
    expect(verifyReadings([acknowledgedTag], [reading('s1', ''), reading('s2', '')])).toHaveLength(
      1,
    );
  });
});
