import { expect, it, vi } from 'vitest';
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
  const prepared = [{}, { pieces: 3 }, { attempt: 2 }, { pieces: 1 }].map((it) =>
    preparedFor({ move: { ...move, ...it } }),
  );
  expect(prepared).toEqual([['first', 'last'], [], [], []]);
});

it.each([
  [undefined, false, [], undefined],
  ['write', false, ['write'], undefined],
  ['write', true, undefined, undefined],
  ['read', false, [], 'read'],
  ['read', true, undefined, undefined],
])(
  'the command %s (redirected: %s) prepares %j, and reads %s in slices',
  (command, isRedirected, prepared, read) => {
    const [echo, tick] = [(value: unknown) => value, vi.fn()];
    const slicing = new ShardedSlicing({
      machine: {
        isLarge: () => true,
        isLongRead: (it: string) => it === 'read',
        prepare: echo,
        read: echo,
      },
      codec: { readOrder() {} },
      isRedirected: (_: unknown, isQuery: boolean) => isRedirected && !isQuery,
      tick,
    } as never);
    expect([
      slicing.prepare(command, 1, 9),
      slicing.read(command, { index: 1, at: 9 }),
      slicing.read('read'),
    ]).toEqual([prepared, read, 'read']);
    expect(tick.mock.calls).toEqual(read ? [[9, 1]] : []);
  },
);

it('prepares the votes of a large transaction that run commands, and its small commit', () => {
  const parts = [{ commands: ['script'] }];
  const slicing = new ShardedSlicing({
    machine: {
      isLarge: (step: object) => !('isDone' in step),
      votesByRunning: (it: string) => it === 'script',
      prepare: (commands: string[]) => commands.join(),
    },
    codec: { readOrder() {}, transactions: { readOrder: (step: object) => step } },
    hasLocks: () => true,
    transactions: () => ({ open: [{ transaction: 1, parts }] }),
  } as never);
  const steps = [
    { order: 'run', commands: ['set'] },
    { order: 'hold', commands: ['set'] },
    { order: 'begin', parts },
    { order: 'close', transaction: 1, isDone: true },
  ];
  expect(steps.map((step) => slicing.prepare(step, 1, 0))).toEqual(['set', '', 'script', 'script']);
});

it('neither unpacks nor redirects a small step, once a large one has released its locks', () => {
  const slicing = new ShardedSlicing({
    machine: {
      isLarge: ({ order }: { order: string }) => order === 'hold',
      isLongRead: () => false,
      prepare: (commands: unknown) => commands,
    },
    codec: { readOrder() {}, transactions: { readOrder: (step: object) => step } },
    hasLocks: () => false,
    isRedirected: () => true,
  } as never);
  const small = { order: 'run', commands: ['set'] };
  slicing.prepare({ order: 'hold', commands: [] }, 1, 0);
  expect(slicing.prepare(small, 2, 0)).toEqual([small]);
});
