/**
 * Lets a state machine read the entries that it has not applied yet, and postpone an entry.
 *
 * A state machine needs this if it cannot tell alone what an entry does, for example because a time
 * limit ended its work. The leader then writes a decision into a later entry, and every server
 * waits for that decision before it applies the earlier one.
 */
import type { Clock } from '../time/clock.js';

/** The position and the timestamp of a log entry. */
export interface UpcomingEntry {
  readonly index: number;
  readonly term: number;
  readonly stampMs: number;
}

export interface LogAhead<C> {
  readonly clock: Clock;
  /** Returns the index of the entry that is being applied. */
  currentIndex(): number;
  commitIndex(): number;
  /** Returns an entry, which may be uncommitted. Returns undefined beyond the end of the log. */
  entryAt(index: number): UpcomingEntry | undefined;
  /**
   * Returns the command of an entry, if it has one that can be decoded. `apply` later gets the same
   * object.
   */
  commandAt(index: number): C | undefined;
  /** Like `commandAt`, but skips, without decoding it, a command that cannot be a decision. */
  decisionAt(index: number): C | undefined;
  /**
   * Returns this server's part in a decision. A leader is `deciding` once it has committed an entry
   * of its term: its log then holds every earlier decision that will ever be committed.
   */
  role(): 'deciding' | 'leading' | 'following' | 'leaderless';
  /**
   * Appends a decision, even if the server is overloaded or paused, since only the decision lets it
   * catch up. Does nothing unless the server leads and accepts entries.
   */
  decide(command: C): void;
  /** Applies the postponed entry again. */
  resume(): void;
  /** Restarts the election timer. Call it after a long pause that all servers have made together. */
  excusePause(): void;
}

/** The largest encoded decision, in bytes. */
export const decisionBytesMax = 512;

/**
 * Thrown by `apply` or `tick`, before any change of the state, to postpone the entry. The server
 * tries the entry again when the commit index rises, or when `LogAhead.resume` is called.
 */
export class EntryPostponed extends Error {}
