/** What a leader knows besides what every server does: of its term, and of its followers. */
import { changing } from './changing.js';
import type { ServerId } from './entry.js';
import type { Progress } from './progress.js';

/** Reads that wait for a quorum to confirm the leader (thesis §6.4). */
export interface PendingReads {
  /** The actor's name for them. */
  readonly batch: number;
  /** Confirmed by the answers to this round, or to a later one. */
  readonly round: number;
  readonly readIndex: number;
}

/** Figure 2's volatile state on leaders, begun anew with every election won. */
export interface Leadership {
  /** Index of this term's no-op: nothing is committed or read before it is (§5.4.2, §8). */
  readonly noOpIndex: number;
  /** Number of the write that holds the no-op. */
  readonly noOpWrite: number;
  /** Last index that this server's own disk is known to hold: its own `matchIndex`. */
  readonly durableIndex: number;
  /** `nextIndex` and `matchIndex` of each other server, and what else is known of it. */
  readonly progress: Readonly<Record<ServerId, Progress>>;
  /** Number of the latest round of confirming leadership. */
  readonly round: number;
  readonly reads: readonly PendingReads[];
  /** When heartbeats were sent last, ms on the monotonic clock. */
  readonly beatMs: number;
  /** Whether the next heartbeat was pulled forward to tell of a new commit index. */
  readonly isNoticeDue: boolean;
  /** The followers that get entries only many at a time, where it is `thrifty`. */
  readonly spared: readonly ServerId[];
  /** Whom it hands over to, while it does (thesis §3.10). */
  readonly transfer: Transfer | undefined;
  /** Somebody was told to stand for election at once: leases hold no more in this term. */
  readonly hasToldTimeoutNow: boolean;
}

/** Leadership on its way to another server. */
export interface Transfer {
  readonly to: ServerId;
  /** Since when, ms on the monotonic clock. */
  readonly sinceMs: number;
  /** Whether it has everything, and was told to stand for election. */
  readonly isTold: boolean;
}

export const changedLeadership = changing<Leadership>((leadership) => ({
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
}));

/** What is known of all followers, with news of one. */
export function progressWith(
  progress: Leadership['progress'],
  of: ServerId,
  news: Progress,
): Leadership['progress'] {
  const next: Record<ServerId, Progress> = {};
  for (const id in progress) next[id] = progress[id]!;
  next[of] = news;
  return next;
}
