/**
 * The caller's side of a membership change: sends the request to the leader, retries it if it is
 * lost, and waits until the final configuration is committed.
 */
import type { RequestPort } from '../client/sessionClient.js';
import { encodeChange, type MembersChange, type MembersReport } from '../membersFormat.js';
import type { RaftEvent } from '../observing/raftEvents.js';
import type { Observable } from '../observing/subject.js';
import { RaftError } from '../raftError.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { ForwardAnswer } from '../transport/transport.js';
import { removedReason } from './members.js';

/** The latest configuration in a log. */
type Found = Pick<MembersReport, 'members' | 'index' | 'wanted' | 'isCommitted'>;

/** A view of the log that shows a change's progress: one server's, or the most advanced one. */
export interface ChangeLog {
  members(): Found | undefined;
  /** The highest known term. */
  readonly term: number;
  /** The term of the last committed entry. */
  readonly committedTerm: number;
}

export interface PendingChangeOptions {
  readonly log: ChangeLog;
  readonly events$: Observable<RaftEvent>;
  readonly port: RequestPort;
  readonly clock: Clock;
  /** Timeout for the change to start, in ms. */
  readonly timeoutMs: number;
  /** The id of the waiting server, if any. The wait ends when that server stops. */
  readonly id?: string | undefined;
}

export interface ChangeOptions {
  /** Stops waiting. The change itself continues. */
  readonly signal?: AbortSignal | undefined;
}

/** Called once: without an error if the change has completed. */
type ChangeEnded = (error?: Error) => void;

/** Interval for polling the log and for retrying the request, in ms. */
const lookMs = 20;

/** Requests a change and resolves when it is complete. Rejects with a {@link RaftError}. */
export async function changeMembers(
  options: PendingChangeOptions,
  change: MembersChange,
  { signal }: ChangeOptions = {},
): Promise<void> {
  signal?.throwIfAborted();
  return new Promise((resolve, reject) => {
    const abort = () => {
      pending.cancel();
      reject(notWaitedFor(signal?.reason));
    };
    const pending = new PendingChange(options, change, (error) => {
      signal?.removeEventListener('abort', abort);
      if (error === undefined) resolve();
      else reject(error);
    });
    signal?.addEventListener('abort', abort, { once: true });
  });
}

class PendingChange {
  readonly #options: PendingChangeOptions;
  readonly #change: MembersChange;
  readonly #done: ChangeEnded;
  readonly #events: { unsubscribe(): void };
  readonly #untilMs: number;
  #cancelLook: Cancel = () => {};
  /** The highest known term when the latest response arrived. */
  #term = 0;
  /** Index of the change's first configuration entry, once known. */
  #index: number | undefined;
  /** Why the request's outcome is unknown, if it is. */
  #doubt: string | undefined;
  #isOver = false;

  constructor(options: PendingChangeOptions, change: MembersChange, done: ChangeEnded) {
    this.#options = options;
    this.#change = change;
    this.#done = done;
    this.#untilMs = options.clock.monotonicMs() + options.timeoutMs;
    this.#events = options.events$.subscribe({
      next: (event) => this.#heard(event),
      complete: () => this.#end(stopped('the server stopped')),
    });
    this.#ask();
  }

  /** Stops waiting. The change itself continues. */
  cancel(): void {
    this.#isOver = true;
    this.#events.unsubscribe();
    this.#cancelLook();
  }

  get #isLate(): boolean {
    return this.#options.clock.monotonicMs() >= this.#untilMs;
  }

  #ask(): void {
    [this.#index, this.#doubt] = [undefined, undefined];
    const request = { sessionId: 0, sequence: 0, firstUnacknowledged: 0 };
    this.#options.port.request(
      { kind: 'changeMembers', ...request, bytes: encodeChange(this.#change) },
      (answer) => this.#answered(answer),
    );
  }

  #answered(answer: ForwardAnswer): void {
    if (this.#isOver) return;
    if (answer.type === 'threw') return this.#end(refused(answer.message));
    if (answer.type === 'notDone') {
      if (this.#isLate) return this.#end(refused(answer.reason));
      this.#cancelLook = this.#options.clock.schedule(lookMs, () => this.#ask());
      return;
    }
    this.#term = this.#options.log.term;
    if (answer.type === 'done') this.#index = answer.index;
    else this.#doubt = answer.reason;
    this.#lookAgain();
  }

  #heard(event: RaftEvent): void {
    const { id } = this.#options;
    if (event.type === 'membersChanged') {
      const { members, membersIndex: index, membersWanted: wanted } = event.status;
      this.#look({ members, index, wanted, isCommitted: true });
    }
    if (id === undefined) return;
    if (event.type === 'failed') this.#end(event.error);
    else if (event.type === 'removed')
      this.#end(this.#change.remove?.includes(id) ? undefined : stopped(removedReason));
  }

  #lookAgain(): void {
    const { log, clock } = this.#options;
    if (this.#look(log.members())) return this.#ask();
    if (this.#isOver) return;
    if (this.#doubt !== undefined && this.#isLate) {
      const message = `${this.#doubt}; check status() to see whether the change has started`;
      return this.#end(new RaftError('RAFT_TIMEOUT', 'unknown', message));
    }
    this.#cancelLook = clock.schedule(lookMs, () => this.#lookAgain());
  }

  /**
   * Finishes the wait if the change has completed or was cancelled. Returns whether to resend the
   * request: if an entry of a later term is committed and the log still lacks the change, the
   * change was lost with its leader.
   */
  #look(now: Found | undefined): boolean {
    const isAsked = this.#index !== undefined || this.#doubt !== undefined;
    if (!isAsked || now === undefined || !now.isCommitted) return false;
    const isWanted = leadsTo(now, this.#change);
    if (now.index < (this.#index ?? (isWanted ? 0 : Number.POSITIVE_INFINITY)))
      return this.#options.log.committedTerm > this.#term;
    this.#index ??= now.index;
    this.#doubt = undefined;
    if (now.wanted.length > 0) return false;
    this.#end(isWanted ? undefined : refused('the change was cancelled'));
    return false;
  }

  #end(error?: Error): void {
    if (this.#isOver) return;
    this.cancel();
    this.#done(error);
  }
}

/** Returns a view of the log of whichever server has the highest commit index. */
export function furthestLog(servers: () => readonly ServerActor[]): ChangeLog {
  const highest = (of: (server: ServerActor) => number) => Math.max(0, ...servers().map(of));
  return {
    members() {
      const commitIndex = highest((server) => server.commitIndex);
      return servers()
        .find((server) => server.commitIndex === commitIndex)
        ?.members();
    },
    get term() {
      return highest((server) => server.term);
    },
    get committedTerm() {
      return highest((server) => server.committedTerm);
    },
  };
}

/** Whether a configuration, or its change in progress, satisfies the requested change. */
function leadsTo({ members, wanted }: Found, change: MembersChange): boolean {
  const { add = {}, remove = [], move = {} } = change;
  const voters = members.filter(({ role }) => role === 'voter').map(({ id }) => id);
  const stay = new Set(wanted.length > 0 ? wanted : voters);
  return (
    Object.keys(add).every((id) => stay.has(id)) &&
    remove.every((id) => !stay.has(id)) &&
    members.every(({ id, address }) => (move[id] ?? address) === address)
  );
}

function notWaitedFor(cause: unknown): RaftError {
  const message = 'stopped waiting for the membership change, which continues';
  return new RaftError('RAFT_ABORTED', 'unknown', message, { cause });
}

function refused(reason: string): RaftError {
  return new RaftError('RAFT_CHANGE_REFUSED', 'notDone', reason);
}

function stopped(reason: string): RaftError {
  return new RaftError('RAFT_STOPPED', 'unknown', reason);
}
