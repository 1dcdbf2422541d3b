/** Defines the interfaces of the state machine, which applies commands (§2), and of its codec. */

import type { ServerId } from '../../machines/state/entry.js';
import type { FailedInstance, Failures, InstanceWarning } from '../failedActors.js';
import { RaftError, type RaftErrorCode } from '../raftError.js';
import type { VersionStatus } from '../versionStatus.js';
import { stringifyWithRawJson } from '../wire/rawJson.js';
import { decoder, encoder } from '../wire/utf8.js';
import type { LeaderCleanup, LeaderContext } from './leaderContext.js';
import type { EntryGate, LogAhead } from './logAhead.js';

/** The entry being applied, as the state machine sees it. It is identical on every server. */
export interface AppliedEntry {
  readonly index: number;
  readonly term: number;
  /** Log time: the timestamp that the leader gave the entry, in ms since 1970. */
  readonly at: number;
  /** @internal The feature level that has added the entry's kind. */
  readonly featureLevel?: number;
  /**
   * @internal Deletes the log up to this entry's `index` from the files (`snapshots/logPurge.ts`),
   * and the results that sessions have cached up to the index `resultsUntil`.
   */
  readonly purge?: ((index: number, resultsUntil: number) => void) | undefined;
  /** Returns a deterministic pseudo-random number in [0, 1), seeded by the entry. */
  random(): number;
}

/** A synchronous, deterministic state machine. Each server has its own instance. */
export interface StateMachine<C, R, Q = never, A = never> {
  /**
   * Applies a committed command and returns its result. A thrown error is passed to the proposer
   * and must be the same on every server. Throwing {@link CannotApply} stops this server.
   */
  apply(command: C, entry: AppliedEntry): R;
  /** Evaluates a query against the current state, without changing it. */
  query?(query: Q): A;
  /**
   * Runs a long-polling query. The query includes the result that the client last saw, and `answer`
   * is called when the current result differs from it. That call happens at most once:
   * synchronously, or during a later apply or restore. Must not change the state. Returns an
   * idempotent cancel function. The server may also pass the same query to `query` at any time, to
   * get the current result. Calling `fail` instead of `answer` ends the watch with that error, like
   * throwing it.
   */
  watch?(query: Q, answer: (answer: A) => void, fail?: (error: Error) => void): () => void;
  /**
   * Advances log time to `at` (ms). Called instead of `apply` for an entry that has no command to
   * apply; `index` is that entry's index.
   */
  tick?(at: number, index?: number): void;
  /** @internal Called once, before the first apply. Returns the gate that each entry must pass. */
  lookAhead?(log: LogAhead<C>): EntryGate;
  /** Returns the log time (ms) of the earliest pending timer, if any. */
  dueMs?(): number | undefined;
  /**
   * Returns a point-in-time view of the state, in constant time. The server iterates over the view
   * while it continues to apply entries.
   */
  snapshot(): Iterable<Uint8Array>;
  /** Replaces the state with the output of `snapshot`. Chunk boundaries may differ. */
  restore(chunks: Iterable<Uint8Array>): void;
  /** Starts an incremental restore, for a state so large that `restore` would block too long. */
  beginRestore?(): IncrementalRestore;
  /**
   * Called at startup before the recovered log is replayed. Returns a function that is called when
   * the replay ends, before the first new entry. Use this hook to suppress side effects during the
   * replay. The state must not depend on the hook.
   */
  replay?(): () => void;
  /**
   * Called instead of `tick` for the entry that `raftchart recover` appends. It signals that
   * committed entries may have been lost just before this entry. `id` is the recovery's random id.
   */
  recovered?(id: string, entry: AppliedEntry): void;
  /**
   * Called when this server is elected. May return a command to append before any client's command.
   * `level` is the lowest feature level in the cluster; see {@link LeaderContext}.
   */
  elected?(level: number): C | undefined;
  /**
   * Names what a command acts on, such as its key, in a few words. The server logs them if it has
   * died in that command. Must not depend on the state, or change it.
   */
  describeCommand?(command: C): string;
  /**
   * @internal Whether a command comes from an operator or continues accepted work. A busy leader
   * lets it overtake the commands that wait.
   */
  isUrgent?(command: C): boolean;
  /** Returns the failed instances that need an operator's attention, for `status()`. */
  failures?(): Failures;
  /**
   * Registers a listener for failed instances. Called once, before the first apply. The state
   * machine calls `listener` for each instance that fails, and may do so during an apply. The
   * server emits the failure on `events$`.
   */
  whenFailed?(listener: (failed: FailedInstance) => void): void;
  /** Like `whenFailed`, for trouble that fails no instance. */
  whenWarned?(listener: (warning: InstanceWarning) => void): void;
  /**
   * Called when this server is the leader and has applied all entries that were committed in
   * earlier terms. Returns a cleanup function, which is called once when the server loses
   * leadership or stops.
   */
  lead?(leaderContext: LeaderContext<C>): LeaderCleanup;
  /** @internal */
  readonly stateReports?: StateReports | undefined;
}

/**
 * @internal What the built-in state machines tell their server. None of it involves commands, so a
 * wrapper passes the object on unchanged.
 */
export interface StateReports {
  /**
   * Returns the feature level whose rules the applied log has adopted. The level that all
   * members have counts as adopted if it adds nothing to this log.
   */
  loggedFeatureLevel?(commonLevel: number): number;
  /** Whether linearizable reads must wait for a later entry. */
  holdsReads?(): boolean;
  /** Returns the versions of the code, if the newest snapshot ends at this index. */
  versions?(snapshotIndex: number): VersionStatus;
  /**
   * Overrides the schedule of automatic snapshots. One is `due` if it would end the need
   * for old code, and `unsafe` if the state has not been verified yet.
   */
  snapshotNeed?(snapshotIndex: number): 'due' | 'unsafe' | undefined;
  /** The cost of replaying a byte of log, relative to restoring one. Default: 1. */
  replayCostFactor?(): number;
  /** Returns how much log fits into the memory. It lowers the settings for snapshots. */
  logBudget?(): LogBudget | undefined;
}

/** A state machine throws this to stop the server if an entry would make the replicas diverge. */
export class CannotApply extends RaftError {
  constructor(code: RaftErrorCode, message: string) {
    super(code, 'unknown', message);
    this.name = 'CannotApply';
  }
}

/** An incremental restore. The old state stays in effect until `finish` succeeds. */
export interface IncrementalRestore {
  push(chunk: Uint8Array): void;
  finish(): void;
}

export type MakeStateMachine<C, R, Q = never, A = never> = (
  id: ServerId,
  surroundings?: Surroundings,
) => StateMachine<C, R, Q, A>;

/** The environment in which a state machine runs. */
export interface Surroundings {
  /** True in the simulator, where the state machine can afford more expensive checks. */
  readonly isSimulated: boolean;
}

/** Serializes commands, queries and results. */
export interface Codec {
  encode(value: unknown): Uint8Array;
  decode(bytes: Uint8Array): unknown;
}

/** Encodes values as JSON in UTF-8, and `undefined` as zero bytes. */
export const jsonCodec: Codec = {
  encode: (value) =>
    value === undefined ? new Uint8Array(0) : encoder.encode(stringifyWithRawJson(value)),
  decode: (bytes) =>
    bytes.length === 0 ? undefined : (JSON.parse(decoder.decode(bytes)) as unknown),
};

/** @internal The entries that a server may collect between two snapshots, or during a restore. */
export interface LogBudget {
  readonly entries: number;
  readonly bytes: number;
}
