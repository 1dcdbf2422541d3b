/**
 * Lets a state machine read the entries that it has not applied yet, and postpone an entry.
 *
 * A state machine needs this if it cannot tell alone what an entry does, for example because a time
 * limit ended its work. The leader then writes a decision into a later entry, and every server
 * waits for that decision before it applies the earlier one.
 */
import { type ProposedEntry, proposal, type ServerId } from '../../machines/state/entry.js';
import type { Clock } from '../time/clock.js';
import type { VersionsByServer } from '../versionStatus.js';

/** The position and the timestamp of a log entry. */
export interface UpcomingEntry {
  readonly index: number;
  readonly term: number;
  readonly stampMs: number;
}

/** The calls that applying an entry makes: `apply` for a command, and `tick` for undefined. */
export interface UpcomingCalls<C> {
  readonly commands: readonly (C | undefined)[];
  /** Whether the calls end early once the state machine reports that it is over its budget. */
  readonly isDivisible?: boolean;
  /** Whether a wrapper will reject the command, so that it makes none of these calls. */
  readonly isRejected?: boolean;
  /** Whether the entry may change the state in other ways, so that later guesses are poor. */
  readonly isBarrier?: boolean;
}

export interface LogAhead<C> {
  readonly clock: Clock;
  commitIndex(): number;
  /** The server's current term. */
  term(): number;
  /** Whether the group has other members. */
  hasPeers(): boolean;
  /**
   * The level at which a state machine that has applied nothing may start: the lowest of this
   * server and of the members that have connected to it. If the log has commands to apply, as
   * after a restart, the group is not new, and the other members count too.
   */
  lowestKnownLevel(): number;
  /** Asks all members for their versions. Calls `done` once, asynchronously. */
  pollVersions(done: (versions: VersionsByServer) => void): void;
  /** Calls `run` at once, or if a test cluster is skipping idle time, when that time ends. */
  whenAwake?(run: () => void): void;
  /** Asks this leader to transfer its leadership. Returns false if a transfer is under way. */
  handOver(to: ServerId): boolean;
  /** Returns an entry, which may be uncommitted. Returns undefined beyond the end of the log. */
  entryAt(index: number): UpcomingEntry | undefined;
  /**
   * Predicts the calls for an entry. `apply` later gets the same command objects. The next entry
   * makes exactly these calls, or only the first few of them. For later entries it is a guess.
   */
  callsAt(index: number): UpcomingCalls<C>;
  /** Returns an entry's command if `decide` has appended it. */
  decisionAt(index: number): C | undefined;
  /**
   * Returns this server's part in a decision. A leader is `deciding` once it has committed an entry
   * of its term: its log then holds every earlier decision that will ever be committed.
   */
  role(): 'deciding' | 'leading' | 'following' | 'leaderless';
  /**
   * Appends a decision, even if the server is overloaded or paused, since only the decision lets it
   * catch up. Does nothing unless the server leads, is not handing over, and has appended its
   * previous decision. With `isDecoded`, the command equals its decoded form and never changes, so
   * this server need not decode it.
   */
  decide(command: C, isDecoded?: boolean): void;
  /**
   * Registers a listener for a leader that has applied every committed entry and has further ones.
   * It gets the next index. During the call, the log includes the entries that are about to be
   * appended, and a decision is appended together with them.
   */
  beforeAppend(listener: (nextIndex: number) => void): void;
  /**
   * Calls `work` with the next index in a later tick, while no entry is applied and no event is
   * handled. The calls of one tick count as one. A restore of a snapshot cancels the call.
   */
  runAhead(work: (nextIndex: number) => void): void;
  /** Call it before running a later entry's code, so that a crash is blamed on that entry. */
  onRunAhead(index: number): void;
  /**
   * Whether the leader should log a refusal for the rest of an entry's command, because its caller
   * would time out after further work of `nextMs`. Once true, it stays true while the caller waits.
   */
  refusesAsLate?(index: number, nextMs: number): boolean;
  /** Whether this server has heard from no other leader for an election timeout. */
  hasLostLeader?(): boolean;
  /** Tries the postponed entry again. */
  resume(): void;
  /** Restarts the protocol's timers, because a slow entry explains why the servers were silent. */
  excusePause(): void;
}

/**
 * Called before the entry at `index` is applied. Returning false postpones the entry until the
 * commit index rises or `LogAhead.resume` is called.
 */
export type EntryGate = (index: number) => boolean;

/** Returns the entry for a decision. It is marked by a field that only sessions use otherwise. */
export function decisionEntry(command: Uint8Array): ProposedEntry {
  return { ...proposal('command', command), firstUnacknowledged: 1 };
}

export function isDecision({ kind, sessionId, firstUnacknowledged }: ProposedEntry): boolean {
  return firstUnacknowledged === 1 && sessionId === 0 && kind === 'command';
}

/** How far ahead a command that was decoded in the search for decisions is kept, in entries. */
const cachedEntriesMax = 1_024;

/** Decodes each command once, although it is read ahead of its entry and then applied. */
export class DecodedCommands<C> {
  readonly #decode: (bytes: Uint8Array) => C;
  readonly #commands = new WeakMap<Uint8Array, C>();
  #nextIndex = 0;

  constructor(decode: (bytes: Uint8Array) => C) {
    this.#decode = decode;
  }

  /** Returns the command to apply, and forgets it. */
  take(bytes: Uint8Array, index: number): C {
    this.#nextIndex = index + 1;
    const command = this.#commands.get(bytes);
    if (command === undefined) return this.#decode(bytes);
    this.#commands.delete(bytes);
    return command;
  }

  /** Returns a view of `log` whose commands are decoded. */
  viewOf(log: LogAhead<Uint8Array>, encode: (command: C) => Uint8Array): LogAhead<C> {
    return {
      ...log,
      callsAt: (index) => {
        const [bytes] = log.callsAt(index).commands;
        if (bytes === undefined) return { commands: [undefined] };
        const command = this.#peek(bytes, true);
        return { commands: command === undefined ? [] : [command] };
      },
      decisionAt: (index) => {
        const bytes = log.decisionAt(index);
        return bytes && this.#peek(bytes, index < this.#nextIndex + cachedEntriesMax);
      },
      decide: (command, isDecoded) => {
        const bytes = encode(command);
        if (isDecoded === true) this.#commands.set(bytes, command);
        log.decide(bytes);
      },
    };
  }

  #peek(bytes: Uint8Array, isKept: boolean): C | undefined {
    let command = this.#commands.get(bytes);
    if (command !== undefined) return command;
    try {
      command = this.#decode(bytes);
    } catch {
      // Applying the entry throws this error again, and calls nothing.
      return undefined;
    }
    if (isKept) this.#commands.set(bytes, command);
    return command;
  }
}
