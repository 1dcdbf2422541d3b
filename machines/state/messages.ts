/**
 * Messages between servers: the RPCs of Figure 2, each split into an independent request and
 * response, as in raft.tla. Fields use the paper's names; additional fields are documented.
 */

import type { Entry, ServerId } from './entry.js';
import type { LogBase } from './log.js';

interface Envelope {
  readonly from: ServerId;
  /** When the receiver processes the message, on its monotonic clock. Set on delivery. */
  atMs: number;
}

/** Asks whether the sender could win an election, without changing any term (thesis §9.6). */
export interface PreVoteRequest extends Envelope {
  readonly type: 'PreVoteRequest';
  /** The term that the sender would campaign in: its current term plus one. */
  readonly term: number;
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
}

export interface PreVoteResponse extends Envelope {
  readonly type: 'PreVoteResponse';
  /** The responder's own term. */
  readonly term: number;
  /** The term of the request that this responds to. */
  readonly forTerm: number;
  readonly voteGranted: boolean;
}

export interface RequestVoteRequest extends Envelope {
  readonly type: 'RequestVoteRequest';
  readonly term: number;
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
  /**
   * Whether this election is part of a leadership transfer. If so, servers vote even if they still
   * hear from a leader (thesis §4.2.3).
   */
  readonly isTransfer: boolean;
}

export interface RequestVoteResponse extends Envelope {
  readonly type: 'RequestVoteResponse';
  readonly term: number;
  readonly voteGranted: boolean;
}

export interface AppendEntriesRequest extends Envelope {
  readonly type: 'AppendEntriesRequest';
  readonly term: number;
  readonly prevLogIndex: number;
  readonly prevLogTerm: number;
  readonly entries: readonly Entry[];
  readonly leaderCommit: number;
  /** The leader's latest heartbeat round, which confirms leadership for reads (§8, thesis §6.4). */
  readonly round: number;
  /** Send time, in whole ms on the leader's monotonic clock. Leases are measured from it. */
  readonly sentMs: number;
}

export interface AppendEntriesResponse extends Envelope {
  readonly type: 'AppendEntriesResponse';
  readonly term: number;
  readonly success: boolean;
  /** On success, the highest durable matching index. On rejection, the request's `prevLogIndex`. */
  readonly matchIndex: number;
  /**
   * On rejection: the follower's term at `prevLogIndex`, or 0 if its log is shorter (§5.3). On
   * success: an alias of `applyLagMs`, or 0.
   */
  readonly conflictTerm: number;
  /**
   * On rejection: the first index of `conflictTerm`, or the follower's last index plus one. On
   * success: an alias of `leaseMs`, or 0.
   */
  readonly conflictIndex: number;
  /** On success: the log time that the follower has yet to apply, in ms, if there is any. */
  readonly applyLagMs?: number;
  /** On success: the longest lease that the follower grants, in ms, if that is below 200. */
  readonly leaseMs?: number;
  /** The `round` of the request. The request's `sentMs` is echoed in the same way. */
  readonly round: number;
  readonly sentMs: number;
  /** Index of the responder's latest configuration. */
  readonly configurationIndex: number;
}

/**
 * Adds a follower's lag and lease to a successful response. 0 leaves one out. Wire format 1, and a
 * transport that was written for it, carry only the aliases. So the two functions below read those
 * if the named field is missing.
 *
 * @internal
 */
export function withReport(
  response: AppendEntriesResponse,
  applyLagMs: number,
  leaseMs: number,
): AppendEntriesResponse {
  if (applyLagMs === 0 && leaseMs === 0) return response;
  return {
    ...response,
    ...(applyLagMs > 0 && { applyLagMs, conflictTerm: applyLagMs }),
    ...(leaseMs > 0 && { leaseMs, conflictIndex: leaseMs }),
  };
}

/** @internal */
export function applyLagMsOf(success: AppendEntriesResponse): number {
  return success.applyLagMs ?? success.conflictTerm;
}

/** @internal */
export function leaseMsOf(success: AppendEntriesResponse): number {
  return success.leaseMs ?? (success.conflictIndex || Number.POSITIVE_INFINITY);
}

/** One chunk of a snapshot, for a follower that needs compacted entries (§7, Figure 13). */
export interface InstallSnapshotRequest extends Envelope {
  readonly type: 'InstallSnapshotRequest';
  readonly term: number;
  /** The last entry that the snapshot covers: `lastIncludedIndex` and `lastIncludedTerm`. */
  readonly base: LogBase;
  /** Byte offset of this chunk in the snapshot. */
  readonly offset: number;
  readonly bytes: Uint8Array;
  /** Whether this is the last chunk (`done` in the paper). */
  readonly isLast: boolean;
  readonly sentMs: number;
}

export interface InstallSnapshotResponse extends Envelope {
  readonly type: 'InstallSnapshotResponse';
  readonly term: number;
  /** Identifies the snapshot by its last included index. */
  readonly baseIndex: number;
  /** The byte offset that the follower expects next. */
  readonly offset: number;
  /** Whether the follower durably holds everything up to `baseIndex`, in a snapshot or its log. */
  readonly isInstalled: boolean;
  readonly sentMs: number;
}

/** Leadership transfer: makes the receiver start an election immediately (thesis §3.10). */
export interface TimeoutNowRequest extends Envelope {
  readonly type: 'TimeoutNowRequest';
  readonly term: number;
}

/** Any message between servers: the RPCs of Figures 2 and 13, PreVote and TimeoutNow. */
export type Message =
  | PreVoteRequest
  | PreVoteResponse
  | RequestVoteRequest
  | RequestVoteResponse
  | AppendEntriesRequest
  | AppendEntriesResponse
  | InstallSnapshotRequest
  | InstallSnapshotResponse
  | TimeoutNowRequest;

export type MessageType = Message['type'];
