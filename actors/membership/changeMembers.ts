/**
 * The caller's side of a membership change: sends the request to the leader, retries it if it is
 * lost, and waits until the final configuration is committed.
 */

import { maxOf } from '../../machines/basics/arrays.js';
import { type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { RequestPort } from '../client/sessionClient.js';
import { encodeChange, type MembersChange, type MembersReport } from '../membersFormat.js';
import type { RaftEvent } from '../observing/raftEvents.js';
import type { Observable } from '../observing/rxjsImports.js';
import { RaftError } from '../raftError.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';
import { scheduleRetry } from '../time/retry.js';
import type { ForwardAnswer } from '../transport/transport.js';
import { removedReason } from './members.js';

/** The members according to the latest configuration in a server's log. */
type MembershipView = Pick<MembersReport, 'members' | 'index' | 'wanted' | 'isCommitted'>;

/**
 * A view of the log that is polled to follow a membership change. It is either one particular
 * server's log, or the log of whichever server has the highest commit index.
 */
export interface MembershipLogView {
  members(): MembershipView | undefined;
  /** The highest known term. */
  readonly term: number;
  /** The term of the last committed entry. */
  readonly committedTerm: number;
}

export interface PendingChangeOptions {
  readonly log: MembershipLogView;
  readonly events$: Observable<RaftEvent>;
  readonly port: RequestPort;
  readonly clock: Clock;
  /** How long to wait for the change to start, in ms. */
  readonly timeoutMs: number;
  /** The id of the server that waits for the change, if any. The wait ends when it stops. */
  readonly id?: string | undefined;
}

export interface ChangeOptions {
  /** Aborts the wait. The membership change itself continues. */
  readonly signal?: AbortSignal | undefined;
}

/** Called once: without an argument if the change has completed, otherwise with the error. */
export const knownChangeOptions: KnownOptions<ChangeOptions> = { signal: true };

type ChangeCallback = (error?: Error) => void;

/** Requests a change and resolves when it is complete. Rejects with a {@link RaftError}. */
export async function requestMembersChange(
  options: PendingChangeOptions,
  change: MembersChange,
  { signal }: ChangeOptions = {},
): Promise<void> {
  signal?.throwIfAborted();
  return new Promise((resolve, reject) => {
    const abort = () => {
      pendingChange.cancel();
      const message = 'stopped waiting for the membership change, which continues';
      reject(new RaftError('RAFT_ABORTED', 'unknown', message, { cause: signal?.reason }));
    };
    const pendingChange = new PendingChange(options, change, (error) => {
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
  readonly #done: ChangeCallback;
  /** Undefined while subscribing, which is when the events of a stopped cluster complete. */
  readonly #subscription: { unsubscribe(): void } | undefined;
  readonly #deadlineMs: number;
  #cancelPoll: Cancel = () => {};
  /** The highest known term at the time when the leader's latest response arrived. */
  #termAtResponse = 0;
  /** Index of the change's first configuration entry, once known. */
  #firstEntryIndex: number | undefined;
  /** Why it is unknown whether the leader accepted the request; undefined if it is known. */
  #unknownReason: string | undefined;
  #isFinished = false;

  constructor(options: PendingChangeOptions, change: MembersChange, done: ChangeCallback) {
    this.#options = options;
    this.#change = change;
    this.#done = done;
    this.#deadlineMs = options.clock.monotonicMs() + options.timeoutMs;
    this.#subscription = options.events$.subscribe({
      next: (event) => this.#onEvent(event),
      complete: () => {
        const outcome = this.#subscription === undefined ? 'notDone' : 'unknown';
        this.#finish(new RaftError('RAFT_STOPPED', outcome, 'the server stopped'));
      },
    });
    if (!this.#isFinished) this.#sendRequest();
  }

  /** Stops waiting. The change itself continues. */
  cancel(): void {
    this.#isFinished = true;
    this.#subscription?.unsubscribe();
    this.#cancelPoll();
  }

  get #isPastDeadline(): boolean {
    return this.#options.clock.monotonicMs() >= this.#deadlineMs;
  }

  #sendRequest(): void {
    [this.#firstEntryIndex, this.#unknownReason] = [undefined, undefined];
    const noSession = { sessionId: 0, sequence: 0, firstUnacknowledged: 0 };
    this.#options.port.request(
      { kind: 'changeMembers', ...noSession, bytes: encodeChange(this.#change) },
      (response) => this.#onResponse(response),
    );
  }

  #onResponse(response: ForwardAnswer): void {
    if (this.#isFinished) return;
    if (response.type === 'threw') return this.#finish(refusedError(response.message));
    if (response.type === 'notDone') {
      if (this.#isPastDeadline) return this.#finish(refusedError(response.reason));
      this.#cancelPoll = scheduleRetry(this.#options.clock, 'request', () => this.#sendRequest());
      return;
    }
    this.#termAtResponse = this.#options.log.term;
    if (response.type === 'done') this.#firstEntryIndex = response.index;
    else this.#unknownReason = response.reason;
    this.#poll();
  }

  #onEvent(event: RaftEvent): void {
    const { id } = this.#options;
    if (event.type === 'membersChanged') {
      const { members, membersIndex: index, membersWanted: wanted } = event.status;
      this.#checkProgress({ members, index, wanted, isCommitted: true });
    }
    if (id === undefined) return;
    if (event.type === 'failed') this.#finish(event.error);
    else if (event.type === 'removed')
      this.#finish(this.#change.remove?.includes(id) ? undefined : stoppedError(removedReason));
  }

  #poll(): void {
    const { log, clock } = this.#options;
    if (this.#checkProgress(log.members())) return this.#sendRequest();
    if (this.#isFinished) return;
    if (this.#unknownReason !== undefined && this.#isPastDeadline) {
      const message = `${this.#unknownReason}; status() shows whether the change has started`;
      return this.#finish(new RaftError('RAFT_TIMEOUT', 'unknown', message));
    }
    this.#cancelPoll = scheduleRetry(clock, 'request', () => this.#poll());
  }

  /**
   * Ends the wait if the change has completed or was cancelled. Returns true if the request was
   * lost in a leader change and must be resent. That is the case if an entry of a later term is
   * committed while the log still lacks the change.
   */
  #checkProgress(view: MembershipView | undefined): boolean {
    const hasResponse = this.#firstEntryIndex !== undefined || this.#unknownReason !== undefined;
    if (!hasResponse || view === undefined || !view.isCommitted) return false;
    const isSatisfied = satisfiesChange(view, this.#change);
    if (view.index < (this.#firstEntryIndex ?? (isSatisfied ? 0 : Number.POSITIVE_INFINITY)))
      return this.#options.log.committedTerm > this.#termAtResponse;
    this.#firstEntryIndex ??= view.index;
    this.#unknownReason = undefined;
    if (view.wanted.length > 0) return false;
    this.#finish(isSatisfied ? undefined : refusedError('the change was cancelled'));
    return false;
  }

  #finish(error?: Error): void {
    if (this.#isFinished) return;
    this.cancel();
    this.#done(error);
  }
}

export function mostAdvancedLog(servers: () => readonly ServerActor[]): MembershipLogView {
  const maxOverServers = (valueOf: (server: ServerActor) => number) =>
    maxOf([0, ...servers().map(valueOf)]);
  return {
    members() {
      const commitIndex = maxOverServers((server) => server.commitIndex);
      return servers()
        .find((server) => server.commitIndex === commitIndex)
        ?.members();
    },
    get term() {
      return maxOverServers((server) => server.term);
    },
    get committedTerm() {
      return maxOverServers((server) => server.committedTerm);
    },
  };
}

/** Whether the members reflect `change` now, or will once the change in progress completes. */
function satisfiesChange({ members, wanted }: MembershipView, change: MembersChange): boolean {
  const { add = {}, remove = [], move = {} } = change;
  const voters = members.filter(({ role }) => role === 'voter').map(({ id }) => id);
  const targetIds = new Set(wanted.length > 0 ? wanted : voters);
  return (
    Object.keys(add).every((id) => targetIds.has(id)) &&
    remove.every((id) => !targetIds.has(id)) &&
    members.every(({ id, address }) => (move[id] ?? address) === address)
  );
}

function refusedError(reason: string): RaftError {
  return new RaftError('RAFT_CHANGE_REFUSED', 'notDone', reason);
}

function stoppedError(reason: string): RaftError {
  return new RaftError('RAFT_STOPPED', 'unknown', reason);
}
