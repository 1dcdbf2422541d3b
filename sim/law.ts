/**
 * Invariants ("laws"): properties that must hold in every run, under any faults. An invariant
 * observes the servers from outside, and the first violation ends the run. Each invariant also
 * counts the situations that exercise it, so that a vacuous pass can be detected.
 */

import type { Applied, ServerStep } from '../actors/serverActor.js';
import type { Recovered } from '../actors/store/logStore.js';
import type { ServerId } from '../machines/state/entry.js';
import type { OutcomeType } from '../machines/state/outcome.js';
import type { Operation } from './clients/operation.js';

/** Identifies a command, by its log position or by its session and sequence number. */
export type CommandId =
  | { readonly index: number; readonly term: number }
  | { readonly sessionId: number; readonly sequence: number };

export type ObservedClientEvent =
  /** A command completed or was abandoned. `names` lists every id under which it was sent. */
  | {
      readonly type: 'settled';
      readonly client: number;
      readonly outcome: OutcomeType;
      readonly names: readonly CommandId[];
      /** The log index at which the command was applied, if it was. */
      readonly index: number | undefined;
    }
  /** A client switched to another server. */
  | { readonly type: 'moved'; readonly client: number };

/** The checker of one invariant for one run. Each hook returns a violation message or undefined. */
export interface Watch {
  /** Called after a server has taken a step. */
  step?(server: ServerId, step: ServerStep): string | undefined;
  /** Called after a server has applied a committed entry. */
  applied?(server: ServerId, applied: Applied): string | undefined;
  /**
   * A server's state machine is about to execute the command at this log position. Called just
   * before `applied`, and not for duplicates that a session filters out.
   */
  executed?(server: ServerId, index: number, term: number): string | undefined;
  /**
   * Reports the digest of a server's state machine after the entry at `index`. Called for every
   * sixteenth entry, and for the last applied entry when the run ends.
   */
  stateSeen?(server: ServerId, index: number, digest: string): string | undefined;
  /** Called when a client's command completes or is abandoned, or the client switches servers. */
  client?(event: ObservedClientEvent): string | undefined;
  /** Called when a server has durably stored a snapshot, which it either took or received. */
  snapshotPlaced?(server: ServerId, index: number, digest: string): string | undefined;
  /**
   * Checks liveness. `tookMs` is how long the cluster took to commit a new entry after the last
   * fault. It is undefined if nothing was committed within the schedule's `quietMs`.
   */
  leftAlone?(tookMs: number | undefined): string | undefined;
  /**
   * Checks liveness under faults. For `ms`, the leader `server` has had uncommitted entries and a
   * healthy, connected majority, but has made no progress in replicating them.
   */
  stalled?(server: ServerId, ms: number): string | undefined;
  /** For `ms`, the leader `server` has been free to append, but has not fired a due timer. */
  timerOverdue?(server: ServerId, ms: number): string | undefined;
  /**
   * Checks that membership changes finish. `areOver` is true if the leader left joint consensus
   * within the time limit (`quietMs`) after the last fault and the first new commit.
   */
  changesOver?(areOver: boolean): string | undefined;
  /** Checks the `operations` that are still pending after every client timeout has passed. */
  stillWaiting?(operations: readonly Operation[]): string | undefined;
  /** @internal Called before `executed`, with the encoded command and the virtual time. */
  commandSeen?(index: number, command: Uint8Array, atMs: number): void;
  /** Called when the run ends without a violation so far. `history` has all client operations. */
  ended?(history: readonly Operation[]): string | undefined;
  /** Called when a server has started from the state on its disk. */
  started?(server: ServerId, step: ServerStep): string | undefined;
  /**
   * Called when a server's data folder is damaged or replaced, so that the server may restart
   * without some of its persisted state. The server may still be running. `isAnotherStore` is true
   * if its store id has changed, in which case its peers reject the server.
   */
  folderReplaced?(server: ServerId, isAnotherStore?: boolean): void;
  /**
   * Called when a server has created, switched or deleted a log segment. `recovered` is the state
   * that it would recover after a power loss at this moment.
   */
  folderCopied?(server: ServerId, recovered: Recovered): string | undefined;
  /** Called when a starting server has cut a torn write of `bytes` bytes off the end of its log. */
  tornTailCut?(server: ServerId, bytes: number): void;
  /**
   * A read has completed and saw the state at `appliedIndex`. `acknowledgedIndex` and
   * `committedIndex` are the highest indexes that had been acknowledged and committed when the read
   * was issued.
   */
  readAnswered?(
    server: ServerId,
    appliedIndex: number,
    acknowledgedIndex: number,
    committedIndex: number,
  ): string | undefined;
  /** Coverage counters: how often each situation that exercises the invariant occurred. */
  readonly sometimes: Readonly<Record<string, number>>;
}

/** An invariant that the simulator checks in every run. */
export interface Law {
  /** The invariant's name as in the Raft paper, such as `Election Safety`. */
  readonly name: string;
  /** The invariant, stated in one sentence. */
  readonly sentence: string;
  /** Creates the checker for one run. */
  watch(): Watch;
}

/** A violation of an invariant. */
export interface Violation {
  readonly law: string;
  readonly sentence: string;
  readonly detail: string;
  /** Virtual time, in ms. */
  readonly at: number;
  readonly server: ServerId;
}
