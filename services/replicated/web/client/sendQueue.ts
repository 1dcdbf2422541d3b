/**
 * Sends the events of a client in order. Each instance has one request in flight, because a retry
 * could overtake another request. Events of `actor.send` that queue up meanwhile share a request.
 */
import type { CallOptions } from '../../../../actors/client/asyncClient.js';
import { RaftError } from '../../../../actors/raftError.js';
import type { Packed } from '../../packing/pack.js';
import {
  type Address,
  eventsMax,
  idOf,
  type SendRequest,
  type SendResponse,
  toRaftError,
} from '../protocol.js';
import { type HttpChannel, withUnknownOutcome } from './httpChannel.js';
import type { Subscriptions } from './subscriptions.js';

export type Submission = Pick<SendRequest, 'start' | 'events'> & {
  readonly id?: string | undefined;
};

export interface SubmitResult extends Omit<SendResponse, 'outcomes'> {
  /** For each event, whether a transition handled it, or its error. */
  readonly outcomes: readonly (boolean | RaftError)[];
}

interface Batch {
  readonly events: Packed[];
  readonly callbacks: ((error?: unknown) => void)[];
  length: number;
}

interface Queue {
  /** Resolves when all queued requests have completed. */
  tail: Promise<unknown>;
  /** The last queued request, if more events may still be added to it. */
  openBatch?: Batch | undefined;
  size: number;
}

/** The maximum total JSON length of the events that are batched into one request. */
const batchLengthMax = 16 * 1024;

const queuedMax = 10_000;

/**
 * How long `actor.send` retries, and the longest timeout of any call, in ms. Retries must end
 * before the cluster forgets the idempotency key, which it keeps for at least ten minutes.
 */
export const timeoutMsMax = 9 * 60_000;

export class SendQueue {
  readonly #channel: HttpChannel;
  readonly #subscriptions: Subscriptions;
  readonly #createId: () => string;
  readonly #queues = new Map<string, Queue>();

  constructor(channel: HttpChannel, subscriptions: Subscriptions, createId: () => string) {
    this.#channel = channel;
    this.#subscriptions = subscriptions;
    this.#createId = createId;
  }

  /** Queues an event. Calls `onSettled` with its error, or without one once it is applied. */
  send(address: Address, event: Packed, onSettled: (error?: unknown) => void): void {
    const { length } = JSON.stringify(event);
    const currentBatch = this.#queues.get(idOf(address))?.openBatch;
    const fitsInBatch =
      currentBatch &&
      currentBatch.events.length < eventsMax &&
      currentBatch.length + length <= batchLengthMax;
    const batch = fitsInBatch ? currentBatch : { events: [], callbacks: [], length: 0 };
    batch.events.push(event);
    batch.callbacks.push(onSettled);
    batch.length += length;
    if (fitsInBatch) return;
    this.submit(address, { events: batch.events }, { timeoutMs: timeoutMsMax }, batch).then(
      ({ outcomes }) =>
        batch.callbacks.forEach((settle, index) => {
          const outcome = outcomes[index];
          settle(typeof outcome === 'boolean' ? undefined : outcome);
        }),
      (error: unknown) => {
        for (const settle of batch.callbacks) settle(error);
      },
    );
  }

  /** Queues a request. Its timeout includes the time in the queue. */
  async submit(
    address: Address,
    submission: Submission,
    options: CallOptions & { readonly timeoutMs: number },
    batch?: Batch,
  ): Promise<SubmitResult> {
    const queueId = idOf(address);
    const queue = this.#queues.get(queueId) ?? { tail: Promise.resolve(), size: 0 };
    if (queue.size >= queuedMax) {
      const message = `${queuedMax} requests for ${queueId} are queued`;
      throw new RaftError('RAFT_OVERLOADED', 'notDone', message);
    }
    const previous = queue.tail;
    const closeBatch = () => {
      if (queue.openBatch === batch) queue.openBatch = undefined;
    };
    const waitForEarlier = async () => {
      await previous;
      // Wait until the subscription is active, so that a new actor sees what this event emits.
      await this.#subscriptions.ready(address);
      closeBatch();
    };
    const id = submission.id ?? this.#createId();
    const request = { op: 'send', ...address, ...submission, id } as const;
    const call = this.#channel.call(request, options, waitForEarlier);
    const settled = call.then(closeBatch, closeBatch);
    queue.tail = settled.then(() => previous);
    queue.openBatch = batch;
    queue.size++;
    this.#queues.set(queueId, queue);
    void queue.tail.then(() => {
      if (--queue.size === 0) this.#queues.delete(queueId);
    });
    const { response, isInDoubt } = await call;
    this.#subscriptions.pollNow();
    const outcomes = response.outcomes.map((outcome) => {
      if ('handled' in outcome) return outcome.handled;
      return isInDoubt
        ? withUnknownOutcome(toRaftError(outcome.error))
        : toRaftError(outcome.error);
    });
    return { ...response, outcomes };
  }
}
