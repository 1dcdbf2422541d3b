/** Group states serialized as strings, so that a model checker can inspect and resume them. */
import type { StateMachine } from '../../../../actors/applying/stateMachine.js';
import type { PackedGroupShards } from '../shards/groupShardMetadata.js';
import { sharded } from '../shards/sharded.js';
import { withMetadata } from '../shards/shardedSnapshot.js';
import { initialShardTable } from '../shards/shardTable.js';
import { type PackedTransactions, Participant } from '../transactions/participant.js';
import { type Append, shardedTexts } from './shardedTexts.fixture.js';

type Group = StateMachine<any, any, any, any>;

/** Interns strings as consecutive integers. */
export class Interner {
  readonly #numbers = new Map<string, number>();
  readonly all: string[] = [];

  numberOf(value: string): number {
    const existing = this.#numbers.get(value);
    if (existing !== undefined) return existing;
    this.#numbers.set(value, this.all.length);
    return this.all.push(value) - 1;
  }
}

/** The parts of a group's state that the invariants inspect. */
export interface GroupView {
  readonly texts: Readonly<Record<number, string>>;
  readonly isQuiescent: boolean;
  readonly floor: number;
  /** The shards that transactions have locked. */
  readonly locked: readonly number[];
  readonly owned: readonly number[];
}

const neighbours = { execute: () => Promise.reject(new Error('These groups have no leader.')) };

export function restoreGroup(group: number, state: string): Group {
  const machine = sharded(shardedTexts(), { group: `${group}`, isFirst: false, neighbours });
  machine.restore([Uint8Array.from(state, (character) => character.charCodeAt(0))]);
  return machine;
}

export function serializeGroup(machine: Pick<Group, 'snapshot'>): string {
  return [...machine.snapshot()].map((chunk) => String.fromCharCode(...chunk)).join('');
}

/** The initial state of a group that owns one shard. */
export function initialGroupState(shard: number): string {
  const table = initialShardTable([{ first: shard, last: shard }]);
  return serializeGroup({ snapshot: () => withMetadata(table, shardedTexts().snapshot()) });
}

/** A stub: the participant built on it is only inspected. */
const runner = {
  ...shardedTexts(),
  group: '',
  incarnation: () => undefined,
  redirectFor: () => undefined,
  refuses: () => undefined,
  run: () => '',
};

/** The length of the marker that starts a snapshot with a shard table. */
const markBytes = 7;

export function inspectGroup(state: string): GroupView {
  const codeAt = (offset: number) => state.charCodeAt(markBytes + offset);
  const length = codeAt(0) * 2 ** 24 + codeAt(1) * 2 ** 16 + codeAt(2) * 2 ** 8 + codeAt(3);
  const start = markBytes + 4;
  const table = JSON.parse(state.slice(start, start + length)) as PackedGroupShards;
  const texts = JSON.parse(state.slice(start + length)) as Record<number, string>;
  const packed = table.transactions as PackedTransactions<Append, string> | undefined;
  const { open = [], sources = [] } = packed ?? {};
  const { lowWatermark: floor, locks: held } = new Participant<Append, string>(runner, packed);
  const isLocked = sources.some(({ known }) =>
    known.some(([, { state: recordState }]) => recordState === 'held'),
  );
  const isQuiescent = open.length === 0 && table.open.length === 0 && !isLocked;
  const owned = table.owned.flatMap(({ first, last }) =>
    Array.from({ length: last - first + 1 }, (_, i) => first + i),
  );
  return { texts, isQuiescent, floor, locked: [...held.keys()], owned };
}
