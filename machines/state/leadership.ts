/** Defines the leader's volatile state for one term, including the progress of each follower. */

import { createPatcher } from '../basics/patch.js';
import type { ServerId } from './entry.js';
import type { Progress } from './progress.js';

/** A batch of reads that waits for a quorum to confirm leadership (thesis §6.4). */
export interface PendingReads {
  /** The id that the server's actor gave this batch of reads. */
  readonly batch: number;
  /** The heartbeat round that a quorum must acknowledge; later rounds count too. */
  readonly round: number;
  readonly readIndex: number;
}

/** Figure 2's volatile state on leaders, reinitialized after each election. */
export interface Leadership {
  /**
   * The index of the no-op entry that the leader appended at the start of its term. Other commits
   * and all reads wait until this entry is committed (§5.4.2, §8).
   */
  readonly noOpIndex: number;
  /** The sequence number of the disk write that holds the no-op. */
  readonly noOpWrite: number;
  /** The last index that is durable on the leader's disk. It acts as the leader's `matchIndex`. */
  readonly durableIndex: number;
  /** Replication progress of every other server, including `nextIndex` and `matchIndex`. */
  readonly progress: Readonly<Record<ServerId, Progress>>;
  /** The sequence number of the latest heartbeat round. Rounds confirm leadership for reads. */
  readonly round: number;
  readonly reads: readonly PendingReads[];
  /** When heartbeats were last sent, in ms on the monotonic clock. */
  readonly beatMs: number;
  /** Whether the next heartbeat is scheduled early to announce a new commit index. */
  readonly isNoticeDue: boolean;
  /** The followers that receive entries in delayed batches, since the quorum did not need them. */
  readonly spared: readonly ServerId[];
  /** The leadership transfer in progress, if any (thesis §3.10). */
  readonly transfer: Transfer | undefined;
  /** Whether this leader has sent TimeoutNow in this term. If so, it must not serve lease reads. */
  readonly hasToldTimeoutNow: boolean;
  /** Whether a `tick` entry fell due during a transfer, or while the disk was full. */
  readonly isTickPostponed: boolean;
}

export interface Transfer {
  readonly to: ServerId;
  /** When the transfer began, in ms on the monotonic clock. */
  readonly sinceMs: number;
  /** Whether the target has caught up and was sent TimeoutNow. */
  readonly isTold: boolean;
}

export const patchLeadership = createPatcher<Leadership>((leadership) => ({
  noOpIndex: leadership.noOpIndex,
  noOpWrite: leadership.noOpWrite,
  durableIndex: leadership.durableIndex,
  progress: leadership.progress,
  round: leadership.round,
  reads: leadership.reads,
  beatMs: leadership.beatMs,
  isNoticeDue: leadership.isNoticeDue,
  spared: leadership.spared,
  transfer: leadership.transfer,
  hasToldTimeoutNow: leadership.hasToldTimeoutNow,
  isTickPostponed: leadership.isTickPostponed,
}));

export function progressWith(
  progress: Leadership['progress'],
  followerId: ServerId,
  updated: Progress,
): Leadership['progress'] {
  const progressCopy: Record<ServerId, Progress> = {};
  for (const id in progress) progressCopy[id] = progress[id]!;
  progressCopy[followerId] = updated;
  return progressCopy;
}
