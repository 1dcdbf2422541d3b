/** Effects: the statechart's outputs, as plain data. The actor or the simulator performs them. */
import type { Entry, ServerId } from './entry.js';
import type { LogBase } from './log.js';
import type { InstallSnapshotRequest, Message } from './messages.js';

/** The two timers of a server. */
export type TimerName = 'election' | 'heartbeat';

/** Sends `message` once the disk write with the number `awaits` is durable. 0 means at once. */
export interface Send {
  readonly type: 'send';
  readonly to: ServerId;
  readonly message: Message;
  readonly awaits: number;
}

/**
 * Saves Figure 2's persistent state: the current term, the vote and `entries`. The entries
 * overwrite the log, starting at the first entry's index. Writes are numbered consecutively and
 * become durable in that order.
 */
export interface Persist {
  readonly type: 'persist';
  readonly number: number;
  readonly currentTerm: number;
  readonly votedFor: ServerId | undefined;
  /** Whether the term or the vote has changed since the previous write. */
  readonly isVote: boolean;
  /** If set, the log is reset to start after this entry, which a stored snapshot covers (§7). */
  readonly base?: LogBase | undefined;
  readonly entries: readonly Entry[];
  /** The last log index after this write. */
  readonly lastIndex: number;
}

/** Starts or restarts a timer with a random delay between `minMs` and `maxMs`. */
export interface SetTimer {
  readonly type: 'setTimer';
  readonly timer: TimerName;
  readonly minMs: number;
  readonly maxMs: number;
}

export interface ClearTimer {
  readonly type: 'clearTimer';
  readonly timer: TimerName;
}

/** Applies the committed entries up to `commitIndex`, in order. */
export interface Apply {
  readonly type: 'apply';
  readonly commitIndex: number;
}

/** Confirms a batch of reads. They may be served once `readIndex` has been applied (§8). */
export interface ConfirmReads {
  readonly type: 'confirmReads';
  readonly batch: number;
  readonly readIndex: number;
}

/** Sends a snapshot chunk. The actor reads it at `offset`, and fills in `bytes` and `isLast`. */
export interface SendChunk {
  readonly type: 'sendChunk';
  readonly to: ServerId;
  readonly message: InstallSnapshotRequest;
}

/**
 * Writes a chunk of an incoming snapshot; offset 0 starts a new snapshot. The result arrives as the
 * event `chunkStored`, `snapshotStored` (after the last chunk) or `snapshotFailed`.
 */
export interface StoreChunk {
  readonly type: 'storeChunk';
  readonly base: LogBase;
  readonly offset: number;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** Restores the state machine from the stored snapshot at `base`. */
export interface Restore {
  readonly type: 'restore';
  readonly base: LogBase;
}

/** Lets the store discard the entries up to `index`, which a stored snapshot covers (§7). */
export interface Compact {
  readonly type: 'compact';
  readonly index: number;
}

/** Proposes a `tick` entry. It must reach the statechart as the next event, a `ClientRequest`. */
export interface ProposeTick {
  readonly type: 'proposeTick';
}

export type Effect =
  | Send
  | Persist
  | SetTimer
  | ClearTimer
  | Apply
  | ConfirmReads
  | SendChunk
  | StoreChunk
  | Restore
  | Compact
  | ProposeTick;
