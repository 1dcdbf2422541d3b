/**
 * Admission control for proposals. A leader rejects them during a leadership transfer, while its
 * disk is full, while it cannot commit, and while too many bytes are uncommitted (backpressure).
 * The commands of clients first pass `overload/admissionQueue.ts`.
 */

import type { ServerContext } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Leadership } from '../../machines/state/leadership.js';
import type { SettleCallback } from '../outcome.js';
import type { RaftErrorCode } from '../raftError.js';
import type { Clock } from '../time/clock.js';

export interface ProposalRejection {
  readonly refusal: RaftErrorCode;
  readonly reason: string;
}

/** A leader has stalled if it commits none of its entries for this many ms. */
const commitStallMs = 5_000;
/** Replication is behind if more bytes than this are in flight, and an entry is this old in ms. */
const replicationLag = { bytes: 4 * 1024 * 1024, ms: 500 } as const;

export class AdmissionControl {
  readonly #id: ServerId;
  readonly #uncommittedBytesMax: number;
  /** Total payload size of the unapplied log entries. Meaningful only on a leader. */
  #uncommittedBytes = 0;
  /** The size of the leader's own pending proposals, which others must not crowd out. */
  #ownBytes = 0;
  /** When the leader last committed an entry, or had none to commit, in monotonic ms. */
  #lastProgressMs = 0;
  isCommitStalled = false;

  constructor(id: ServerId, uncommittedBytesMax: number) {
    this.#id = id;
    this.#uncommittedBytesMax = uncommittedBytesMax;
  }

  get uncommittedBytes(): number {
    return this.#uncommittedBytes;
  }

  /** Returns why a proposal must be rejected, if at all. `leadership` is set only on a leader. */
  check(
    leadership: Leadership | undefined,
    diskFullReason: string | undefined,
    isOwn = false,
  ): ProposalRejection | undefined {
    if (leadership === undefined) {
      return { refusal: 'RAFT_NOT_LEADER', reason: `server ${this.#id} does not lead` };
    }
    if (leadership.transfer !== undefined) {
      const reason = `server ${this.#id} is handing leadership over to ${leadership.transfer.to}`;
      const cause = diskFullReason === undefined ? '' : `, because ${diskFullReason}`;
      return { refusal: 'RAFT_NOT_LEADER', reason: reason + cause };
    }
    if (diskFullReason !== undefined) return { refusal: 'RAFT_OVERLOADED', reason: diskFullReason };
    if (this.isCommitStalled) {
      const reason = `server ${this.#id} cannot commit: the disks of a majority are full or hang`;
      return { refusal: 'RAFT_OVERLOADED', reason };
    }
    if (this.#uncommittedBytes < this.#uncommittedBytesMax) return undefined;
    if (isOwn && this.#ownBytes < this.#uncommittedBytesMax) return undefined;
    const backlogText = `${this.#uncommittedBytes} bytes wait to be committed`;
    const reason = `${backlogText}, and no more than ${this.#uncommittedBytesMax} may`;
    return { refusal: 'RAFT_OVERLOADED', reason };
  }

  /** Whether a leader gets entries faster than its disks or its network can commit them. */
  isReplicationBehind(
    { log, commitIndex }: ServerContext,
    clock: Clock,
    budgetBytes = Infinity,
  ): boolean {
    if (this.isCommitStalled) return false;
    if (this.#uncommittedBytes > budgetBytes) return true;
    if (this.#uncommittedBytes <= replicationLag.bytes) return false;
    const oldest = log.entryAt(commitIndex + 1);
    return oldest !== undefined && clock.wallMs() - oldest.stampMs > replicationLag.ms;
  }

  /** Sets the count of uncommitted bytes. A new leader passes the size of its unapplied entries. */
  reset(uncommittedBytes: number): void {
    this.#uncommittedBytes = uncommittedBytes;
  }

  onStep(before: ServerContext, after: ServerContext, nowMs: number): void {
    const wasWaiting = before.leadership !== undefined && before.log.lastIndex > before.commitIndex;
    const isWaiting = after.leadership !== undefined && after.commitIndex === before.commitIndex;
    if (!wasWaiting || !isWaiting) this.#lastProgressMs = nowMs;
    this.isCommitStalled = nowMs - this.#lastProgressMs >= commitStallMs;
  }

  onProposed(bytes: number): void {
    this.#uncommittedBytes += bytes;
  }

  /** Counts a proposal of the leader's own state machine until the returned callback settles it. */
  trackOwn(bytes: number, settle: SettleCallback): SettleCallback {
    this.#ownBytes += bytes;
    return (outcome) => {
      this.#ownBytes -= bytes;
      settle(outcome);
    };
  }

  onApplied(bytes: number): void {
    this.#uncommittedBytes = Math.max(0, this.#uncommittedBytes - bytes);
  }
}
