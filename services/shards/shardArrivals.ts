/**
 * The destination's state for incoming moves: staged chunks and decisions. A decision is kept until
 * the source's low watermark passes it, which makes late and duplicate commands harmless.
 */
import type { OrderOf, ShardVerdict } from './shardOrder.js';

/** The incoming moves from one source group. */
interface Source {
  /** The source's incarnation. A later incarnation may be a new group with the same name. */
  life: number;
  /** Low watermark: moves with lower ids have ended. */
  floor: number;
  readonly decided: Map<number, 'taken' | 'refused'>;
  readonly staged: Map<number, Staged>;
}

/** The chunks that one attempt of a move has staged, by chunk index. */
interface Staged {
  readonly attempt: number;
  readonly pieces: Map<number, Uint8Array>;
}

/** The state for one source group in snapshots. */
export interface PackedArrivals {
  readonly group: string;
  readonly life?: number;
  readonly floor: number;
  readonly decided: readonly (readonly [move: number, verdict: 'taken' | 'refused'])[];
  readonly staged: readonly {
    readonly move: number;
    readonly attempt: number;
    readonly pieces: readonly (readonly [place: number, bytes: Uint8Array])[];
  }[];
}

export class ShardArrivals {
  readonly #sources = new Map<string, Source>();

  constructor(packed: readonly PackedArrivals[]) {
    for (const { group, life = 0, floor, decided, staged } of packed) {
      const pieces = staged.map(
        (one) => [one.move, { attempt: one.attempt, pieces: new Map(one.pieces) }] as const,
      );
      const source = { life, floor, decided: new Map(decided), staged: new Map(pieces) };
      this.#sources.set(group, source);
    }
  }

  pack(): readonly PackedArrivals[] {
    return [...this.#sources].map(([group, { life, floor, decided, staged }]) => ({
      group,
      ...(life === 0 ? {} : { life }),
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
  stage(order: OrderOf<'stage'>): ShardVerdict {
    const { move, attempt, place, bytes } = order;
    const source = this.#sourceOf(order);
    if (source === undefined) return { verdict: 'over' };
    const decided = source.decided.get(move);
    if (decided !== undefined) return { verdict: decided };
    const staged = source.staged.get(move);
    if (staged !== undefined && attempt < staged.attempt) return { verdict: 'over' };
    const isNext = staged?.attempt === attempt;
    const pieces = isNext ? staged.pieces : new Map<number, Uint8Array>();
    source.staged.set(move, { attempt, pieces: pieces.set(place, bytes) });
    return { verdict: 'staged' };
  }

  /** Decides a move, at most once. `take` installs the chunks and returns whether it accepted. */
  decide(order: OrderOf<'decide'>, take: (pieces: Iterable<Uint8Array>) => boolean): ShardVerdict {
    const { move, attempt, pieces, bytes } = order;
    const source = this.#sourceOf(order);
    if (source === undefined) return { verdict: 'over' };
    const before = source.decided.get(move);
    if (before !== undefined) return { verdict: before };
    const staged = source.staged.get(move);
    const earlier = staged?.attempt === attempt ? staged.pieces : new Map<number, Uint8Array>();
    if (earlier.size !== pieces - 1) return { verdict: 'incomplete' };
    const verdict = take([...earlier.values(), bytes]) ? 'taken' : 'refused';
    source.decided.set(move, verdict);
    source.staged.delete(move);
    return { verdict };
  }

  /** Discards the state for a lost group. */
  forget(group: string): void {
    this.#sources.delete(group);
  }

  /**
   * Returns the state for the command's source, after advancing its low watermark. Returns
   * undefined if the move has ended or belongs to an earlier incarnation.
   */
  #sourceOf({ from, life = 0, move, floor }: OrderOf<'stage' | 'decide'>): Source | undefined {
    const known = this.#sources.get(from);
    if (known !== undefined && life < known.life) return undefined;
    const isKnown = known !== undefined && life === known.life;
    const source = isKnown ? known : { life, floor: 0, decided: new Map(), staged: new Map() };
    if (!isKnown) this.#sources.set(from, source);
    if (floor > source.floor) endBefore(source, floor);
    return move < source.floor ? undefined : source;
  }
}

function endBefore(source: Source, floor: number): void {
  source.floor = floor;
  for (const moves of [source.decided, source.staged]) {
    for (const move of moves.keys()) if (move < floor) moves.delete(move);
  }
}
