/**
 * Sends the events of one native actor through a `SendQueue`, and reports their rejections.
 *
 * A request gets all the time that its events have left. Within that call, the connection's session
 * repeats it across lost responses and elections, and the group applies it once. The sender itself
 * repeats only what is known to have had no effect, and sends nothing else meanwhile. So it never
 * repeats a call that has ended as `unknown`.
 */
import type { EventObject } from 'xstate';
import type { CallOptions } from '../../../actors/client/asyncClient.js';
import {
  addBusySender,
  type BusySender,
  removeBusySender,
} from '../../../actors/client/busySenders.js';
import { RaftError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import { backoffMs, defaultTimeoutMs, sleep } from '../../../actors/time/retry.js';
import { type Packed, pack } from '../model/packing/pack.js';
import { decodeRejection } from '../model/rejectionCodec.js';
import {
  commandLimits,
  type SendCommand,
  type SendResult,
} from '../model/state/instanceCommand.js';
import { activeTrace } from '../model/tracing.js';
import { eventAsSent } from './proxyLogic.js';
import { type Queued, retryMsMax, SendQueue } from './sendQueue.js';
import { endedError, isOutage } from './sendRequest.js';

export type EventBatch = Pick<
  SendCommand,
  'events' | 'start' | 'strict' | 'omitsState' | 'isDivisible' | 'trace'
>;

export interface ActorSenderOptions {
  readonly address: string;
  /** The connection whose `stop` waits for the events. */
  readonly connection: object;
  readonly clock: Clock;
  readonly execute: (batch: EventBatch, options: CallOptions) => Promise<Partial<SendResult>>;
  readonly onRejected: (event: EventObject, error: unknown) => void;
}

interface QueuedEvent extends Queued {
  readonly event: EventObject;
  /** The packed event as JSON. Serializing it at once protects it from mutation by the caller. */
  readonly json: string;
  /** When the actor got the event, in monotonic ms. */
  readonly sentMs: number;
}

/** Says that the first `count` of the current events had no effect, and may be sent again. */
interface Refusal {
  readonly count: number;
  readonly error: unknown;
}

/** The place in the queue of a request that only creates the instance. */
const startItem: Omit<QueuedEvent, 'sentMs'> = {
  event: { type: 'xstate.init' },
  json: '{"type":"xstate.init"}',
  length: Infinity,
};

/** No more events are added to a batch once its JSON has this many characters. */
const batchLengthMax = 256 * 1024;

/** The memory of a queued event besides its JSON, in about the same unit. */
const eventOverhead = 100;
/** The limit for the JSON and the overhead of one actor's events: about a million small ones. */
const queuedSizeMax = 128 * 1024 * 1024;

export class ActorSender implements BusySender {
  readonly #options: ActorSenderOptions;
  readonly #queue = new SendQueue<QueuedEvent>({
    countMax: commandLimits.eventsMax,
    lengthMax: batchLengthMax,
    send: (batch) => this.#sendBatch(batch),
    onIdle: () => {
      removeBusySender(this.#options.connection, this);
      this.#onIdle?.();
    },
  });
  /** The input for creating the instance. Every batch carries it until one batch succeeds. */
  #startInput: { readonly input: Packed } | undefined;
  /** The events that have left the queue, and are neither applied nor rejected. */
  #current: readonly QueuedEvent[] = [];
  #queuedSize = 0;
  /** Ends the pause before a retry. Undefined unless the sender pauses. */
  #wake: (() => void) | undefined;
  #onIdle: (() => void) | undefined;
  #closeReason: Error | undefined;

  constructor(options: ActorSenderOptions) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#queue.size === 0;
  }

  /** Creates the instance with this input, unless it already exists. */
  start(input: Packed): void {
    this.#startInput = { input };
    if (this.isIdle) this.#push({ ...startItem, sentMs: this.#options.clock.monotonicMs() });
  }

  /** Queues an event. Throws if it is not serializable, or if the queue is closed or full. */
  send(event: EventObject): void {
    if (this.#closeReason !== undefined) throw this.#closeReason;
    const json = JSON.stringify(pack(event, 'event'));
    if (this.#queuedSize >= queuedSizeMax)
      throw new RaftError('RAFT_OVERLOADED', 'notDone', "the actor's queue of events is full");
    const sentMs = this.#options.clock.monotonicMs();
    this.#push({ event, json, length: json.length, sentMs, ...activeTrace() });
  }

  /**
   * Rejects the unsent events, and calls `onIdle` once those in flight have completed. Call it only
   * while the queue is busy.
   */
  close(reason: Error, onIdle: () => void): void {
    this.#closeReason = reason;
    this.#onIdle = onIdle;
    this.#wake?.();
  }

  abandon(reason: RaftError): void {
    const [current, unsent] = [this.#current, this.#queue.takeUnsent()];
    const doubt = new RaftError(reason.code, 'unknown', reason.message);
    [this.#current, this.#closeReason] = [[], reason];
    this.#reject(current, this.#wake === undefined ? doubt : reason);
    this.#reject(unsent, reason);
    this.#wake?.();
    removeBusySender(this.#options.connection, this);
  }

  #push(item: QueuedEvent): void {
    if (this.isIdle) addBusySender(this.#options.connection, this);
    this.#queuedSize += sizeOf(item);
    this.#queue.push(item);
    void this.#queue.drain();
  }

  /** Sends a batch until each of its events is applied or rejected. */
  async #sendBatch(batch: readonly QueuedEvent[]): Promise<void> {
    const { clock, execute } = this.#options;
    const deadlineMs = batch.at(-1)!.sentMs + retryMsMax;
    let retryCount = 0;
    this.#current = batch;
    while (this.#current.length > 0) {
      const [sent, start] = [this.#current, this.#startInput];
      let refusal: Refusal | undefined;
      try {
        if (this.#closeReason !== undefined) throw this.#closeReason;
        const options = optionsFor(deadlineMs - clock.monotonicMs());
        const result = await execute(requestOf(sent, start), options);
        // `abandon` has reported these events already.
        if (this.#current.length === 0) break;
        this.#startInput = undefined;
        refusal = this.#onResult(sent, result);
      } catch (error) {
        if (mayRetry(error) && error !== this.#closeReason) refusal = { count: sent.length, error };
        else this.#settle(sent.length, error);
      }
      if (refusal === undefined) retryCount = 0;
      else if (clock.monotonicMs() >= deadlineMs) this.#settle(refusal.count, refusal.error);
      else if (this.#closeReason === undefined) await this.#pause(retryCount++);
    }
    for (const item of batch) this.#queuedSize -= sizeOf(item);
  }

  /** Settles the events that a result decides. The servers leave the others for a later entry. */
  #onResult(sent: readonly QueuedEvent[], result: Partial<SendResult>): Refusal | undefined {
    const { outcomes = [], snapshot } = result;
    const errors = outcomes.map((it) => ('error' in it ? decodeRejection(it) : undefined));
    // The result of a single event has no outcomes. An event that a later one has overtaken, which
    // is possible below feature level 10, is not retried.
    const count = outcomes.length === 0 ? sent.length : errors.findLastIndex(isDecided) + 1;
    this.#current = this.#current.slice(count);
    for (const [position, error] of errors.entries())
      if (error !== undefined && position < count) this.#reject([sent[position]!], error);
    if (snapshot?.status === 'done') {
      // Do not send these events: if the instance has been removed, they would create a new one.
      const unsent = this.#queue.takeUnsent();
      for (const item of unsent) this.#queuedSize -= sizeOf(item);
      this.#current = [...this.#current, ...unsent];
      this.#settle(this.#current.length, endedError(this.#options.address));
    } else if (count < errors.length) return { count: errors.length - count, error: errors[count] };
    return undefined;
  }

  async #pause(retryCount: number): Promise<void> {
    const ms = backoffMs('queuedEvent', retryCount);
    await sleep(this.#options.clock, ms, undefined, (wake) => (this.#wake = wake));
    this.#wake = undefined;
  }

  /** Rejects the first `count` of the current events. */
  #settle(count: number, error: unknown): void {
    const events = this.#current.slice(0, count);
    this.#current = this.#current.slice(count);
    this.#reject(events, error);
  }

  #reject(events: readonly QueuedEvent[], error: unknown): void {
    for (const { event, json } of events) this.#options.onRejected(eventAsSent(event, json), error);
  }
}

function sizeOf({ json }: QueuedEvent): number {
  return json.length + eventOverhead;
}

function requestOf(batch: readonly QueuedEvent[], start: EventBatch['start']): EventBatch {
  const isStart = batch[0]!.event === startItem.event;
  const events = isStart ? [] : batch.map(({ json }) => JSON.parse(json) as Packed);
  return {
    events,
    ...(events.length > 0 && { trace: batch[0]!.trace }),
    ...(start && { start }),
    ...(events.length > 1 && { isDivisible: true as const }),
  };
}

/**
 * Rounds the timeout up, because only calls with equal timeouts share a log entry. An event that
 * has spent its time in a long queue still gets one attempt.
 */
function optionsFor(remainingMs: number): CallOptions {
  return { timeoutMs: Math.max(1, Math.ceil(remainingMs / defaultTimeoutMs)) * defaultTimeoutMs };
}

function mayRetry(error: unknown): boolean {
  return (Object(error) as Partial<RaftError>).outcome === 'notDone' && isOutage(error);
}

function isDecided(error: RaftError | undefined): boolean {
  return !mayRetry(error);
}
