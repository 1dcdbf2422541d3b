/** Model-checks read-only transactions over every interleaving with concurrent activity. */
import { describe, expect, it } from 'vitest';
import { everyRead, type Groups, type Happening } from './everyRead.fixture.js';

/** Appends a letter to a shard in the group that owns it. */
const write = (shard: number, text: string): Happening =>
  // The write is a single step.
  // oxlint-disable-next-line require-yield
  function* (groups) {
    if (groups.apply(groups.ownerOf(shard), { shard, text }) !== undefined) {
      groups.append(shard, text);
    }
  };

/** Appends a letter to each of the shards in one transaction. */
const transaction = (shards: readonly number[], text: string): Happening =>
  function* (groups) {
    const parts = shards.map((shard) => ({ group: `${shard}`, commands: [{ shard, text }] }));
    const [lowest, ...others] = shards as [number, ...number[]];
    const begun = groups.transact(lowest, { order: 'begin', parts });
    if (begun.verdict !== 'begun') return;
    const { transaction: name } = begun;
    const known = { from: `${lowest}`, transaction: name, floor: name };
    const between = others.slice(0, -1);
    let isReady = true;
    for (const group of between) {
      yield;
      const { commands } = parts[shards.indexOf(group)]!;
      isReady &&= groups.transact(group, { order: 'hold', ...known, commands }).verdict === 'held';
    }
    const { commands } = parts.at(-1)!;
    const decide = () =>
      groups.transact(shards.at(-1)!, { order: 'decide', ...known, commands, isReady });
    yield;
    let decided = decide();
    // The shard is migrating: abort.
    isReady &&= decided.verdict !== 'busy';
    decided = decide();
    const isDone = decided.verdict === 'decided' && decided.isDone;
    if (isDone) for (const shard of shards) groups.append(shard, text);
    for (const group of between) {
      yield;
      groups.transact(group, { order: 'end', ...known, isDone });
    }
    yield;
    groups.transact(lowest, { order: 'close', transaction: name, isDone });
  };

/** Moves a shard, unless a transaction has locked it. */
function* move(groups: Groups, shard: number, from: number, to: number): Generator<void, void> {
  const shards = { first: shard, last: shard };
  const begun = groups.order(from, { order: 'begin', ...shards, to: `${to}` });
  if (begun.verdict !== 'begun') return;
  const { move: name } = begun;
  yield;
  const isTaken = !groups.isHeld(from, shard);
  if (isTaken) {
    const known = { from: `${from}`, move: name, floor: name, attempt: 1, pieces: 1 };
    const bytes = groups.pieceOf(from, shard);
    groups.order(to, { order: 'decide', ...known, ...shards, bytes });
    yield;
  }
  groups.order(from, { order: 'end', move: name, isTaken });
}

describe('a cross-group read sees a single point in time', () => {
  const stories: readonly [string, readonly number[], readonly Happening[], number?][] = [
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

  it.each(stories)('%s', (_, shards, happenings, behindMax) => {
    const { counts, wrong } = everyRead(shards, happenings, behindMax);
    expect(wrong).toEqual([]);
    expect(counts.read).toBeGreaterThan(10);
    expect(counts.changing).toBeGreaterThan(10);
  });
});
