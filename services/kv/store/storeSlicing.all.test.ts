/**
 * Applies the same log to a store that slices and to one that does not, and compares them. The
 * first one counts every command on a few keys as long.
 */
import { describe, expect, it } from 'vitest';
import { finishSteps, type Slicing } from '../../../actors/applying/slicing.js';
import { commandFromFields } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { TransactionEncoder } from '../../platform/redis/protocol/transactionEncoder.js';
import type { ShardOrder } from '../../platform/sharding/shards/controlCommands.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import type { TransactionCommand } from '../../platform/sharding/transactions/transactionCommand.js';
import { operation, setFlag } from './kvCommand.js';
import { shardableKvStateMachine } from './kvStore.js';

const command = (opcode: number, words: readonly string[], flags = 0) =>
  commandFromFields(
    opcode,
    flags,
    words.map((word) => latin1Bytes(word)),
  );
const keys = (prefix: string, count = 1_000) =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);
const pairs = (prefix: string, count?: number) => keys(prefix, count).flatMap((key) => [key, key]);
const mset = (prefix: string) => command(operation.setAll, pairs(prefix));
const protocol = (order: TransactionCommand<Uint8Array, Uint8Array>) =>
  slotCodec.transactions!.order(order);

function exec(commands: readonly Uint8Array[]): Uint8Array {
  const encoder = new TransactionEncoder();
  for (const part of commands) encoder.add(part);
  return encoder.encode([]).command;
}

function createGroup(isFirst: boolean, longWorkMin?: number) {
  const neighbours = { execute: () => Promise.reject(new Error('unused')) };
  const store = shardableKvStateMachine(1, longWorkMin);
  const machine = sharded(store, { group: 'a', isFirst, neighbours, codec: slotCodec });
  const { slicing } = machine as unknown as { slicing: Slicing<Uint8Array, Uint8Array> };
  const state = () => `${machine.dueMs!()} ${latin1(Buffer.concat([...machine.snapshot()]))}`;
  return { machine, store, slicing, state };
}

function createPair(isFirst = true) {
  const [sliced, plain] = [createGroup(isFirst, 64), createGroup(isFirst)];
  let index = 0;
  /** Prepares `predicted`, applies `bytes` to both stores, and returns the number of steps. */
  const apply = (bytes: Uint8Array, at = 0, predicted = bytes) => {
    const entry = { index: ++index, term: 1, at, random: () => 0 };
    const steps = sliced.slicing.prepare(predicted, index, at);
    const stepCount = steps === undefined ? 0 : [...steps].length;
    if (steps !== undefined) expect(sliced.state() === plain.state(), 'hidden').toBe(true);
    const heldBytes = sliced.store.heldBytes();
    expect(latin1(sliced.machine.apply(bytes, entry))).toBe(
      latin1(plain.machine.apply(bytes, entry)),
    );
    if (steps === undefined) return 0;
    expect(sliced.state() === plain.state(), 'revealed').toBe(true);
    if (predicted === bytes) expect(sliced.store.heldBytes(), 'no work left').toBe(heldBytes);
    return stepCount;
  };
  return { sliced, plain, apply };
}

describe('a long entry', () => {
  it.each([
    ['MSET', mset('new')],
    ['MSETNX', command(operation.setAllIfAbsent, pairs('new'))],
    ['DEL', command(operation.remove, keys('old'))],
    ['EXEC', exec(keys('old', 100).map((key) => command(operation.append, [key, '!'])))],
    ['EXEC with KEYS', exec([command(operation.remove, ['old1']), command(operation.keys, ['*'])])],
    ['a one-phase commit', protocol({ order: 'run', commands: [mset('new')] })],
  ])('is computed in steps, and stays invisible until it is applied: %s', (_, bytes) => {
    const { apply } = createPair();
    apply(command(operation.trackCreations, []));
    apply(mset('old'));
    expect(apply(bytes)).toBeGreaterThan(3);
  });

  it('may be the short one that commits a transaction', () => {
    const { apply } = createPair();
    const parts = ['a', 'b'].map((group) => ({ group, commands: [mset(group)] }));
    apply(protocol({ order: 'begin', parts }));
    expect(apply(protocol({ order: 'close', transaction: 1, isDone: true }))).toBeGreaterThan(3);
    const identity = { from: '0', transaction: 7, floor: 0 };
    apply(protocol({ ...identity, order: 'hold', commands: [mset('c')] }));
    expect(apply(protocol({ ...identity, order: 'end', isDone: true }))).toBeGreaterThan(3);
  });

  it('may be any at whose time many keys expire', () => {
    const { apply, sliced } = createPair();
    apply(exec(keys('k').map((key) => command(operation.set, [key, '', '50'], setFlag.expiresAt))));
    expect(apply(command(operation.set, ['k1', 'kept'], setFlag.ifAbsent), 40)).toBe(0);
    expect(apply(command(operation.get, ['k1']), 50)).toBeGreaterThan(3);
    expect(sliced.store.counts().keys).toBe(0);
  });

  it('may install the chunks of a move', () => {
    const source = createPair();
    source.apply(mset('{tag}'));
    const { apply, sliced } = createPair(false);
    const [slots, move] = [
      { first: 0, last: 16_383 },
      { from: 'b', move: 1, floor: 0, attempt: 1 },
    ];
    const control = (order: ShardOrder) => apply(slotCodec.order(order));
    let chunk = source.plain.store.give(slots, undefined, 4_000);
    let place = 0;
    for (; chunk.next !== undefined; chunk = source.plain.store.give(slots, chunk.next, 4_000))
      control({ ...move, order: 'stage', place: place++, bytes: chunk.piece });
    const decide = { ...move, ...slots, pieces: place + 1, bytes: chunk.piece };
    expect(control({ ...decide, order: 'decide' })).toBeGreaterThan(3);
    expect(sliced.store.counts().keys).toBe(1_000);
  });

  it('leaves no trace if another entry is applied instead', () => {
    const { apply, sliced, plain } = createPair();
    apply(command(operation.trackCreations, []));
    apply(exec(keys('k').map((key) => command(operation.set, [key, '', '50'], setFlag.expiresAt))));
    apply(
      command(operation.append, ['k1', 'x']),
      10,
      exec([command(operation.remove, keys('k')), mset('n')]),
    );
    apply(mset('m'), 49);
    apply(command(operation.get, ['k1']), 50);
    expect(sliced.store.counts()).toEqual({ keys: 1_000, expires: 0 });
    expect(sliced.state() === plain.state()).toBe(true);
  });

  it('is abandoned when a snapshot is restored', () => {
    const { sliced, plain } = createPair();
    const steps = sliced.slicing.prepare(mset('k'), 1, 0)!;
    for (let count = 0; count < 3; count++) steps.next();
    sliced.machine.restore(plain.machine.snapshot());
    finishSteps(steps);
    expect(sliced.state()).toBe(plain.state());
  });
});

it.each([
  ['KEYS', command(operation.keys, ['*1*'])],
  ['SCAN', command(operation.scan, ['0', '900', '*'])],
  ['MGET', command(operation.getAll, keys('k'))],
  ['EXISTS', command(operation.exists, keys('k'))],
])('%s takes several steps, and sees the state at its start', (_, query) => {
  const { apply, sliced, plain } = createPair();
  apply(mset('k'));
  const expected = latin1(plain.machine.query!(query));
  const steps = sliced.slicing.read(query)!;
  expect([steps.next().done, steps.next().done]).toEqual([false, false]);
  apply(command(operation.remove, keys('k')));
  expect(latin1(finishSteps(steps))).toBe(expected);
});
