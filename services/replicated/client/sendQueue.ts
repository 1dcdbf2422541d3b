/**
 * Sends the events of one actor in order. One command is in flight at a time, because a leader
 * change could reorder concurrent commands. The events that arrive meanwhile form the next command.
 */
import type { EventObject } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import { type Packed, pack } from '../packing/pack.js';
import {
  commandLimits,
  instanceEndedMessage,
  isUnsupported,
  noCodeReason,
  outcomeOfRejection,
  type SendCommand,
  type SendResult,
} from '../state/instanceCommand.js';
import { activeTrace } from '../tracing.js';

export type EventBatch = Pick<SendCommand, 'events' | 'start' | 'isDivisible' | 'trace'>;

export interface SendQueueOptions {
  readonly address: string;
  readonly execute: (batch: EventBatch) => Promise<Partial<SendResult>>;
  readonly onRejected: (event: EventObject, error: unknown) => void;
}

interface QueuedEvent {
  readonly event: EventObject;
  /** The packed event as JSON. Serializing it at once protects it from mutation by the caller. */
  readonly json: string;
  readonly trace?: string;
}

/** No more events are added to a batch once its JSON has this many characters. */
const batchLengthMax = 256 * 1024;

export class SendQueue {
  readonly #options: SendQueueOptions;
  #queuedEvents: QueuedEvent[] = [];
  /** The input for creating the instance. Every batch carries it until one batch succeeds. */
  #startInput: { readonly input: Packed } | undefined;
  #isSending = false;
  #onIdle: (() => void) | undefined;
  #closeReason: Error | undefined;

  constructor(options: SendQueueOptions) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return !this.#isSending;
  }

  /** Creates the instance with this input, unless it already exists. */
  start(input: Packed): void {
    this.#startInput = { input };
    if (!this.#isSending) void this.#drain();
  }

  /** Queues an event. Throws if it is not serializable, or if the queue is closed. */
  send(event: EventObject): void {
    if (this.#closeReason !== undefined) throw this.#closeReason;
    this.#queuedEvents.push({
      event,
      json: JSON.stringify(pack(event, 'event')),
      ...activeTrace(),
    });
    if (!this.#isSending) void this.#drain();
  }

  /**
   * Rejects the unsent events, and calls `onIdle` once those in flight have completed. Call it only
   * while the queue is busy.
   */
  close(reason: Error, onIdle: () => void): void {
    this.#closeReason = reason;
    this.#onIdle = onIdle;
  }

  async #drain(): Promise<void> {
    this.#isSending = true;
    do await this.#sendBatch(this.#takeBatch());
    while (this.#queuedEvents.length > 0 && this.#closeReason === undefined);
    this.#isSending = false;
    for (const { event } of this.#queuedEvents.splice(0)) {
      this.#options.onRejected(event, this.#closeReason);
    }
    this.#onIdle?.();
  }

  #takeBatch(): readonly QueuedEvent[] {
    const countMax = Math.min(this.#queuedEvents.length, commandLimits.eventsMax);
    let count = 0;
    for (let length = 0; count < countMax; count++) {
      length += this.#queuedEvents[count]!.json.length;
      if (length > batchLengthMax && count > 0) break;
      // A command belongs to one trace.
      if (this.#queuedEvents[count]!.trace !== this.#queuedEvents[0]!.trace) break;
    }
    return this.#queuedEvents.splice(0, count);
  }

  async #sendBatch(batch: readonly QueuedEvent[]): Promise<void> {
    const { address, execute, onRejected } = this.#options;
    const start = this.#startInput;
    const events = batch.map(({ json }) => JSON.parse(json) as Packed);
    try {
      const fields = {
        events,
        ...(batch.length > 0 && { trace: batch[0]!.trace }),
        ...(start && { start }),
        ...(events.length > 1 && { isDivisible: true as const }),
      };
      const { outcomes = [], snapshot } = await execute(fields);
      this.#startInput = undefined;
      for (const [position, outcome] of outcomes.entries()) {
        if ('error' in outcome) onRejected(batch[position]!.event, toRejectionError(outcome));
      }
      // The servers may have stopped early. The result of a single event has no outcomes.
      if (outcomes.length > 0 && outcomes.length < batch.length)
        this.#queuedEvents = batch.slice(outcomes.length).concat(this.#queuedEvents);
      if (snapshot?.status !== 'done') return;
      // Do not send these events: if the instance has been removed, they would create a new one.
      const error = toRejectionError({ error: instanceEndedMessage(address) });
      for (const { event } of this.#queuedEvents.splice(0)) onRejected(event, error);
    } catch (error) {
      // A cluster below feature level 4 accepts single events only.
      if (isUnsupported(error) && start === undefined && batch.length > 1) {
        for (const queued of batch) await this.#sendBatch([queued]);
        return;
      }
      if (batch.length === 0) onRejected({ type: 'xstate.init' }, error);
      for (const { event } of batch) onRejected(event, error);
    }
  }
}

export function toRejectionError({ error }: { readonly error: string }): RaftError {
  const code = error.endsWith(noCodeReason) ? 'RAFT_VERSION' : 'RAFT_APPLY_THREW';
  return new RaftError(code, outcomeOfRejection(error), error);
}

/** Rethrows the error of a command, with the outcome `notDone` if the rejection is temporary. */
export function rethrowRejection(error: unknown): never {
  const isRejected = error instanceof RaftError && error.code === 'RAFT_APPLY_THREW';
  if (!isRejected || outcomeOfRejection(error.message) === 'done') throw error;
  throw toRejectionError({ error: error.message });
}
