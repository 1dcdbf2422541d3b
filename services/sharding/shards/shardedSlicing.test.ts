import { expect, it } from 'vitest';
import { ShardedSlicing } from './shardedSlicing.js';

/** Returns the commands or chunks that the machine prepares for a large entry. */
function preparedFor(entry: { readonly move?: object; readonly step?: object }): unknown {
  const echo = (items: unknown) => items;
  const slicing = new ShardedSlicing({
    machine: { isLarge: () => true, prepare: echo, prepareTake: echo },
    codec: { readOrder: () => entry.move, transactions: { readOrder: () => entry.step } },
    arrivals: () => [{ group: 'a', staged: [{ move: 1, attempt: 1, pieces: [[0, 'first']] }] }],
    hasLocks: () => true,
    transactions: () => ({
      sources: [{ group: 'a', known: [[1, { state: 'held', commands: ['held'] }]] }],
    }),
  } as never);
  return slicing.prepare(entry, 1, 0);
}

it.each([
  [{ order: 'decide', isReady: true, commands: ['own'] }, ['own']],
  [{ order: 'decide', isReady: false, commands: ['own'] }, []],
  [{ order: 'end', from: 'a', transaction: 1, isDone: true }, ['held']],
  [{ order: 'end', from: 'a', transaction: 1, isDone: false }, []],
  [{ order: 'end', from: 'a', transaction: 2, isDone: true }, []],
  [{ order: 'end', from: 'b', transaction: 1, isDone: true }, []],
])('the step %j of a transaction prepares %j', (step, commands) => {
  expect(preparedFor({ step })).toEqual(commands);
});

it('a move is prepared only if all chunks of its attempt have arrived', () => {
  const move = { order: 'decide', from: 'a', move: 1, attempt: 1, pieces: 2, bytes: 'last' };
  const prepared = [{}, { pieces: 3 }, { attempt: 2 }].map((it) =>
    preparedFor({ move: { ...move, ...it } }),
  );
  expect(prepared).toEqual([['first', 'last'], [], []]);
});
