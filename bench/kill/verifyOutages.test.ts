import { describe, expect, it } from 'vitest';
import type { SentTag } from './history.js';
import { graceMs, verifyOutages } from './verifyOutages.js';

const outage = { fromMs: 1_000, toMs: 4_000 };

function appendAt(sentMs: number, settledMs: number, type: 'done' | 'unknown' = 'done'): SentTag {
  const outcome = type === 'done' ? { type } : { type, reason: 'hung up' };
  return { tag: 'a.1;', key: 'k', sentMs, settledMs, outcome };
}

const outageViolations = (...tags: SentTag[]) => verifyOutages(tags, [outage]);

describe('while no majority is up', () => {
  it('no new append may be acknowledged', () => {
    expect(outageViolations(appendAt(1_001, 1_002))).toEqual([
      'no acknowledgement without a majority: violated 1 times: a.1;, sent 1.0 ms and ' +
        'acknowledged 2.0 ms after the majority was gone',
    ]);
  });

  it('an earlier append may be acknowledged only within the grace period', () => {
    expect(outageViolations(appendAt(990, 1_000 + graceMs))).toEqual([]);
    expect(outageViolations(appendAt(990, 1_001 + graceMs))).toHaveLength(1);
  });

  it('a write may end unknown, or be acknowledged when the majority is back', () => {
    expect(
      outageViolations(appendAt(1_001, 2_000, 'unknown'), appendAt(1_001, 4_001), appendAt(0, 999)),
    ).toEqual([]);
  });

  it('each outage is checked separately', () => {
    const tags = [appendAt(1_001, 1_002), appendAt(1_003, 1_004)];
    const later = { fromMs: 9_000, toMs: 10_000 };
    expect(verifyOutages(tags, [outage, later])).toHaveLength(1);
  });
});
