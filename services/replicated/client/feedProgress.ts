/**
 * Reports to one group how far a reader of a feed has come, so that the group keeps the removals
 * after that point (`leader/feedRetention.ts`).
 *
 * A report is a log entry, so there is at most one a second. Only the reader's own progress causes
 * one: an idle reader writes nothing, and a stuck reader loses its lease.
 */
import type { RaftError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import { backoffMs, defaultTimeoutMs, sleep } from '../../../actors/time/retry.js';
import { toStored } from '../model/state/commandCodec.js';
import type { FeedProgressCommand } from '../model/systemCommand.js';
import type { ActorConnection } from './followChanges.js';
import { sendRequest } from './sendRequest.js';

/** A group below feature level 10 rejects reports. After its upgrade, it waits a minute for one. */
const pauseAfterRejectionMs = 20_000;

export class FeedProgress {
  /** Resolves when the first report has ended, in any way. The first read waits for it. */
  readonly registered: Promise<void>;
  readonly #machine: string;
  readonly #clock: Clock;
  readonly #stopping = new AbortController();
  #onAttemptEnded = (): void => {};
  #reader: number | undefined;
  #pending: { readonly connection: ActorConnection; readonly cursor: string } | undefined;
  #isSending = false;

  constructor(machine: string, clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
    this.registered = new Promise((resolve) => (this.#onAttemptEnded = resolve));
  }

  /** Sends the cursor soon, unless a later one replaces it. */
  report(connection: ActorConnection, cursor: string): void {
    this.#pending = { connection, cursor };
    if (!this.#isSending) void this.#sendPending();
  }

  /** The lease outlasts the reader, so a program that restarts at once loses nothing. */
  stop(): void {
    this.#stopping.abort('the feed has ended');
  }

  async #sendPending(): Promise<void> {
    const { signal } = this.#stopping;
    this.#isSending = true;
    while (this.#pending !== undefined && !signal.aborted) {
      const report = this.#pending;
      this.#pending = undefined;
      let pauseMs = backoffMs('background');
      try {
        await this.#send(report.connection, report.cursor, signal);
      } catch (error) {
        const { outcome = 'done', code } = Object(error) as Partial<RaftError>;
        if (outcome === 'done') pauseMs = pauseAfterRejectionMs;
        else if (code !== 'RAFT_STOPPED') this.#pending ??= report;
      }
      this.#onAttemptEnded();
      await sleep(this.#clock, pauseMs, signal);
    }
    this.#isSending = false;
  }

  async #send(connection: ActorConnection, cursor: string, signal: AbortSignal): Promise<void> {
    const [of, reader] = [this.#machine, this.#reader];
    const command = toStored<FeedProgressCommand>({ kind: 'feedProgress', of, reader, cursor });
    const options = { signal, timeoutMs: defaultTimeoutMs };
    const { index } = await sendRequest<{ index: number }>(connection, 'execute', command, options);
    this.#reader ??= index;
  }
}
