/**
 * For tests: states of groups as texts, so that each is looked at, and goes on, as often as one
 * likes.
 */
import type { StateMachine } from '../../actors/applying/stateMachine.js';
import type { PackedGroupShards } from '../shards/groupShards.js';
import { sharded } from '../shards/sharded.js';
import { withTable } from '../shards/shardedSnapshot.js';
import { firstShards } from '../shards/shardTable.js';
import { type Append, shardedTexts } from './shardedTexts.fixture.js';
import { type PackedTransactions, TransactionTable } from './transactionTable.js';

type Group = StateMachine<any, any, any, any>;

/** Values by their numbers. */
export class Numbered {
  readonly #numbers = new Map<string, number>();
  readonly all: string[] = [];

  numberOf(value: string): number {
    const known = this.#numbers.get(value);
    if (known !== undefined) return known;
    this.#numbers.set(value, this.all.length);
    return this.all.push(value) - 1;
  }
}

/** What there is to see of a state of a group. */
export interface Looked {
  readonly texts: Readonly<Record<number, string>>;
  readonly isFree: boolean;
  readonly floor: number;
  /** Shards that transactions hold. */
  readonly held: readonly number[];
  readonly owned: readonly number[];
}

const neighbours = { execute: () => Promise.reject(new Error('Nobody leads here.')) };

export function machineOf(group: number, state: string): Group {
  const machine = sharded(shardedTexts(), { group: `${group}`, isFirst: false, neighbours });
  machine.restore([Uint8Array.from(state, (character) => character.charCodeAt(0))]);
  return machine;
}

export function textOf(machine: Pick<Group, 'snapshot'>): string {
  return [...machine.snapshot()].map((chunk) => String.fromCharCode(...chunk)).join('');
}

/** A group that has the shard of its number. */
export function firstGroup(shard: number): string {
  const table = firstShards([{ first: shard, last: shard }]);
  return textOf({ snapshot: () => withTable(table, shardedTexts().snapshot()) });
}

/** Nobody runs anything by it. */
const runner = {
  ...shardedTexts(),
  group: '',
  life: () => undefined,
  objectionTo: () => undefined,
  refuses: () => undefined,
  run: () => '',
};

/** What a snapshot begins with that has a table. */
const markBytes = 7;

export function looked(state: string): Looked {
  const codeAt = (place: number) => state.charCodeAt(markBytes + place);
  const length = codeAt(0) * 2 ** 24 + codeAt(1) * 2 ** 16 + codeAt(2) * 2 ** 8 + codeAt(3);
  const start = markBytes + 4;
  const table = JSON.parse(state.slice(start, start + length)) as PackedGroupShards;
  const texts = JSON.parse(state.slice(start + length)) as Record<number, string>;
  const packed = table.transactions as PackedTransactions<Append, string> | undefined;
  const { open = [], sources = [] } = packed ?? {};
  const { floor, held } = new TransactionTable<Append, string>(runner, packed);
  const isHeld = sources.some(({ known }) => known.some(([, { state: is }]) => is === 'held'));
  const isFree = open.length === 0 && table.open.length === 0 && !isHeld;
  const owned = table.owned.flatMap(({ first, last }) =>
    Array.from({ length: last - first + 1 }, (_, i) => first + i),
  );
  return { texts, isFree, floor, held: [...held.keys()], owned };
}
