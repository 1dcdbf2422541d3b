/** The contract that a state machine implements so that its state can be sharded across groups. */
import type { StateMachine } from '../../../../actors/applying/stateMachine.js';
import type { Shards } from './shardRanges.js';
import type { ShardSlicing } from './shardSlicing.js';

/** A redirect: the reason why this group cannot serve a command or query now. */
export interface ShardObjection {
  /** `busy`: the shard is migrating or locked, so retry soon. `moved`: another group owns it. */
  readonly why: 'busy' | 'moved';
  readonly shard: number;
  /** The group that owns the shard, or will own it. Empty if unknown. */
  readonly to: string;
}

/** A chunk of shard data. */
export interface ShardPiece {
  readonly piece: Uint8Array;
  /** An opaque cursor for the next chunk. Absent in the last chunk. */
  readonly next?: Uint8Array | undefined;
}

/** @internal A command without effect. A group that accepts it once must always accept it. */
export interface MovePrerequisite<C> {
  readonly command: C;
  /** Whether an error proves that the group has rejected the command. */
  isUnmet(error: unknown): boolean;
}

/** @internal Does a part of a move's import as its chunks arrive. No result may depend on it. */
export interface IncrementalTake {
  /** Reads the next chunk, without changing the state. Returns the part that is left for `take`. */
  push(chunk: Uint8Array): Uint8Array;
  /** Installs what `push` has read. */
  finish(): void;
}

/** The operations that a state machine provides so that its shards can move between groups. */
export interface ShardHolder {
  /** Imports a chunk that another group exported with `give`. `index` is the current log index. */
  take(chunk: Uint8Array, index: number): void;
  /** @internal Shortens the entry that installs a move of several chunks. */
  beginTake?(): IncrementalTake | undefined;
  /** Deletes all data of the shards. */
  drop(shards: Shards): void;
}

/**
 * A deterministic state machine whose state is divided into numbered, independent shards. Check an
 * implementation with `shardableContract` from `raftchart/testing`.
 */
export interface Shardable<C, R, Q = never, A = never>
  extends StateMachine<C, R, Q, A>,
    ShardHolder {
  /** The number of shards, which are numbered from 0. */
  readonly shardCount: number;
  /** The shards that a command or query accesses, or `'all'`. */
  shardsOf(request: C | Q): readonly number[] | 'all';
  /**
   * Exports a chunk of about `bytesMax` bytes of the shards' data. The chunk starts at `from`, the
   * cursor returned with the previous chunk. The destination group imports the chunk with `take`.
   * `clockOffsetMs`, if known, is how far the destination's clock is ahead. Add it to the deadlines
   * in the data, so that they keep their remaining time.
   */
  give(
    shards: Shards,
    from: Uint8Array | undefined,
    bytesMax: number,
    clockOffsetMs?: number,
  ): ShardPiece;
  /**
   * Returns about how many bytes `give` would export for the shards. If this method is absent, a
   * move is not checked against the destination's memory, and counts against the rate limit only
   * when it has finished.
   */
  bytesOf?(shards: Shards): number;
  /** @internal Returns a test that a destination must pass before it receives these shards. */
  prerequisiteOf?(shards: Shards): MovePrerequisite<C> | undefined;
  /**
   * Returns the shard at which to end the range so that it holds about `bytesMax` bytes. This lets
   * all moves take about equally long, even if shard sizes vary. If this method is absent, moves
   * are sized by their number of shards.
   */
  fit?(shards: Shards, bytesMax: number): number;
  /**
   * Checks a command's precondition in a cross-group transaction. Returning a result aborts the
   * transaction, and the caller receives that result. The method is called in the prepare phase,
   * and its answer must stay valid until the shards change. If the method is absent, every command
   * is allowed.
   */
  refuses?(command: C): R | undefined;
  /**
   * Whether a command is read-only. Queries need not wait for a transaction that only reads their
   * shards, unless the machine has `whenAged`. If absent, every command counts as a write.
   */
  onlyReads?(command: C): boolean;
  /**
   * @internal Whether the commands since the last `tick` have used the budget of a log entry. A
   * batch of independent commands then ends, and its client resends the rest.
   */
  isOverBudget?(): boolean;
  /**
   * Registers a listener for shards that change only because time passes, for example when data
   * expires. The machine must pass such shards to the listener during the call that advances the
   * time. This method is called only once.
   */
  whenAged?(listener: (shards: Shards) => void): void;
  /** @internal Whether time alone can change a shard. Default: whether `whenAged` exists. */
  mayAge?(shard: number): boolean;
  /**
   * Tells the machine which shards its group serves, which are those that it owns and that are not
   * migrating. Called at construction, and after every control command and restore. A machine with
   * timers must leave the other shards unchanged, because their data may already have been sent.
   * While `servesAll` returns true, a command may also access shards that `shardsOf` omits.
   */
  whenServing?(serves: (shard: number) => boolean, servesAll?: () => boolean): void;
  /**
   * Gives the machine a `route` function, which executes a command at least once in the group that
   * owns the command's shards. `done` gets false if the outcome is unknown or this group is the
   * owner, and otherwise true and the result. Called before each `lead`. A machine with this method
   * must not define `refusal`. `groupOf` returns the probable owner of a shard. Given that `group`,
   * `route` tries only there, and follows no redirect. If a group does not respond, `done` gets
   * false and the error `RAFT_TIMEOUT`.
   */
  whenRouting?(
    route: (
      command: C,
      done: (isApplied: boolean, result?: unknown) => void,
      group?: string,
    ) => void,
    groupOf?: (shard: number) => string | undefined,
  ): void;
  /**
   * Converts a redirect into the result of the rejected command or query. If absent, a {@link
   * ShardElsewhere} is thrown.
   */
  refusal?(objection: ShardObjection): R & A;
  /** @internal Hooks for time-slicing long operations. Only the key-value store provides them. */
  readonly shardSlicing?: ShardSlicing<C, R>;
}

/**
 * A redirect error. Its message is `MOVED <shard> <group>` if another group owns the shard, or
 * `TRYAGAIN <shard> <group>` while the shard is migrating or locked.
 */
export class ShardElsewhere extends Error {
  constructor({ why, shard, to }: ShardObjection) {
    super(`${why === 'moved' ? 'MOVED' : 'TRYAGAIN'} ${shard} ${to}`);
    this.name = 'ShardElsewhere';
  }
}

/** Parses a redirect from the message of a {@link ShardElsewhere}. Undefined for other errors. */
export function parseRedirect(error: unknown): ShardObjection | undefined {
  const { message = '' } = error as Partial<Error>;
  const [, prefix, shard, to = ''] = /^(MOVED|TRYAGAIN) (\d+) (.*)$/u.exec(message) ?? [];
  if (prefix === undefined) return undefined;
  return { why: prefix === 'MOVED' ? 'moved' : 'busy', shard: Number(shard), to };
}

/**
 * Keeps a machine's own error from passing for a redirect, since errors travel as text. Such a text
 * gets a further line break, after which no release parses it as a redirect.
 */
export function escapeRedirect(error: unknown): unknown {
  const { name, message = error } = Object(error) as Partial<Error>;
  if (name === 'ShardElsewhere' || !resemblesRedirect(message)) return error;
  return new Error(`${message}\n`, { cause: error });
}

/** The inverse of {@link escapeRedirect}, for the error that a client has received. */
export function unescapeRedirect(error: unknown): unknown {
  if (error instanceof Error && resemblesRedirect(error.message))
    error.message = error.message.replace(/\n$/u, '');
  return error;
}

function resemblesRedirect(text: unknown): text is string {
  return typeof text === 'string' && /^(?:MOVED|TRYAGAIN) \d+ .*\n*$/u.test(text);
}
