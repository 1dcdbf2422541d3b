/** Model-checks read-only transactions over every interleaving with concurrent activity. */
import { describe, expect, it } from 'vitest';
import {
  type Activity,
  exploreReads,
  type Groups,
} from '../testSupport/readInterleavings.fixture.js';

/** Appends a letter to a shard in the group that owns it. */
const write = (shard: number, text: string): Activity =>
  // The write is a single step.
  // oxlint-disable-next-line require-yield
  function* (groups) {
    if (groups.apply(groups.ownerOf(shard), { shard, text }) !== undefined) {
      groups.append(shard, text);
    }
  };

/** Appends a letter to each of the shards in one transaction. */
const transaction = (shards: readonly number[], text: string): Activity =>
  function* (groups) {
    const parts = shards.map((shard) => ({ group: `${shard}`, commands: [{ shard, text }] }));
    const [firstGroup, ...others] = shards as [number, ...number[]];
    const begun = groups.transact(firstGroup, { order: 'begin', parts });
    if (begun.verdict !== 'begun') return;
    const { transaction: id } = begun;
    const identity = { from: `${firstGroup}`, transaction: id, floor: id };
    const middleGroups = others.slice(0, -1);
    let isReady = true;
    for (const group of middleGroups) {
      yield;
      const { commands } = parts[shards.indexOf(group)]!;
      isReady &&=
        groups.transact(group, { order: 'hold', ...identity, commands }).verdict === 'held';
    }
    const { commands } = parts.at(-1)!;
    const decide = () =>
      groups.transact(shards.at(-1)!, { order: 'decide', ...identity, commands, isReady });
    yield;
    let decided = decide();
    // The shard is migrating: abort.
    isReady &&= decided.verdict !== 'busy';
    decided = decide();
    const isDone = decided.verdict === 'decided' && decided.isDone;
    if (isDone) for (const shard of shards) groups.append(shard, text);
    for (const group of middleGroups) {
      yield;
      groups.transact(group, { order: 'end', ...identity, isDone });
    }
    yield;
    groups.transact(firstGroup, { order: 'close', transaction: id, isDone });
  };

/** Moves a shard, unless a transaction has locked it. */
function* move(groups: Groups, shard: number, from: number, to: number): Generator<void, void> {
  const shards = { first: shard, last: shard };
  const begun = groups.order(from, { order: 'begin', ...shards, to: `${to}` });
  if (begun.verdict !== 'begun') return;
  const { move: id } = begun;
  yield;
  const isTaken = !groups.isLocked(from, shard);
  if (isTaken) {
    const identity = { from: `${from}`, move: id, floor: id, attempt: 1, pieces: 1 };
    const bytes = groups.chunkOf(from, shard);
    groups.order(to, { order: 'decide', ...identity, ...shards, bytes });
    yield;
  }
  groups.order(from, { order: 'end', move: id, isTaken });
}

describe('a cross-group read sees a single point in time', () => {
  const scenarios: readonly [string, readonly number[], readonly Activity[], number?][] = [
    ['with concurrent writes and stale servers', [0, 1], [write(0, 'a'), write(1, 'b')], 2],
    ['with a concurrent transaction and stale servers', [0, 2], [transaction([0, 2], 't')], 2],
    ['with a concurrent transaction over three groups', [0, 1, 2], [transaction([0, 1, 2], 't')]],
    [
      'with a concurrent shard move and transaction',
      [0, 1],
      [transaction([0, 1], 't'), (groups) => move(groups, 1, 1, 2)],
    ],
    [
      'while a shard moves away, changes and moves back',
      [0, 1],
      [
        function* (groups) {
          yield* move(groups, 1, 1, 2);
          yield;
          yield* write(1, 'a')(groups);
          yield;
          yield* write(0, 'b')(groups);
          yield;
          yield* move(groups, 1, 2, 1);
        },
      ],
    ],
    [
      'with concurrent writes and a new leader restored from a snapshot',
      [0, 1],
      [
        function* (groups) {
          yield* write(0, 'a')(groups);
          yield;
          yield* write(1, 'b')(groups);
          yield;
          groups.restart(0);
        },
      ],
    ],
  ];

  it.each(scenarios)('%s', (_, shards, activities, behindMax) => {
    const { counts, violations } = exploreReads(shards, activities, behindMax);
    expect(violations).toEqual([]);
    expect(counts.read).toBeGreaterThan(10);
    expect(counts.changing).toBeGreaterThan(10);
  });
});
