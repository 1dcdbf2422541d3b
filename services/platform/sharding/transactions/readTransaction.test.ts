import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { readTransaction } from './readTransaction.js';

it('reads nothing, and lets the caller take locks, if a query spans several groups', () => {
  const [readPart, done] = [vi.fn(), vi.fn()];
  readTransaction({ parts: () => undefined, readPart } as never, done);
  expect(done.mock.calls).toEqual([[{ type: 'changing' }]]);
  expect(readPart).not.toHaveBeenCalled();
});

it.each([
  [0, 0],
  [1, 0],
  [3, 3],
])('a read that is invalidated %i times ends after %i ms', (count, ms) => {
  const [clock, endings] = [new ManualClock(), [] as unknown[]];
  let validationCount = 0;
  readTransaction<number, number, string>(
    {
      clock,
      parts: () => [{ group: 'a', query: 0, shards: [0] }],
      readPart: (_part, _isFirst, done) => done({ index: 1, answer: 7 }),
      join: String,
      validate: (_group, _reading, done) => done(++validationCount > count),
    },
    (outcome) => endings.push(outcome, clock.monotonicMs()),
  );
  clock.advance(100);
  expect(endings).toEqual([{ type: 'read', whole: '7', isRepeated: count > 0 }, ms]);
});
