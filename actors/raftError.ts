/** The library's error type. `code` identifies the error; `outcome` says if a retry is safe. */

import type { ServerId } from '../machines/state/entry.js';
import type { OutcomeType } from '../machines/state/outcome.js';

export type RaftErrorCode = `RAFT_${
  | 'NOT_LEADER'
  | 'TIMEOUT'
  | 'ABORTED'
  | 'OVERLOADED'
  | 'SESSION_EXPIRED'
  | 'CURSOR_EXPIRED'
  | 'STOPPED'
  | 'TOO_LARGE'
  | 'APPLY_THREW'
  | 'STORE_DAMAGED'
  | 'STORE_FAILED'
  | 'STORE_LOCKED'
  | 'WRONG_CLUSTER'
  | 'CHANGE_REFUSED'
  | 'NOT_FOUNDED'
  | 'NOT_REPLICABLE'
  | 'VERSION'
  | 'DIVERGED'
  | 'COMMITTED_LOST'
  | 'BAD_REQUEST'
  | 'FORBIDDEN'
  | 'HANDLER_THREW'
  | 'SLOW_CONSUMER'}`;

/** Why a replicated instance has rejected a call. */
export type RejectionReason =
  | 'threw'
  | 'needsInput'
  | 'timedOut'
  | 'missing'
  | 'unhandled'
  | 'idReused'
  | 'noReply'
  | 'ended'
  | 'failed'
  | 'paused'
  | 'tooLarge'
  | 'unknownMachine'
  | 'invalid'
  | 'overloaded'
  | 'unfit'
  | 'unsupported'
  | 'moved';

/** One reason why an event or an input does not match its schema. */
export interface SchemaIssue {
  readonly message: string;
  /** The keys that lead to the invalid value. */
  readonly path: readonly (string | number)[];
}

/**
 * The error of every failed request. `code` identifies it, and `outcome` says if a retry is safe.
 *
 * @example
 * ```ts
 * import { createCluster, fromReducer, RaftError } from 'raftchart';
 *
 * const stateMachine = fromReducer({ initial: 0, apply: (state) => ({ state, result: state }) });
 * const cluster = await createCluster({ servers: 1, stateMachine });
 * await cluster.stop();
 * try {
 *   await cluster.execute('too late');
 * } catch (error) {
 *   if (error instanceof RaftError) console.log(error.code, error.outcome); // RAFT_STOPPED
 * }
 * ```
 */
export class RaftError extends Error {
  readonly code: RaftErrorCode;
  /**
   * `notDone`: the request never takes effect, so a retry is safe. `unknown`: it may have taken
   * effect, or may still. `done`: it was applied, and the state machine threw this error.
   */
  readonly outcome: OutcomeType;
  readonly leaderId: ServerId | undefined;
  /** Set if a replicated instance has rejected the call. */
  declare readonly reason?: RejectionReason;
  /** Set with `reason`. For `machine`, `cause` has the name and the data of the machine's error. */
  declare readonly origin?: 'machine' | 'library';
  /** Set if a schema of the machine has rejected the call. `reason` is then `invalid`. */
  declare readonly issues?: readonly SchemaIssue[];

  constructor(
    code: RaftErrorCode,
    outcome: OutcomeType,
    message: string,
    options: { readonly leaderId?: ServerId | undefined; readonly cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'RaftError';
    this.code = code;
    this.outcome = outcome;
    this.leaderId = options.leaderId;
  }
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

export function errorMessageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
