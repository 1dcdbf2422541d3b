/** A small model checker, and a model of shard moves for it. */
import type { ShardHolder } from '../shardable/shardable.js';
import type { MoveCommand } from '../shards/controlCommands.js';
import { type PackedShardTable, ShardTable } from '../shards/shardTable.js';

export interface Model<World> {
  readonly start: World;
  /** Returns every possible next state. */
  readonly successors: (world: World) => Iterable<World>;
  /** Safety: returns the violated invariant, if any. */
  readonly violation: (world: World) => string | undefined;
  /** Liveness: a goal state must be reachable from every state. */
  readonly isGoal: (world: World) => boolean;
}

/** Returns the state count and the first violation: `stuck` if a state cannot reach a goal. */
export function explore<World>({ start, successors, violation, isGoal }: Model<World>) {
  const stateIds = new Map([[keyOf(start), 0]]);
  const worlds = [start];
  const predecessors: number[][] = [[]];
  const goals: number[] = [];
  for (let stateId = 0; stateId < worlds.length; stateId++) {
    const violated = violation(worlds[stateId]!);
    if (violated !== undefined) return { worlds: worlds.length, violation: violated };
    if (isGoal(worlds[stateId]!)) goals.push(stateId);
    for (const next of successors(worlds[stateId]!)) {
      const key = keyOf(next);
      const knownId = stateIds.get(key);
      if (knownId === undefined) {
        stateIds.set(key, worlds.length);
        worlds.push(next);
        predecessors.push([stateId]);
      } else predecessors[knownId]!.push(stateId);
    }
  }
  return {
    worlds: worlds.length,
    violation: countStuck(predecessors, goals) > 0 ? 'stuck' : undefined,
  };
}

function keyOf(world: unknown): string {
  return JSON.stringify(world, (_, value) =>
    value instanceof Uint8Array ? new TextDecoder().decode(value) : (value as unknown),
  );
}

/** Counts the states from which no goal is reachable. */
function countStuck(
  predecessors: readonly (readonly number[])[],
  goals: readonly number[],
): number {
  const canReachGoal = new Set(goals);
  const work = [...goals];
  for (let stateId = work.pop(); stateId !== undefined; stateId = work.pop()) {
    for (const before of predecessors[stateId]!) {
      if (canReachGoal.has(before)) continue;
      canReachGoal.add(before);
      work.push(before);
    }
  }
  return predecessors.length - canReachGoal.size;
}

/** The serialized state of a group. */
export interface PackedGroup {
  readonly text: string;
  readonly packed: PackedShardTable;
}

/** A group with one shard, which holds a text that clients append to. */
export class TextGroup implements ShardHolder {
  text: string;
  readonly table: ShardTable;

  constructor(
    { text, packed }: PackedGroup,
    name = '',
    tableClass: typeof ShardTable = ShardTable,
  ) {
    this.text = text;
    this.table = new tableClass(this, packed, name);
  }

  take(chunk: Uint8Array): void {
    this.text += new TextDecoder().decode(chunk);
  }

  drop(): void {
    this.text = '';
  }

  get serves(): boolean {
    return this.table.redirectFor(0) === undefined;
  }

  pack(): PackedGroup {
    return { text: this.text, packed: this.table.pack() };
  }
}

export const shard = { first: 0, last: 0 };
const noBytes = new Uint8Array(0);

/** A mover's knowledge of a move that has begun. */
export interface MoverState {
  readonly move: number;
  readonly text: string;
  readonly outcome: '' | 'taken' | 'refused';
}

export interface World {
  readonly groups: readonly PackedGroup[];
  readonly movers: readonly (MoverState | null)[];
  readonly acknowledged: string;
  /** The log index for the next `begin` entry. Other indexes do not matter. */
  readonly index: number;
}

export type Moves = readonly (readonly [from: number, to: number])[];

/** Returns the state after one group has applied one entry. */
export function afterEntry<W extends World>(
  world: W,
  groupIndex: number,
  tableClass: typeof ShardTable,
  change: (group: TextGroup) => Partial<W>,
): W {
  const group = new TextGroup(world.groups[groupIndex]!, `${groupIndex}`, tableClass);
  const changed = change(group);
  return { ...world, groups: world.groups.with(groupIndex, group.pack()), ...changed };
}

/** Yields every possible next step of a move, including steps by stale movers. */
export function* moveSteps<W extends World>(
  world: W,
  moveIndex: number,
  [from, to]: readonly [from: number, to: number],
  tableClass: typeof ShardTable,
): Generator<W> {
  const mover = world.movers[moveIndex]!;
  const withMover = (next: MoverState) =>
    ({ movers: world.movers.with(moveIndex, next) }) as unknown as Partial<W>;
  const apply = (
    command: MoveCommand,
    groupIndex: number,
    onResult: (verdict: string) => Partial<W>,
  ) =>
    afterEntry(world, groupIndex, tableClass, ({ table }) =>
      onResult(table.apply(command, world.index).verdict),
    );
  if (mover === null) {
    const { text } = world.groups[from]!;
    const afterBegin = apply({ order: 'begin', ...shard, to: `${to}` }, from, (verdict) =>
      verdict === 'begun'
        ? { ...withMover({ move: world.index, text, outcome: '' }), index: world.index + 1 }
        : {},
    );
    if (afterBegin.movers !== world.movers) yield afterBegin;
    return;
  }
  const { floor } = new TextGroup(world.groups[from]!, `${from}`, tableClass).table;
  const bytes = new TextEncoder().encode(mover.text);
  // A stale mover sends the low watermark from when the move began.
  for (const [attempt, sentFloor] of [
    [1, mover.move],
    [2, floor],
  ] as const) {
    const move = { from: `${from}`, move: mover.move, floor: sentFloor, attempt };
    yield apply({ order: 'stage', ...move, place: 0, bytes }, to, () => ({}));
    const decide = { order: 'decide', ...move, ...shard, pieces: 2, bytes: noBytes } as const;
    yield apply(decide, to, (verdict) =>
      verdict === 'taken' || verdict === 'refused' ? withMover({ ...mover, outcome: verdict }) : {},
    );
  }
  if (mover.outcome === '') return;
  const isTaken = mover.outcome === 'taken';
  yield apply({ order: 'end', move: mover.move, isTaken }, from, () => ({}));
}
