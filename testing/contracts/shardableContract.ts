/** The contract tests that any `Shardable` state machine must pass, in any test runner. */

import type { AppliedEntry } from '../../actors/applying/stateMachine.js';
import { assertTestOptions, type DoubtOptions, Doubts } from '../../properties/search/doubts.js';
import type {
  Shardable,
  ShardPiece,
} from '../../services/platform/sharding/shardable/shardable.js';
import type { Shards } from '../../services/platform/sharding/shardable/shardRanges.js';
import { resultKey } from '../../sim/valueKey.js';
import { check } from './contractHelpers.js';
import { type ContractTests, type Runner, registerTests } from './runner.js';

type ShardableMachine = Shardable<any, any, any, any>;

/** A shardable state machine, with a sample command and query for each shard. */
export interface ShardableUnderTest<C = any, Q = any> extends DoubtOptions {
  /** Creates an empty state machine. */
  readonly make: () => Shardable<C, any, Q, any>;
  /** Returns a command that stores data in `shard` only. */
  readonly write: (shard: number) => C;
  /** Returns a query whose result shows the data that `write(shard)` stored. */
  readonly read: (shard: number) => Q;
}

const tests: ContractTests<ShardableUnderTest> = {
  async 'maps commands and queries to their shards'({ make, write, read }) {
    const machine = make();
    for (const shard of sampleShards(machine)) {
      for (const request of [write(shard), read(shard)]) {
        const shards = machine.shardsOf(request);
        check(String(shards) === String(shard), `${shard} is mapped to ${String(shards)}`);
      }
    }
  },

  async 'transfers shards to another instance'(test) {
    for (const bytesMax of [1, 1_000_000]) {
      const [source, destination] = [populatedMachine(test), test.make()];
      const [first, second, third] = sampleShards(source);
      const resultsBefore = queryResults(test, source);
      for (const chunk of chunksOf(source, { first: first!, last: second! }, bytesMax)) {
        destination.take(chunk, 7);
      }
      check(queryResults(test, source) === resultsBefore, 'the source is unchanged');
      const matches = (shard: number) =>
        queryResult(test, destination, shard) === queryResult(test, source, shard);
      check(matches(first!) && matches(second!), 'the destination returns the same results');
      const emptyResult = queryResult(test, test.make(), third!);
      check(queryResult(test, destination, third!) === emptyResult, 'no extra data');
    }
  },

  async 'drops the given shards and no others'(test) {
    const machine = populatedMachine(test);
    const [first, second, third] = sampleShards(machine);
    const resultBefore = queryResult(test, machine, third!);
    assertTestOptions('shardableContract', test, { make: true, write: true, read: true });
    const doubts = new Doubts(test);
    if (resultBefore === queryResult(test, test.make(), third!))
      doubts.add(
        'unchecked',
        '`read` gives the same JSON before and after `write`, so lost data goes unnoticed',
      );
    doubts.assertNone();
    machine.drop({ first: first!, last: second! });
    for (const shard of [first!, second!]) {
      const isEmpty = queryResult(test, machine, shard) === queryResult(test, test.make(), shard);
      check(isEmpty, `nothing is left in ${shard}`);
    }
    check(queryResult(test, machine, third!) === resultBefore, 'the other shard is unchanged');
  },

  async 'includes received shards in its snapshots'(test) {
    const [source, destination, restored] = [populatedMachine(test), test.make(), test.make()];
    const [first] = sampleShards(source);
    for (const chunk of chunksOf(source, { first: first!, last: first! }, 1_000))
      destination.take(chunk, 7);
    restored.restore([...destination.snapshot()]);
    const expected = queryResults(test, destination);
    check(queryResults(test, restored) === expected, 'the restored results match');
  },
};

/** Registers the tests for a shardable state machine with a runner such as Vitest. */
export function shardableContract<C, Q>(runner: Runner, test: ShardableUnderTest<C, Q>): void {
  const subject = { make: async () => test as ShardableUnderTest, end: async () => {} };
  registerTests(runner, subject, { 'a shardable state machine': tests });
}

/** Returns the shards that the tests use: the machine's first two and its last. */
function sampleShards({ shardCount }: ShardableMachine): readonly number[] {
  check(shardCount >= 3, 'there are at least three shards');
  return [0, 1, shardCount - 1];
}

function populatedMachine({ make, write }: ShardableUnderTest): ShardableMachine {
  const machine = make();
  for (const [index, shard] of sampleShards(machine).entries()) {
    machine.apply(write(shard), entryAt(index + 1));
  }
  return machine;
}

function entryAt(index: number): AppliedEntry {
  return { index, term: 1, at: index, random: () => 0.5 };
}

function* chunksOf(
  machine: ShardableMachine,
  shards: Shards,
  bytesMax: number,
): Generator<Uint8Array> {
  for (let from: Uint8Array | undefined; ;) {
    const { piece, next }: ShardPiece = machine.give(shards, from, bytesMax);
    yield piece;
    if (next === undefined) return;
    from = next;
  }
}

const queryResult = ({ read }: ShardableUnderTest, machine: ShardableMachine, shard: number) =>
  resultKey(machine.query!(read(shard)));

const queryResults = (test: ShardableUnderTest, machine: ShardableMachine) =>
  sampleShards(machine)
    .map((shard) => queryResult(test, machine, shard))
    .join();
