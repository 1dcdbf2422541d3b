/** The contract suite for `Shardable` state machines, built-in or custom, for any test runner. */
import type { AppliedEntry } from '../../actors/applying/stateMachine.js';
import type { Shardable, ShardPiece } from '../../services/shards/shardable.js';
import type { Shards } from '../../services/shards/shardRanges.js';
import { check } from './check.js';
import { type Facts, type Runner, registerFacts } from './runner.js';

type Machine = Shardable<any, any, any, any>;

/** A shardable state machine, with a sample command and query for each shard. */
export interface ShardableUnderTest<C = any, Q = any> {
  /** Creates an empty state machine. */
  readonly make: () => Shardable<C, any, Q, any>;
  /** Returns a command that stores data in `shard` only. */
  readonly write: (shard: number) => C;
  /** Returns a query whose result shows the data that `write(shard)` stored. */
  readonly read: (shard: number) => Q;
}

const facts: Facts<ShardableUnderTest> = {
  async 'maps commands and queries to their shards'({ make, write, read }) {
    const machine = make();
    for (const shard of someShards(machine)) {
      for (const what of [write(shard), read(shard)]) {
        const shards = machine.shardsOf(what);
        check(String(shards) === String(shard), `${shard} is mapped to ${String(shards)}`);
      }
    }
  },

  async 'transfers shards to another instance'(test) {
    for (const bytesMax of [1, 1_000_000]) {
      const [giver, taker] = [written(test), test.make()];
      const [first, second, third] = someShards(giver);
      const held = answers(test, giver);
      for (const piece of given(giver, { first: first!, last: second! }, bytesMax)) {
        taker.take(piece, 7);
      }
      check(answers(test, giver) === held, 'the source is unchanged');
      const shows = (shard: number) => answer(test, taker, shard) === answer(test, giver, shard);
      check(shows(first!) && shows(second!), 'the destination returns the same results');
      check(answer(test, taker, third!) === answer(test, test.make(), third!), 'no extra data');
    }
  },

  async 'drops the given shards and no others'(test) {
    const machine = written(test);
    const [first, second, third] = someShards(machine);
    const before = answer(test, machine, third!);
    machine.drop({ first: first!, last: second! });
    for (const shard of [first!, second!]) {
      const isEmpty = answer(test, machine, shard) === answer(test, test.make(), shard);
      check(isEmpty, `nothing is left in ${shard}`);
    }
    check(answer(test, machine, third!) === before, 'the other shard is unchanged');
  },

  async 'includes received shards in its snapshots'(test) {
    const [giver, taker, restored] = [written(test), test.make(), test.make()];
    const [first] = someShards(giver);
    for (const piece of given(giver, { first: first!, last: first! }, 1_000)) taker.take(piece, 7);
    restored.restore([...taker.snapshot()]);
    check(answers(test, restored) === answers(test, taker), 'the restored results match');
  },
};

/** Registers the tests for a shardable state machine with a runner such as Vitest. */
export function shardableContract<C, Q>(runner: Runner, test: ShardableUnderTest<C, Q>): void {
  const subject = { make: async () => test as ShardableUnderTest, end: async () => {} };
  registerFacts(runner, subject, { 'a shardable state machine': facts });
}

/** The first two shards, and the last. */
function someShards({ shardCount }: Machine): readonly number[] {
  check(shardCount >= 3, 'there are at least three shards');
  return [0, 1, shardCount - 1];
}

function written({ make, write }: ShardableUnderTest): Machine {
  const machine = make();
  for (const [place, shard] of someShards(machine).entries()) {
    machine.apply(write(shard), entryAt(place + 1));
  }
  return machine;
}

function entryAt(index: number): AppliedEntry {
  return { index, term: 1, at: index, random: () => 0.5 };
}

function* given(machine: Machine, shards: Shards, bytesMax: number): Generator<Uint8Array> {
  for (let from: Uint8Array | undefined; ; ) {
    const { piece, next }: ShardPiece = machine.give(shards, from, bytesMax);
    yield piece;
    if (next === undefined) return;
    from = next;
  }
}

const answer = ({ read }: ShardableUnderTest, machine: Machine, shard: number) =>
  JSON.stringify(machine.query!(read(shard)), (_, value: unknown) =>
    value instanceof Uint8Array ? [...value] : value,
  );

const answers = (test: ShardableUnderTest, machine: Machine) =>
  someShards(machine)
    .map((shard) => answer(test, machine, shard))
    .join();
