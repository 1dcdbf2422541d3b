/** The byte-level, callback-based client: runs the client statechart with a clock and a port. */

import type { clientMachine } from '../../machines/client/client.js';
import type {
  Call,
  CallOutcome,
  ClientEffect,
  ClientEvent,
  ClientSettings,
} from '../../machines/client/clientContext.js';
import { type ClientStepper, createClientStepper } from '../../machines/client/clientStepper.js';
import { isOverloadRefusal, overloadRefusal } from '../../machines/state/outcome.js';
import { sendMarginMs } from '../overload/sendMargin.js';
import { SequenceMap } from '../pending/sequenceMap.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';

/**
 * Delivers requests to the current leader, in call order. The port calls `done` at most once per
 * request, synchronously or later, and never throws. It may report `notDone` or `expired` only if
 * that attempt can never take effect. After any other failure it reports `unknown`, or never calls
 * `done`.
 */
export interface RequestPort {
  request(request: ForwardRequest, done: (response: ForwardAnswer) => void): void;
  /** @internal Called before a request is sent again, so that the port can avoid a dead server. */
  beforeRetry?(): void;
}

export interface SessionClientOptions {
  readonly port: RequestPort;
  readonly clock: Clock;
  readonly settings?: Partial<ClientSettings> | undefined;
  /** Replaces the client statechart with an instrumented or mutated one, for tests. */
  readonly machine?: typeof clientMachine | undefined;
}

/** Receives a request's outcome. Called once; must not throw. */
export type OutcomeCallback = (outcome: CallOutcome) => void;

/** The longest timeout that a request names, in ms. A port may not carry an infinite one. */
const announcedMsMax = 2 ** 31 - 1;

/** How a router's batch waits for its turn. */
export interface WaitOptions {
  /** The time in which the leader must finish or refuse the batch, in ms. Default: its timeout. */
  readonly admissionTimeoutMs?: number | undefined;
  /** Whether the timeout restarts while other commands get their results. */
  readonly restartsTimeout?: boolean | undefined;
}

interface PendingCall {
  readonly done: OutcomeCallback;
  readonly startMs: number;
  readonly timeoutMs: number;
  readonly isCommand: boolean;
  readonly options: WaitOptions;
}

export class SessionClient {
  readonly #port: RequestPort;
  readonly #clock: Clock;
  readonly #stepper: ClientStepper;
  readonly #calls = new SequenceMap<PendingCall>();
  readonly #events: ClientEvent[] = [];
  #isStepping = false;
  #lastRequestId = 0;
  /** When a command last got a result. */
  #resultMs = Number.NEGATIVE_INFINITY;
  #refusalMs = Number.NEGATIVE_INFINITY;
  #nextWakeMs = Number.POSITIVE_INFINITY;
  #cancelWake: Cancel | undefined;
  #stopCallbacks: (() => void)[] | undefined;
  #isStopped = false;

  constructor({ port, clock, settings, machine }: SessionClientOptions) {
    this.#port = port;
    this.#clock = clock;
    this.#stepper = createClientStepper(settings, machine);
  }

  /**
   * Submits a command (applied exactly once, sent in call order) or a linearizable query. Calls
   * `done` once, within about `timeoutMs`. Returns the request's id, for `abort`.
   */
  submit(
    kind: 'command' | 'query',
    bytes: Uint8Array,
    timeoutMs: number,
    done: OutcomeCallback,
    options: WaitOptions = {},
  ): number {
    const requestId = ++this.#lastRequestId;
    const [atMs, isCommand, { restartsTimeout }] = [this.#nowMs(), kind === 'command', options];
    this.#calls.set(requestId, { done, startMs: atMs, timeoutMs, isCommand, options });
    this.#dispatch({
      type: 'ask',
      number: requestId,
      kind,
      bytes,
      timeoutMs,
      restartsTimeout,
      atMs,
    });
    return requestId;
  }

  /** Cancels a request. Its outcome is `notDone` if it can never take effect, else `unknown`. */
  abort(requestId: number): void {
    this.#dispatch({ type: 'abort', number: requestId, atMs: this.#nowMs() });
  }

  /** Fails pending requests and closes the session, waiting at most `patienceMs`. Idempotent. */
  stop(done: () => void): void {
    if (this.#isStopped) return done();
    this.#stopCallbacks?.push(done);
    if (this.#stopCallbacks !== undefined) return;
    this.#stopCallbacks = [done];
    this.#dispatch({ type: 'stop', atMs: this.#nowMs() });
  }

  #nowMs(): number {
    return this.#clock.monotonicMs();
  }

  /** Passes an event to the statechart. It is queued first, since callbacks may re-enter here. */
  #dispatch(event: ClientEvent): void {
    this.#events.push(event);
    if (this.#isStepping) return;
    this.#isStepping = true;
    try {
      for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift())
        for (const effect of this.#stepper.step(next)) this.#performEffect(effect, next.atMs);
    } finally {
      this.#isStepping = false;
    }
  }

  #performEffect(effect: ClientEffect, nowMs: number): void {
    switch (effect.type) {
      case 'send': {
        const { number: requestId, attempt, call } = effect;
        const respond = (response: ForwardAnswer): void =>
          this.#dispatch({
            type: 'answered',
            number: requestId,
            attempt,
            answer: response,
            atMs: this.#nowMs(),
          });
        if (attempt > 1) this.#port.beforeRetry?.();
        if (call.kind !== 'command') return this.#port.request(call, respond);
        const pending = this.#calls.get(requestId)!;
        const { startMs, timeoutMs } = pending;
        const isLate =
          startMs + timeoutMs - nowMs < sendMarginMs(timeoutMs, this.#refusalMs >= startMs);
        // A wait in which no command has got a result is an outage, and no overload.
        if (isLate && attempt === 1 && this.#resultMs > startMs) return respond(overloadRefusal);
        return this.#port.request(this.#withTimeout(call, pending, nowMs), respond);
      }
      case 'settle': {
        const [pending, { type }] = [this.#calls.take(effect.number), effect.outcome];
        if (pending?.isCommand && (type === 'done' || type === 'threw')) this.#resultMs = nowMs;
        if (isOverloadRefusal(effect.outcome)) this.#refusalMs = nowMs;
        return pending?.done(effect.outcome);
      }
      case 'wakeBy':
        return this.#scheduleWake(effect.atMs);
      default:
        return this.#finishStop();
    }
  }

  /** Adds the time that is left. It is a duration, so the leader's clock need not agree. */
  #withTimeout(call: Call, pending: PendingCall, nowMs: number): ForwardRequest {
    const { kind, sessionId, sequence, firstUnacknowledged, bytes } = call;
    const { startMs, timeoutMs: totalMs, options } = pending;
    // A router resends such a batch after a refusal, so a wide margin against `unknown` is free.
    const remainingMs = options.restartsTimeout
      ? 0.75 * (Math.max(startMs, this.#resultMs) + totalMs - nowMs)
      : totalMs - (nowMs - startMs);
    const admissionMs = (options.admissionTimeoutMs ?? 0) - (nowMs - startMs);
    const timeoutMs = Math.min(
      announcedMsMax,
      remainingMs,
      admissionMs > 0 ? admissionMs : Infinity,
    );
    return { kind, sessionId, sequence, firstUnacknowledged, bytes, timeoutMs };
  }

  /** Schedules a `wake` event for `atMs`, unless the timer is already set to fire by then. */
  #scheduleWake(atMs: number): void {
    if (atMs >= this.#nextWakeMs) return;
    this.#cancelWake?.();
    this.#nextWakeMs = atMs;
    this.#cancelWake = this.#clock.schedule(Math.max(0, atMs - this.#nowMs()), () => {
      this.#nextWakeMs = Number.POSITIVE_INFINITY;
      this.#cancelWake = undefined;
      this.#dispatch({ type: 'wake', resultMs: this.#resultMs, atMs: this.#nowMs() });
    });
  }

  #finishStop(): void {
    this.#isStopped = true;
    this.#cancelWake?.();
    for (const done of this.#stopCallbacks ?? []) done();
  }
}
