import { describe, expect, it } from 'vitest';
import type { AppendOutcome } from './appending/appender.js';
import type { SentTag } from './history.js';
import {
  graceMs,
  type ValuesReading,
  verifyOutages,
  verifyReadings,
  verifyTags,
} from './verify.js';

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

function tagWith(name: string, outcome: AppendOutcome) {
  return { tag: name, key: 'k', sentMs: 0, settledMs: 10, outcome };
}

const acknowledgedTag = tagWith('a.1;', { type: 'done' });
const lateTag = tagWith('b.1;', { type: 'unknown', reason: 'hung up' });
const reading = (source: string, value: string): ValuesReading => ({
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

const done: AppendOutcome = { type: 'done' };
const unknown: AppendOutcome = { type: 'unknown', reason: 'hung up' };
const notDone: AppendOutcome = { type: 'notDone', reason: 'no leader' };

function sent(
  tag: string,
  outcome: AppendOutcome,
  [sentMs, settledMs] = [0, 10],
  key = 'k',
): SentTag {
  return { tag, key, sentMs: sentMs!, settledMs: settledMs!, outcome };
}

const violatedGuarantees = (tags: readonly SentTag[], value: string) =>
  verifyTags(tags, new Map([['k', value]])).map(({ guarantee }) => guarantee);

describe('verifying tags', () => {
  it('passes if each acknowledged tag occurs once', () => {
    expect(violatedGuarantees([sent('a.1;', done), sent('b.1;', done)], 'b.1;a.1;')).toEqual([]);
  });

  it('allows a tag of unknown outcome once, or not at all', () => {
    expect(violatedGuarantees([sent('a.1;', unknown)], '')).toEqual([]);
    expect(violatedGuarantees([sent('a.1;', unknown)], 'a.1;')).toEqual([]);
  });

  it('detects a lost tag, and reports when it was acknowledged', () => {
    const [violation] = verifyTags([sent('a.1;', done, [0, 1_234])], new Map([['k', '']]));
    expect(violation).toEqual({
      guarantee: 'acknowledged tags are present',
      line: 'acknowledged tags are present: violated 1 times: a.1; in k, acknowledged at 1.234 s',
    });
  });

  it('detects a lost key', () => {
    expect(verifyTags([sent('a.1;', done)], new Map())).toHaveLength(1);
  });

  it('detects a tag that was applied twice, whatever its outcome', () => {
    expect(violatedGuarantees([sent('a.1;', done)], 'a.1;a.1;')).toEqual(['applied once']);
    expect(violatedGuarantees([sent('a.1;', unknown)], 'a.1;a.1;')).toEqual(['applied once']);
  });

  it('detects a rejected append that took effect', () => {
    expect(violatedGuarantees([sent('a.1;', notDone)], 'a.1;')).toEqual([
      'rejected appends are absent',
    ]);
    expect(violatedGuarantees([sent('a.1;', notDone)], '')).toEqual([]);
  });

  it('detects a tag that was never sent, was sent to another key, or is truncated', () => {
    expect(violatedGuarantees([], 'a.1;')).toEqual(['only sent tags are present']);
    const other = sent('a.1;', unknown, [0, 10], 'other');
    expect(violatedGuarantees([other], 'a.1;')).toEqual(['only sent tags are present']);
    expect(violatedGuarantees([sent('a.1;', unknown)], 'a.1')).toEqual([
      'only sent tags are present',
    ]);
  });

  it('detects a tag that does not end at the returned length', () => {
    const tags = [sent('a.1;', unknown), sent('b.1;', { type: 'done', length: 4 })];
    expect(violatedGuarantees(tags, 'b.1;a.1;')).toEqual([]);
    expect(violatedGuarantees(tags, 'a.1;b.1;')).toEqual(['the returned length matches']);
  });

  it('detects a tag that precedes one acknowledged before it was sent', () => {
    const tags = [sent('a.1;', done, [0, 10]), sent('a.2;', unknown, [11, 20])];
    expect(violatedGuarantees(tags, 'a.1;a.2;')).toEqual([]);
    expect(violatedGuarantees(tags, 'a.2;a.1;')).toEqual(['real-time order']);
  });

  it('requires no order for concurrent or unacknowledged appends', () => {
    const concurrent = [sent('a.1;', done, [0, 10]), sent('b.1;', done, [5, 15])];
    expect(violatedGuarantees(concurrent, 'b.1;a.1;')).toEqual([]);
    const unacknowledged = [sent('a.1;', unknown, [0, 10]), sent('b.1;', done, [15, 20])];
    expect(violatedGuarantees(unacknowledged, 'b.1;a.1;')).toEqual([]);
  });

  it('reports one line per guarantee, with a few examples', () => {
    const tags = Array.from({ length: 9 }, (_, i) => sent(`a.${i};`, done));
    const [violation, ...others] = verifyTags(tags, new Map());
    expect(others).toEqual([]);
    expect(violation!.line).toMatch(
      /^acknowledged tags are present: violated 9 times: a\.0; .*; …$/u,
    );
  });
});
