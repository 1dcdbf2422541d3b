/** Sends the events of one native actor through a `SendQueue`, and reports their rejections. */
import type { EventObject } from 'xstate';
import { type Packed, pack } from '../model/packing/pack.js';
import { decodeRejection } from '../model/rejectionCodec.js';
import {
  commandLimits,
  type SendCommand,
  type SendResult,
} from '../model/state/instanceCommand.js';
import { activeTrace } from '../model/tracing.js';
import { eventAsSent } from './proxyLogic.js';
import { type Queued, SendQueue } from './sendQueue.js';
import { endedError, isUnsupported } from './sendRequest.js';

export type EventBatch = Pick<
  SendCommand,
  'events' | 'start' | 'strict' | 'omitsState' | 'isDivisible' | 'trace'
>;

export interface ActorSenderOptions {
  readonly address: string;
  readonly execute: (batch: EventBatch) => Promise<Partial<SendResult>>;
  readonly onRejected: (event: EventObject, error: unknown) => void;
}

interface QueuedEvent extends Queued {
  readonly event: EventObject;
  /** The packed event as JSON. Serializing it at once protects it from mutation by the caller. */
  readonly json: string;
}

/** The place in the queue of a request that only creates the instance. */
const startItem: QueuedEvent = {
  event: { type: 'xstate.init' },
  json: '{"type":"xstate.init"}',
  length: Infinity,
};

/** No more events are added to a batch once its JSON has this many characters. */
const batchLengthMax = 256 * 1024;

export class ActorSender {
  readonly #options: ActorSenderOptions;
  readonly #queue = new SendQueue<QueuedEvent>({
    countMax: commandLimits.eventsMax,
    lengthMax: batchLengthMax,
    send: (batch) => this.#sendBatch(batch),
    onIdle: () => this.#onIdle?.(),
  });
  /** The input for creating the instance. Every batch carries it until one batch succeeds. */
  #startInput: { readonly input: Packed } | undefined;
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
    if (this.isIdle) this.#queue.push(startItem);
    void this.#queue.drain();
  }

  /** Queues an event. Throws if it is not serializable, or if the queue is closed. */
  send(event: EventObject): void {
    if (this.#closeReason !== undefined) throw this.#closeReason;
    const json = JSON.stringify(pack(event, 'event'));
    this.#queue.push({ event, json, length: json.length, ...activeTrace() });
    void this.#queue.drain();
  }

  /**
   * Rejects the unsent events, and calls `onIdle` once those in flight have completed. Call it only
   * while the queue is busy.
   */
  close(reason: Error, onIdle: () => void): void {
    this.#closeReason = reason;
    this.#onIdle = onIdle;
  }

  /** Resolves with the events that the servers have left for a later entry. */
  async #sendBatch(batch: readonly QueuedEvent[]): Promise<readonly QueuedEvent[]> {
    const { address, execute } = this.#options;
    const start = this.#startInput;
    const events =
      batch[0] === startItem ? [] : batch.map(({ json }) => JSON.parse(json) as Packed);
    try {
      if (this.#closeReason !== undefined) throw this.#closeReason;
      const { outcomes = [], snapshot } = await execute({
        events,
        ...(events.length > 0 && { trace: batch[0]!.trace }),
        ...(start && { start }),
        ...(events.length > 1 && { isDivisible: true as const }),
      });
      this.#startInput = undefined;
      for (const [position, outcome] of outcomes.entries()) {
        if ('error' in outcome) this.#reject([batch[position]!], decodeRejection(outcome));
      }
      // The result of a single event has no outcomes.
      const rest = outcomes.length === 0 ? [] : batch.slice(outcomes.length);
      if (snapshot?.status !== 'done') return rest;
      // Do not send these events: if the instance has been removed, they would create a new one.
      const error = endedError(address);
      this.#reject([...rest, ...this.#queue.takeUnsent()], error);
    } catch (error) {
      // A cluster below feature level 4 accepts single events only.
      if (isUnsupported(error) && start === undefined && batch.length > 1) {
        for (const queued of batch) await this.#sendBatch([queued]);
      } else this.#reject(batch, error);
    }
    return [];
  }

  #reject(events: readonly QueuedEvent[], error: unknown): void {
    for (const { event, json } of events) this.#options.onRejected(eventAsSent(event, json), error);
  }
}
