/**
 * Admission control for proposals. A leader rejects them during a leadership transfer, while its
 * disk is full, and while too many bytes are uncommitted (backpressure).
 */
import type { DiskCondition } from '../machines/context.js';
import type { ServerId } from '../machines/entry.js';
import type { Leadership } from '../machines/leadership.js';
import type { RaftErrorCode } from './raftError.js';

export interface ProposalRejection {
  readonly refusal: RaftErrorCode;
  readonly reason: string;
}

export class AdmissionControl {
  readonly #id: ServerId;
  readonly #uncommittedBytesMax: number;
  /** Total payload size of the unapplied log entries. Meaningful only on a leader. */
  #uncommittedBytes = 0;

  constructor(id: ServerId, uncommittedBytesMax: number) {
    this.#id = id;
    this.#uncommittedBytesMax = uncommittedBytesMax;
  }

  /** Returns why a proposal must be rejected, if it must. A follower has no `leadership`. */
  check(leadership: Leadership | undefined, disk: DiskCondition): ProposalRejection | undefined {
    if (leadership === undefined) {
      return { refusal: 'RAFT_NOT_LEADER', reason: `server ${this.#id} does not lead` };
    }
    if (leadership.transfer !== undefined) {
      const reason = `server ${this.#id} is handing leadership over to ${leadership.transfer.to}`;
      return { refusal: 'RAFT_NOT_LEADER', reason };
    }
    if (disk === 'full') {
      return { refusal: 'RAFT_OVERLOADED', reason: `the disk of server ${this.#id} is full` };
    }
    if (this.#uncommittedBytes < this.#uncommittedBytesMax) return undefined;
    const backlog = `${this.#uncommittedBytes} bytes wait to be committed`;
    const reason = `${backlog}, and no more than ${this.#uncommittedBytesMax} may`;
    return { refusal: 'RAFT_OVERLOADED', reason };
  }

  /** Resets the count on becoming leader to the size of the unapplied entries. */
  reset(uncommittedBytes: number): void {
    this.#uncommittedBytes = uncommittedBytes;
  }

  onProposed(bytes: number): void {
    this.#uncommittedBytes += bytes;
  }

  onApplied(bytes: number): void {
    this.#uncommittedBytes = Math.max(0, this.#uncommittedBytes - bytes);
  }
}
