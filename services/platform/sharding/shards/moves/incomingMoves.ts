/**
 * Holds the destination group's state for incoming moves: the chunks received so far, and its
 * decision to accept or reject each move. A decision is kept until the source reports that the move
 * has ended. Late and duplicate commands are therefore harmless.
 */
import { invariant } from '../../../../../machines/basics/invariant.js';
import type { IncrementalTake, ShardHolder } from '../../shardable/shardable.js';
import type { ShardOrderOf, ShardVerdict } from '../controlCommands.js';

interface SourceState {
  /** The source's incarnation number. A higher number may mean a new group with the same name. */
  incarnation: number;
  /** The source's low watermark: all of its moves with lower ids have ended. */
  floor: number;
  readonly decided: Map<number, 'taken' | 'refused'>;
  readonly staged: Map<number, StagedAttempt>;
}

/** The chunks that one attempt of a move has staged, by chunk index. */
interface StagedAttempt {
  readonly attempt: number;
  readonly pieces: Map<number, Uint8Array>;
  /** Local to this server, and absent after a restore. */
  readonly prepared?: PreparedTake | undefined;
}

/** An import that has read all staged chunks, and the parts of them that it has left. */
interface PreparedTake {
  readonly take: IncrementalTake;
  readonly rests: Uint8Array[];
}

/** The state of the incoming moves from one source group, as stored in snapshots. */
export interface PackedArrivals {
  readonly group: string;
  /** The source's incarnation number. Default: 0. */
  readonly life?: number;
  readonly floor: number;
  readonly decided: readonly (readonly [move: number, verdict: 'taken' | 'refused'])[];
  readonly staged: readonly {
    readonly move: number;
    readonly attempt: number;
    readonly pieces: readonly (readonly [place: number, bytes: Uint8Array])[];
  }[];
}

export class IncomingMoves {
  readonly #sources = new Map<string, SourceState>();

  constructor(packed: readonly PackedArrivals[]) {
    for (const { group, life: incarnation = 0, floor, decided, staged } of packed) {
      const pieces = staged.map(
        ({ move, attempt, pieces }) => [move, { attempt, pieces: new Map(pieces) }] as const,
      );
      const source = { incarnation, floor, decided: new Map(decided), staged: new Map(pieces) };
      this.#sources.set(group, source);
    }
  }

  pack(): readonly PackedArrivals[] {
    return [...this.#sources].map(([group, { incarnation, floor, decided, staged }]) => ({
      group,
      ...(incarnation === 0 ? {} : { life: incarnation }),
      floor,
      decided: [...decided],
      staged: [...staged].map(([move, { attempt, pieces }]) => ({
        move,
        attempt,
        pieces: [...pieces],
      })),
    }));
  }

  /** Stores a chunk, unless the move is decided or a later attempt has superseded this one. */
  stage(command: ShardOrderOf<'stage'>, holder?: ShardHolder): ShardVerdict {
    const { move, attempt, place, bytes } = command;
    const source = this.#sourceOf(command);
    if (source === undefined) return { verdict: 'over' };
    const decided = source.decided.get(move);
    if (decided !== undefined) return { verdict: decided };
    const staged = source.staged.get(move);
    if (staged !== undefined && attempt < staged.attempt) return { verdict: 'over' };
    const isSameAttempt = staged?.attempt === attempt;
    const pieces = isSameAttempt ? staged.pieces : new Map<number, Uint8Array>();
    const known = pieces.get(place);
    if (known?.length === bytes.length && known.every((byte, at) => byte === bytes[at]))
      return { verdict: 'staged' };
    const take = isSameAttempt ? undefined : holder?.beginTake?.();
    const before = isSameAttempt ? staged.prepared : take && { take, rests: [] };
    const prepared = known === undefined ? withChunk(before, bytes) : undefined;
    source.staged.set(move, { attempt, pieces: pieces.set(place, bytes), prepared });
    return { verdict: 'staged' };
  }

  /** Decides a move, at most once. The move is accepted if `tryInstall` returns true. */
  decide(
    command: ShardOrderOf<'decide'>,
    tryInstall: (pieces: Iterable<Uint8Array>) => boolean,
  ): ShardVerdict {
    const { move, attempt, pieces, bytes } = command;
    const source = this.#sourceOf(command);
    if (source === undefined) return { verdict: 'over' };
    const decision = source.decided.get(move);
    if (decision !== undefined) return { verdict: decision };
    const staged = source.staged.get(move);
    const stagedChunks =
      staged?.attempt === attempt ? staged.pieces : new Map<number, Uint8Array>();
    if (stagedChunks.size !== pieces - 1) return { verdict: 'incomplete' };
    const prepared = pieces > 1 ? withChunk(staged?.prepared, bytes) : undefined;
    const chunks = prepared?.rests ?? [...stagedChunks.values(), bytes];
    const verdict = tryInstall(chunks) ? 'taken' : 'refused';
    if (verdict === 'taken') prepared?.take.finish();
    invariant(!source.decided.has(move), 'MoveDecisionIsFinal');
    source.decided.set(move, verdict);
    source.staged.delete(move);
    return { verdict };
  }

  forget(group: string): void {
    this.#sources.delete(group);
  }

  /** Returns the source's state and advances its low watermark. Undefined if the move is stale. */
  #sourceOf({
    from,
    life: incarnation = 0,
    move,
    floor,
  }: ShardOrderOf<'stage' | 'decide'>): SourceState | undefined {
    const existing = this.#sources.get(from);
    if (existing !== undefined && incarnation < existing.incarnation) return undefined;
    const isSameIncarnation = existing !== undefined && incarnation === existing.incarnation;
    const source = isSameIncarnation
      ? existing
      : { incarnation, floor: 0, decided: new Map(), staged: new Map() };
    if (!isSameIncarnation) this.#sources.set(from, source);
    if (floor > source.floor) advanceLowWatermark(source, floor);
    return move < source.floor ? undefined : source;
  }
}

function withChunk(
  prepared: PreparedTake | undefined,
  chunk: Uint8Array,
): PreparedTake | undefined {
  try {
    prepared?.rests.push(prepared.take.push(chunk));
    return prepared;
  } catch {
    // `take` then gets the whole chunks, and fails in the same way on every server.
    return undefined;
  }
}

function advanceLowWatermark(source: SourceState, floor: number): void {
  invariant(floor > source.floor, 'LowWatermarkRises');
  source.floor = floor;
  for (const moves of [source.decided, source.staged]) {
    for (const move of moves.keys()) if (move < floor) moves.delete(move);
  }
}
