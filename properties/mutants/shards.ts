/**
 * Bugs of shards that move between groups: what goes wrong where a giver, a taker or a driver does
 * less than it has to, or more.
 */

import type { Mutant } from './mutant.js';
import { movingShards } from './searchSpace.js';

const chart = 'services/shards/move.ts';
const table = 'services/shards/shardTable.ts';
const arrivals = 'services/shards/shardArrivals.ts';
const mover = 'services/shards/shardMover.ts';
const machine = 'services/shards/sharded.ts';

/** Where random runs meet a bug too seldom: every order of events. */
const everyOrder = 'properties/shards/everyOrder.all.test.ts';

const oneOwner = 'One Owner';
const nobodyHolds = 'Nobody Holds for Ever';
const linearizability = 'Linearizability';

const mutants: Readonly<Record<string, Pick<Mutant, 'bug' | 'breaks' | 'text' | 'unitTest'>>> = {
  'taken-back': {
    bug: 'A giver that hears nothing of the taker keeps the shards, and serves them again.',
    breaks: [oneOwner],
    text: [
      {
        file: mover,
        find: "const lost = () => this.#send({ type: 'lost' });",
        replace: "const lost = () => this.#send({ type: 'refused' });",
      },
    ],
  },
  'served-while-given': {
    bug: 'A group serves shards that are on their way from it.',
    breaks: [oneOwner],
    text: [
      {
        file: table,
        find: 'const move = rangeWith(this.#open, shard);',
        replace: 'const move = undefined;',
      },
    ],
  },
  floor: {
    bug: 'A taker forgets what it decided once that is over, and not that it is over.',
    breaks: [oneOwner],
    unitTest: everyOrder,
    text: [{ file: arrivals, find: 'source.floor = floor;', replace: '' }],
  },
  'floor-too-high': {
    bug: 'A giver says that all its moves are over, though some are under way.',
    breaks: [nobodyHolds],
    text: [
      {
        file: table,
        find: 'return this.#open[0]?.move ?? this.#nextMove;',
        replace: 'return this.#nextMove;',
      },
    ],
  },
  snapshots: {
    bug: 'Snapshots do not hold which shards a group has.',
    breaks: [oneOwner, 'Equal State'],
    text: [
      {
        file: 'services/shards/shardedSnapshot.ts',
        find: 'if (table === undefined) return state;',
        replace: 'return state;',
      },
    ],
  },
  'attempts-mixed': {
    bug: 'Pieces of two attempts are put together, in the order in which they come.',
    breaks: [linearizability],
    unitTest: everyOrder,
    text: [
      {
        file: arrivals,
        find: 'const isNext = staged?.attempt === attempt;',
        replace: 'const isNext = staged !== undefined;',
      },
      { file: arrivals, find: 'attempt < staged.attempt', replace: 'attempt < 0' },
    ],
  },
  'attempts-alike': {
    bug: 'Two leaders that drive one move number their attempts alike.',
    breaks: [linearizability],
    unitTest: everyOrder,
    text: [
      {
        file: mover,
        find: 'office.term * attemptsPerTerm + this.#attempt',
        replace: 'this.#attempt',
      },
    ],
  },
  'begun-twice': {
    bug: 'Shards that are on their way to one group begin to move to another.',
    breaks: [oneOwner],
    text: [
      { file: table, find: 'if (busy !== undefined) return', replace: 'if (first < 0) return' },
    ],
  },
  'taken-while-given': {
    bug: 'A group takes shards back before it has ended giving them away.',
    breaks: [oneOwner, linearizability],
    text: [
      {
        file: table,
        find: 'if (!mayTake || this.#owned.some((own) => overlap(own, order))) return false;',
        replace: 'if (!mayTake) return false;',
      },
    ],
  },
  'decided-twice': {
    bug: 'A taker does not remember that it has decided.',
    breaks: [linearizability],
    text: [{ file: arrivals, find: 'source.decided.set(move, verdict);', replace: '' }],
  },
  'refusal-unheard': {
    bug: 'A giver forgets what the taker has refused.',
    breaks: [oneOwner],
    text: [{ file: chart, find: "event.type === 'taken'", replace: "event.type !== 'lost'" }],
  },
  'not-dropped': {
    bug: 'A giver does not forget what the shards held that it gave away.',
    breaks: [linearizability],
    text: [{ file: table, find: 'this.#holder.drop(shards);', replace: '' }],
  },
  'reads-unguarded': {
    bug: 'A group answers reads of shards that it has given away.',
    breaks: [oneOwner],
    text: [
      {
        file: machine,
        find: 'return this.#unless(query, true, () =>',
        replace: 'return ((run) => run())(() =>',
      },
    ],
  },
  'refused-and-done': {
    bug: 'A group does what it refuses, for shards that are on their way from it.',
    breaks: [linearizability],
    text: [
      {
        file: machine,
        find: 'if (objection === undefined) return run(shards);',
        replace: 'const done = run(shards); if (objection === undefined) return done;',
      },
    ],
  },
  'driver-forgets': {
    bug: 'The next leader does not go on with the moves that its log has open.',
    breaks: [nobodyHolds],
    unitTest: everyOrder,
    text: [
      {
        file: mover,
        find: 'this.#options = options; this.look();',
        replace: 'this.#options = options;',
      },
    ],
  },
  'no-second-try': {
    bug: 'A driver that has had no answer does not ask again.',
    breaks: [nobodyHolds],
    text: [{ file: mover, find: "this.#send({ type: 'wake' })", replace: 'undefined' }],
  },
};

export const shardMutants: readonly Mutant[] = Object.entries(mutants).map(([name, mutant]) => ({
  ...mutant,
  id: `shards-${name}`,
  ground: movingShards,
}));
