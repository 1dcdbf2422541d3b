/** A small model checker, and a model of shard moves for it. */
import type { TableOrder } from './shardOrder.js';
import { type PackedShardTable, type ShardHolder, ShardTable } from './shardTable.js';

export interface Orders<World> {
  readonly start: World;
  /** Returns every possible next state. */
  readonly successors: (world: World) => Iterable<World>;
  /** Safety: returns the violated invariant, if any. */
  readonly wrong: (world: World) => string | undefined;
  /** Liveness: a goal state must be reachable from every state. */
  readonly isGoal: (world: World) => boolean;
}

/** Returns the state count and the first violation: `stuck` if a state cannot reach a goal. */
export function explore<World>({ start, successors, wrong, isGoal }: Orders<World>) {
  const seen = new Map([[nameOf(start), 0]]);
  const worlds = [start];
  const comesFrom: number[][] = [[]];
  const goals: number[] = [];
  for (let at = 0; at < worlds.length; at++) {
    const why = wrong(worlds[at]!);
    if (why !== undefined) return { worlds: worlds.length, wrong: why };
    if (isGoal(worlds[at]!)) goals.push(at);
    for (const next of successors(worlds[at]!)) {
      const name = nameOf(next);
      const known = seen.get(name);
      if (known === undefined) {
        seen.set(name, worlds.length);
        worlds.push(next);
        comesFrom.push([at]);
      } else comesFrom[known]!.push(at);
    }
  }
  return { worlds: worlds.length, wrong: stuck(comesFrom, goals) > 0 ? 'stuck' : undefined };
}

function nameOf(world: unknown): string {
  return JSON.stringify(world, (_, value) =>
    value instanceof Uint8Array ? new TextDecoder().decode(value) : (value as unknown),
  );
}

/** Counts the states from which no goal is reachable. */
function stuck(comesFrom: readonly (readonly number[])[], goals: readonly number[]): number {
  const free = new Set(goals);
  const work = [...goals];
  for (let at = work.pop(); at !== undefined; at = work.pop()) {
    for (const before of comesFrom[at]!) {
      if (free.has(before)) continue;
      free.add(before);
      work.push(before);
    }
  }
  return comesFrom.length - free.size;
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

  constructor({ text, packed }: PackedGroup, name = '', make: typeof ShardTable = ShardTable) {
    this.text = text;
    this.table = new make(this, packed, name);
  }

  take(piece: Uint8Array): void {
    this.text += new TextDecoder().decode(piece);
  }

  drop(): void {
    this.text = '';
  }

  get serves(): boolean {
    return this.table.objectionTo(0) === undefined;
  }

  pack(): PackedGroup {
    return { text: this.text, packed: this.table.pack() };
  }
}

export const shard = { first: 0, last: 0 };
const none = new Uint8Array(0);

/** A mover's knowledge of a move that has begun. */
export interface Drive {
  readonly move: number;
  readonly text: string;
  readonly outcome: '' | 'taken' | 'refused';
}

export interface World {
  readonly groups: readonly PackedGroup[];
  readonly drives: readonly (Drive | null)[];
  readonly acknowledged: string;
  /** The log index for the next `begin` entry. Other indexes do not matter. */
  readonly index: number;
}

export type Moves = readonly (readonly [from: number, to: number])[];

/** Returns the state after one group has applied one entry. */
export function after<W extends World>(
  world: W,
  number: number,
  make: typeof ShardTable,
  change: (group: TextGroup) => Partial<W>,
): W {
  const group = new TextGroup(world.groups[number]!, `${number}`, make);
  const changed = change(group);
  return { ...world, groups: world.groups.with(number, group.pack()), ...changed };
}

/** Yields every possible next step of a move, including steps by stale movers. */
export function* driven<W extends World>(
  world: W,
  place: number,
  [from, to]: readonly [from: number, to: number],
  make: typeof ShardTable,
): Generator<W> {
  const drive = world.drives[place]!;
  const withDrive = (next: Drive) =>
    ({ drives: world.drives.with(place, next) }) as unknown as Partial<W>;
  const order = (given: TableOrder, number: number, heard: (verdict: string) => Partial<W>) =>
    after(world, number, make, ({ table }) => heard(table.carryOut(given, world.index).verdict));
  if (drive === null) {
    const { text } = world.groups[from]!;
    const begun = order({ order: 'begin', ...shard, to: `${to}` }, from, (verdict) =>
      verdict === 'begun'
        ? { ...withDrive({ move: world.index, text, outcome: '' }), index: world.index + 1 }
        : {},
    );
    if (begun.drives !== world.drives) yield begun;
    return;
  }
  const { floor } = new TextGroup(world.groups[from]!, `${from}`, make).table;
  const bytes = new TextEncoder().encode(drive.text);
  // A stale mover sends the low watermark from when the move began.
  for (const [attempt, said] of [
    [1, drive.move],
    [2, floor],
  ] as const) {
    const move = { from: `${from}`, move: drive.move, floor: said, attempt };
    yield order({ order: 'stage', ...move, place: 0, bytes }, to, () => ({}));
    const decide = { order: 'decide', ...move, ...shard, pieces: 2, bytes: none } as const;
    yield order(decide, to, (verdict) =>
      verdict === 'taken' || verdict === 'refused' ? withDrive({ ...drive, outcome: verdict }) : {},
    );
  }
  if (drive.outcome === '') return;
  const isTaken = drive.outcome === 'taken';
  yield order({ order: 'end', move: drive.move, isTaken }, from, () => ({}));
}
