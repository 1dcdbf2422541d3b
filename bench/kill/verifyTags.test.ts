import { describe, expect, it } from 'vitest';
import type { AppendOutcome } from './appending/appender.js';
import type { SentTag } from './history.js';
import { verifyTags } from './verifyTags.js';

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
  verifyTags(tags, new Map([['k', value]])).map(({ guarantee: promise }) => promise);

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
