/** Runs the shardable contract on correct and on faulty state machines. */
import { describe, expect, it } from 'vitest';
import { operation } from '../../services/kv/store/kvCommand.js';
import { shardableKvStateMachine } from '../../services/kv/store/kvStore.js';
import { encodeCommand } from '../../services/platform/redis/protocol/commandEncoding.js';
import { keySlot } from '../../services/platform/redis/protocol/keySlot.js';
import { shardedCounters } from '../../services/platform/sharding/testSupport/shardedCounters.fixture.js';
import { type ShardableUnderTest, shardableContract } from './shardableContract.js';

const counters: ShardableUnderTest = {
  make: shardedCounters,
  write: (shard) => ({ shard, by: 3 }),
  read: (shard) => ({ shard }),
};

/** A cache of one key for each slot. */
const keys = new Map<number, Uint8Array>();
function keyIn(slot: number): Uint8Array {
  for (let number = 0; !keys.has(slot); number++) {
    const key = new TextEncoder().encode(`key ${number}`);
    keys.set(keySlot(key), key);
  }
  return keys.get(slot)!;
}

const value = new TextEncoder().encode('value');
const store: ShardableUnderTest = {
  make: shardableKvStateMachine,
  write: (slot) => encodeCommand(operation.set, 0, keyIn(slot), value),
  read: (slot) => encodeCommand(operation.get, 0, keyIn(slot)),
};

describe('counters', () => shardableContract({ describe, it }, counters));
describe('the key-value store', () => shardableContract({ describe, it }, store));

/** Returns the titles of the contract tests that fail. */
async function failingTests(test: ShardableUnderTest): Promise<readonly string[]> {
  const bodies: [string, () => Promise<void>][] = [];
  const runner = {
    describe: (_: string, body: () => void) => body(),
    it: (name: string, body: () => Promise<void>) => void bodies.push([name, body]),
  };
  shardableContract(runner, test);
  const outcomes = await Promise.allSettled(bodies.map(([, body]) => body()));
  return bodies.flatMap(([name], i) => (outcomes[i]!.status === 'rejected' ? [name] : []));
}

it.each<[string, object, string]>([
  [
    'transfers nothing',
    { give: () => ({ piece: new TextEncoder().encode('[]') }) },
    'transfers shards',
  ],
  ['drops nothing', { drop: () => {} }, 'drops the given'],
  ['maps to the wrong shard', { shardsOf: () => [5] }, 'maps commands'],
  [
    'omits received shards',
    { snapshot: () => [new TextEncoder().encode('[]')] },
    'includes received',
  ],
])('the contract fails for a state machine that %s', async (_, mistake, name) => {
  const make = () => ({ ...shardedCounters(), ...mistake });
  expect((await failingTests({ ...counters, make })).join()).toContain(name);
});

it('is undecided by a write that its read cannot see', async () => {
  const blind = { ...counters, make: () => ({ ...shardedCounters(), query: () => 0 }) };
  expect(await failingTests(blind)).toHaveLength(1);
  expect(await failingTests({ ...blind, waive: ['unchecked'] })).toEqual([]);
});
