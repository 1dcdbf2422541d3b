import { expect, it, onTestFinished, vi } from 'vitest';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { Decisions } from './decisions.js';

it('a scan reads each entry once, until the log is truncated', () => {
  let term = 1;
  const entryAt = (index: number) => (index <= 2 ? { index, term } : undefined);
  const decisionAt = () => ({ duty: 'verdict', index: 1, step: 0, timeoutMs: 5 });
  const decisions = new Decisions({ entryAt, decisionAt } as never, ['verdict']);
  for (let n = 0; n < 2; n++) expect(decisions.on(1)).toMatchObject([{ loggedAt: 2, term: 1 }]);
  term = 2;
  expect(decisions.on(1)).toMatchObject([{ loggedAt: 2, term: 2 }]);
});

/** Entry 10 and those after it hold seals, each given by its first entry and its length. */
function decisionsWith(...seals: [number, number][]) {
  const stored = [
    ...seals.map(([index, count]) => ({
      duty: 'results',
      index,
      entries: Array.from({ length: count }, () => []),
    })),
    { duty: 'results' },
    { duty: 'notice', index: 1, silenceMs: 1 },
  ];
  const log = {
    clock: new ManualClock(),
    resume: vi.fn(),
    entryAt: (index: number) => (index < 10 + stored.length ? { index, term: 1 } : undefined),
    decisionAt: (index: number) => stored[index - 10],
  };
  const decisions = new Decisions(log as never, ['results']);
  const on = (index: number, isOrdered = true) =>
    decisions.on(index, isOrdered)?.map(({ loggedAt }) => loggedAt);
  return { ...log, decisions, on };
}

it('an entry gets all valid decisions that cover it', () => {
  const { on } = decisionsWith([1, 3], [2, 1], [2, 1], [5, 1]);
  expect([1, 2, 3, 4, 5, 6].map((index) => on(index))).toEqual([
    [10],
    [10, 11, 12],
    [10],
    [],
    [13],
    [],
  ]);
});

it('a decision that comes after those on later entries counts only on request', () => {
  const { on } = decisionsWith([2, 1], [1, 1]);
  expect([on(1), on(1, false), on(1)]).toEqual([[], [11], []]);
});

it('a long log is read in parts, and only as far as needed', () => {
  onTestFinished(overrideLimits({ entriesPerScanMax: 4 }));
  const { on } = decisionsWith([1, 1], [2, 1], [3, 1], [4, 1]);
  expect([on(1), on(1), on(1)]).toEqual([undefined, undefined, [10]]);
});

it('a server that waits resumes once for each poll interval', () => {
  const { decisions, clock, resume } = decisionsWith();
  for (const count of [1, 2]) {
    expect([decisions.poll(), decisions.poll()]).toEqual([false, false]);
    clock.advance(50);
    expect(resume).toHaveBeenCalledTimes(count);
  }
});

it('a decision that was truncated is found again if a later leader brings it back', () => {
  let lastIndex = 0;
  const entryAt = (index: number) => (index <= lastIndex ? { index, term: 1 } : undefined);
  const decisionAt = () => ({ duty: 'verdict', index: 1, step: 0, timeoutMs: 5 });
  const decisions = new Decisions({ entryAt, decisionAt } as never, ['verdict']);
  const counts = [2, 1, 2].map((index) => {
    lastIndex = index;
    return decisions.on(1)!.length;
  });
  expect(counts).toEqual([1, 0, 1]);
});
