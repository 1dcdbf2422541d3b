/** Tests of reads over several groups, in every order of what happens there meanwhile. */
import { describe, expect, it } from 'vitest';
import { everyRead, type Groups, type Happening } from './everyRead.fixture.js';

/** Appends a letter to a shard, wherever that is served. */
const write = (shard: number, text: string): Happening =>
  // All of it is one step.
  // oxlint-disable-next-line require-yield
  function* (groups) {
    if (groups.apply(groups.ownerOf(shard), { shard, text }) !== undefined) {
      groups.append(shard, text);
    }
  };

/** Appends a letter to each of these shards, as one transaction. */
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
    // The shard is on its way: it gives up.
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

/** Moves a shard, unless a transaction holds it. */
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

describe('a read over several groups sees what there was at one moment', () => {
  const stories: readonly [string, readonly number[], readonly Happening[], number?][] = [
    ['while others write, and servers are behind', [0, 1], [write(0, 'a'), write(1, 'b')], 2],
    ['while a transaction goes on, and servers are behind', [0, 2], [transaction([0, 2], 't')], 2],
    ['while a transaction over three goes on', [0, 1, 2], [transaction([0, 1, 2], 't')]],
    [
      'while a shard moves, and a transaction goes on',
      [0, 1],
      [transaction([0, 1], 't'), (groups) => move(groups, 1, 1, 2)],
    ],
    [
      'while a shard moves, changes, and comes back',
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
      'while somebody writes, and a server takes over that was restored',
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
