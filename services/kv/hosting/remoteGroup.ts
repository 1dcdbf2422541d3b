/**
 * A client for a group that other processes host. It sends requests to one of the group's servers,
 * as any Raft client would.
 *
 * Commands must take effect in submission order. If a request is rejected (for example during an
 * election), it is therefore retried only after all requests in flight have completed. The retry is
 * sent ahead of later requests.
 *
 * On a timeout the connection is closed. This ensures that no request arrives after being reported
 * as not done.
 */
import type { RequestPort } from '../../../actors/client/sessionClient.js';
import { decodeReport, type MembersReport } from '../../../actors/membersFormat.js';
import { SequenceMap } from '../../../actors/pending/sequenceMap.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { ForwardAnswer, ForwardRequest } from '../../../actors/transport/transport.js';
import type { CommandPort, OnOutcome, PortOutcome } from '../redis/commandPort.js';
import { requestKindOf } from '../store/commands/commandTraits.js';
import { toPortOutcome } from './commandOutcome.js';

/** A connection to the servers of a group. */
export type GroupConnection = RequestPort & { close(done?: () => void): void };

export interface RemoteGroupOptions {
  /** Connects to the group. Returns undefined while its addresses are unknown. */
  readonly connect: () => GroupConnection | undefined;
  /** Returns why no request may be sent now, if there is a reason. Unsent requests then fail. */
  readonly obstacle?: () => string | undefined;
  /** Whether the current connection must be replaced before the next request. */
  readonly isOutdated?: () => boolean;
  readonly clock: Clock;
  /** Request timeout in ms. The default is 6,000, just above a server's own timeout of 5,000. */
  readonly timeoutMs?: number;
}

interface RemoteRequest {
  readonly sequence: number;
  readonly message: ForwardRequest;
  readonly deadlineMs: number;
  readonly done: (response: ForwardAnswer) => void;
}

/** Delay before rejected requests are retried, in ms. */
const retryDelayMs = 20;

/** The first byte of a members report, which is a JSON object. */
const openingBrace = 0x7b;

export class RemoteGroup implements Pick<CommandPort, 'execute' | 'query'>, RequestPort {
  readonly #options: RemoteGroupOptions;
  readonly #timeoutMs: number;
  #connection: GroupConnection | undefined;
  #lastSequence = 0;
  #queuedRequests: RemoteRequest[] = [];
  readonly #inFlight = new SequenceMap<RemoteRequest>();
  #rejectedRequests: RemoteRequest[] = [];
  #cancelRetry: Cancel | undefined;
  #cancelExpiry: Cancel | undefined;
  #isClosed = false;

  constructor(options: RemoteGroupOptions) {
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? 6_000;
  }

  execute(bytes: Uint8Array, done: (outcome: PortOutcome) => void): void {
    this.#enqueue(requestKindOf(bytes), bytes, done);
  }

  query(
    bytes: Uint8Array,
    done: (outcome: PortOutcome) => void,
    whenRoom: (run: () => void) => void = (run) => run(),
  ): void {
    whenRoom(() => this.#enqueue('query', bytes, done));
  }

  /** Use a separate `RemoteGroup` for watches, because a pending watch delays all retries. */
  watch(bytes: Uint8Array, done: (outcome: PortOutcome) => void): void {
    this.#enqueue('watch', bytes, done);
  }

  /** Fetches the group's members. `done` receives undefined if no server responds. */
  members(done: (report: MembersReport | undefined) => void): void {
    this.#enqueue('members', new Uint8Array(0), (outcome) => {
      const isReport = outcome.type === 'done' && outcome.value[0] === openingBrace;
      done(isReport ? decodeReport(outcome.value) : undefined);
    });
  }

  /** Fails all pending requests and releases the connection and timers. Idempotent. */
  close(done: () => void = () => {}): void {
    this.#isClosed = true;
    this.#cancelRetry?.();
    this.#cancelExpiry?.();
    const connection = this.#connection;
    this.#connection = undefined;
    if (connection === undefined) done();
    else connection.close(done);
    this.#failUnsent('this server is stopping');
  }

  #enqueue(kind: ForwardRequest['kind'], bytes: Uint8Array, done: OnOutcome): void {
    const message = { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
    this.request(message, (response) => done(toPortOutcome(response)));
  }

  request(message: ForwardRequest, done: RemoteRequest['done']): void {
    const deadlineMs = this.#options.clock.monotonicMs() + this.#timeoutMs;
    this.#queuedRequests.push({ sequence: ++this.#lastSequence, message, done, deadlineMs });
    this.#cancelExpiry ??= this.#options.clock.schedule(this.#timeoutMs, () =>
      this.#expireRequests(),
    );
    this.#sendQueued();
  }

  /** Sends the queued requests, unless an earlier one is waiting to be retried. */
  #sendQueued(): void {
    if (this.#isClosed) return this.#failUnsent('this server is stopping');
    if (this.#rejectedRequests.length > 0 || this.#cancelRetry !== undefined) return;
    if (this.#queuedRequests.length === 0) return;
    const obstacle = this.#options.obstacle?.();
    if (obstacle !== undefined) return this.#failUnsent(obstacle);
    if (this.#connection !== undefined && this.#options.isOutdated?.() === true) {
      this.#disconnect();
      // The requests in flight must fail first, so that their retries keep their order.
      if (this.#inFlight.size > 0) return this.#retrySoon();
    }
    this.#connection ??= this.#options.connect();
    const connection = this.#connection;
    if (connection === undefined) return this.#failUnsent('its addresses are not known here');
    for (const request of this.#queuedRequests.splice(0)) {
      const { sequence, message } = request;
      this.#inFlight.set(sequence, request);
      connection.request(message, (response) => this.#onResponse(request, response));
    }
  }

  #onResponse(request: RemoteRequest, response: ForwardAnswer): void {
    if (this.#inFlight.take(request.sequence) === undefined) return;
    const { deadlineMs, done } = request;
    const { kind } = request.message;
    const isSafeToRetry =
      response.type === 'notDone' || (response.type === 'unknown' && kind === 'query');
    const isExpired = deadlineMs <= this.#options.clock.monotonicMs();
    if (isSafeToRetry && !isExpired && !this.#isClosed) this.#rejectedRequests.push(request);
    else done(response);
    if (this.#rejectedRequests.length === 0 || this.#inFlight.size > 0 || this.#isClosed) return;
    this.#queuedRequests = [...this.#rejectedRequests.splice(0), ...this.#queuedRequests];
    this.#queuedRequests.sort((a, b) => a.sequence - b.sequence);
    this.#retrySoon();
  }

  #retrySoon(): void {
    this.#cancelRetry ??= this.#options.clock.schedule(retryDelayMs, () => {
      this.#cancelRetry = undefined;
      this.#sendQueued();
    });
  }

  #disconnect(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.close();
  }

  /** Fails expired requests, and schedules itself for the next deadline. */
  #expireRequests(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isExpired = ({ deadlineMs }: RemoteRequest) => deadlineMs <= nowMs;
    // Closing the connection fails its pending requests. Those not yet sent are never sent.
    if (this.#inFlight.all().some(isExpired)) this.#disconnect();
    const expired = [...this.#rejectedRequests, ...this.#queuedRequests].filter(isExpired);
    this.#rejectedRequests = this.#rejectedRequests.filter((request) => !isExpired(request));
    this.#queuedRequests = this.#queuedRequests.filter((request) => !isExpired(request));
    const pending = [...this.#inFlight.all(), ...this.#rejectedRequests, ...this.#queuedRequests];
    const nextDeadlineMs = pending.reduce(
      (ms, { deadlineMs }) => Math.min(ms, deadlineMs),
      Infinity,
    );
    const { clock } = this.#options;
    this.#cancelExpiry =
      pending.length === 0
        ? undefined
        : clock.schedule(Math.max(retryDelayMs, nextDeadlineMs - nowMs), () =>
            this.#expireRequests(),
          );
    for (const { done } of expired)
      done({ type: 'notDone', reason: 'no leader was found in time' });
    this.#sendQueued();
  }

  #failUnsent(reason: string): void {
    for (const { done } of [
      ...this.#rejectedRequests.splice(0),
      ...this.#queuedRequests.splice(0),
    ]) {
      done({ type: 'notDone', reason });
    }
  }
}
