import { expect, it, vi } from 'vitest';
import { unplanned } from '../shardConfiguration.js';
import { finishOrphans, locksInvolving } from './orphanedTransactions.js';

it.each([
  ['stays locked if the last participant is silent', undefined, []],
  ['aborts if the last participant has aborted', { verdict: 'ended' }, [false]],
  ['commits if the last participant has committed', { verdict: 'ended', answers: [] }, [true]],
])('an orphaned transaction %s', (_, response, expected) => {
  const lock = { holder: 'b', from: 'a', transaction: 1 };
  const decisions: boolean[] = [];
  const endTransaction = (
    group: string,
    { isDone }: { isDone: boolean },
    respond: (response: unknown) => void,
  ) => {
    if (group === 'b') decisions.push(isDone);
    respond(response);
  };
  const statuses = new Map(Object.entries({ a: {}, b: { transactions: [lock] }, c: {} }));
  const options = { peers: { endTransaction }, plan: unplanned, statuses, earlierLocks: [lock] };
  const [done, log] = [vi.fn(), vi.fn()];
  finishOrphans({ ...options, log } as never, done);
  expect(decisions).toEqual(expected);
  expect(log.mock.calls.map(([line]) => line.includes('commits'))).toEqual(expected);
  expect(done).toHaveBeenCalledOnce();
});

it('a group is involved in the locks that it holds, and in those that it has begun', () => {
  const transactions = [{ from: 'a', transaction: 1 }];
  const statuses = new Map([['b', { transactions } as never]]);
  expect(['a', 'b', 'c'].map((group) => locksInvolving(group, statuses).length)).toEqual([1, 1, 0]);
});
