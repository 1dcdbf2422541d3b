/**
 * Reports to one group how far a reader of a feed has come, so that the group keeps the removals
 * after that point (`leader/feedRetention.ts`).
 *
 * A report is a log entry, so there is at most one a second. Only the reader's own progress renews
 * its lease, so a stuck reader loses it. While the lease lasts, a reader that has unprocessed
 * changes repeats its report as a heartbeat, which also reaches a new leader. An idle reader writes
 * nothing.
 */
import type { RaftError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import { backoffMs, defaultTimeoutMs, sleep } from '../../../actors/time/retry.js';
import { limits } from '../model/limits.js';
import { toStored } from '../model/state/commandCodec.js';
import type { FeedProgressCommand } from '../model/systemCommand.js';
import type { ActorConnection } from './followChanges.js';
import { sendRequest } from './sendRequest.js';

/** A group below feature level 10 rejects reports. After its upgrade, it waits a minute for one. */
const pauseAfterRejectionMs = 20_000;

interface Report {
  readonly connection: ActorConnection;
  readonly cursor: string;
  readonly isHeartbeat?: true;
}

export class FeedProgress {
  /** Resolves when the first report has ended, in any way. The first read waits for it. */
  readonly registered: Promise<void>;
  readonly #machine: string;
  readonly #clock: Clock;
  readonly #stopping = new AbortController();
  #onAttemptEnded = (): void => {};
  #reader: number | undefined;
  #pending: Report | undefined;
  #latest: Report | undefined;
  /** The monotonic time of the latest report, or of the end of the latest idle period. */
  #activeMs = 0;
  #isIdle = false;
  #isSending = false;

  constructor(machine: string, clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
    this.registered = new Promise((resolve) => (this.#onAttemptEnded = resolve));
  }

  /** Sends the cursor soon, unless a later one replaces it. */
  report(connection: ActorConnection, cursor: string): void {
    this.#pending = this.#latest = { connection, cursor };
    this.#activeMs = this.#clock.monotonicMs();
    if (!this.#isSending) void this.#sendPending();
  }

  /** Sends no heartbeats until `change` resolves. */
  async idleUntil(change: Promise<void>): Promise<void> {
    this.#isIdle = true;
    await change;
    [this.#isIdle, this.#activeMs] = [false, this.#clock.monotonicMs()];
    // A quick reader has a report by the end of the pause, and needs no heartbeat.
    if (!this.#isSending) void this.#sendPending(backoffMs('background'));
  }

  /** The lease outlasts the reader, so a program that restarts at once loses nothing. */
  stop(): void {
    this.#stopping.abort('the feed has ended');
  }

  /** The heartbeats end before the lease, because a later one would begin a new lease. */
  get #heartbeat(): Report | undefined {
    const endMs = this.#activeMs + limits.feedLeaseMs - limits.feedSilenceMsMax;
    if (this.#isIdle || this.#clock.monotonicMs() >= endMs) return undefined;
    return this.#latest && { ...this.#latest, isHeartbeat: true };
  }

  async #sendPending(delayMs = 0): Promise<void> {
    const { signal } = this.#stopping;
    this.#isSending = true;
    if (delayMs > 0) await sleep(this.#clock, delayMs, signal);
    while (!signal.aborted) {
      const report = this.#pending ?? this.#heartbeat;
      if (report === undefined) break;
      this.#pending = undefined;
      let pauseMs = backoffMs('background');
      try {
        await this.#send(report, signal);
      } catch (error) {
        const { outcome = 'done', code } = Object(error) as Partial<RaftError>;
        if (outcome === 'done') pauseMs = pauseAfterRejectionMs;
        if (outcome === 'done' || code === 'RAFT_STOPPED') this.#latest = this.#pending;
        else if (!report.isHeartbeat) this.#pending ??= report;
      }
      this.#onAttemptEnded();
      await sleep(this.#clock, pauseMs, signal);
    }
    this.#isSending = false;
  }

  async #send({ connection, ...report }: Report, signal: AbortSignal): Promise<void> {
    const [of, reader] = [this.#machine, this.#reader];
    const command = toStored<FeedProgressCommand>({ kind: 'feedProgress', of, reader, ...report });
    const options = { signal, timeoutMs: defaultTimeoutMs };
    const { index } = await sendRequest<{ index: number }>(connection, 'execute', command, options);
    this.#reader ??= index;
  }
}
