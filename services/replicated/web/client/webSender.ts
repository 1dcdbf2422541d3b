/**
 * Sends the events and calls of a web client, through one `SendQueue` for each instance. Events of
 * `actor.send` may share a request; a call of `execute` or `start` has its own.
 */
import type { CallOptions } from '../../../../actors/client/asyncClient.js';
import { RaftError } from '../../../../actors/raftError.js';
import { type Queued, retryMsMax, SendQueue } from '../../client/sendQueue.js';
import type { Packed } from '../../model/packing/pack.js';
import {
  type Address,
  type AppliedEvent,
  eventsMax,
  idOf,
  type SendRequest,
  type SendResponse,
  toRaftError,
} from '../protocol.js';
import { type HttpChannel, withUnknownOutcome } from './httpChannel.js';
import type { Subscriptions } from './subscriptions.js';

export type Submission = Pick<SendRequest, 'start' | 'events' | 'strict' | 'omitsState'> & {
  readonly id?: string | undefined;
};

export interface SubmitResult extends Omit<SendResponse, 'outcomes'> {
  /** For each event, its result or its error. */
  readonly outcomes: readonly (AppliedEvent | RaftError)[];
}

interface QueuedEvent extends Queued {
  readonly json: string;
  readonly deadlineMs: number;
  readonly onSettled: (error?: unknown) => void;
}

interface QueuedCall extends Queued {
  /** Lets the call send its request, and resolves when the call has ended. */
  readonly proceed: () => Promise<unknown>;
}

type Item = QueuedEvent | QueuedCall;

type TimedOptions = CallOptions & { readonly timeoutMs: number };

/** The maximum total JSON length of the events that are batched into one request. */
const batchLengthMax = 16 * 1024;

const queuedMax = 10_000;

/** The longest timeout of any call, in ms. */
export const timeoutMsMax = retryMsMax;

export class WebSender {
  readonly #channel: HttpChannel;
  readonly #subscriptions: Subscriptions;
  readonly #createId: () => string;
  readonly #version: number | undefined;
  readonly #queues = new Map<string, SendQueue<Item>>();

  constructor(
    channel: HttpChannel,
    subscriptions: Subscriptions,
    createId: () => string,
    version?: number,
  ) {
    this.#version = version;
    this.#channel = channel;
    this.#subscriptions = subscriptions;
    this.#createId = createId;
  }

  /** Queues an event. Calls `onSettled` with its error, or without one once it is applied. */
  send(address: Address, json: string, onSettled: (error?: unknown) => void): void {
    const deadlineMs = this.#channel.clock.monotonicMs() + timeoutMsMax;
    this.#queueOf(address).push({ json, length: json.length, deadlineMs, onSettled });
  }

  /** Queues a request. Its timeout includes the time in the queue. */
  async submit(
    address: Address,
    submission: Submission,
    options: TimedOptions,
  ): Promise<SubmitResult> {
    const queue = this.#queueOf(address);
    const turn = new Promise<void>((resolve) => {
      const proceed = (): Promise<unknown> => {
        resolve();
        return result.catch(() => {});
      };
      queue.push({ length: Infinity, proceed });
    });
    const result = this.#request(address, submission, options, turn);
    return result;
  }

  /** Returns the queue of an instance. Throws if it is full. */
  #queueOf(address: Address): SendQueue<Item> {
    const id = idOf(address);
    const existing = this.#queues.get(id);
    if (existing !== undefined) {
      if (existing.size < queuedMax) return existing;
      throw new RaftError(
        'RAFT_OVERLOADED',
        'notDone',
        `${queuedMax} requests for ${id} are queued`,
      );
    }
    const queue = new SendQueue<Item>({
      countMax: eventsMax,
      lengthMax: batchLengthMax,
      send: async (items) => {
        if ('proceed' in items[0]!) await items[0].proceed();
        else await this.#sendEvents(address, items as readonly QueuedEvent[]);
      },
      onIdle: () => this.#queues.delete(id),
    });
    this.#queues.set(id, queue);
    // The events of one burst share the first request.
    void Promise.resolve().then(() => queue.drain());
    return queue;
  }

  async #sendEvents(address: Address, queued: readonly QueuedEvent[]): Promise<void> {
    const events = queued.map(({ json }) => JSON.parse(json) as Packed);
    const timeoutMs = Math.ceil(queued[0]!.deadlineMs - this.#channel.clock.monotonicMs());
    const errors = await this.#request(address, { events }, { timeoutMs }).then(
      ({ outcomes }) => outcomes.map((it) => ('handled' in it ? undefined : it)),
      (error: unknown) => queued.map(() => error),
    );
    for (const [position, { onSettled }] of queued.entries()) onSettled(errors[position]);
  }

  async #request(
    address: Address,
    submission: Submission,
    options: TimedOptions,
    turn?: Promise<void>,
  ): Promise<SubmitResult> {
    if (options.timeoutMs <= 0)
      throw new RaftError('RAFT_TIMEOUT', 'notDone', `the event was queued for ${timeoutMsMax} ms`);
    const request: SendRequest = {
      op: 'send',
      ...address,
      ...submission,
      id: submission.id ?? this.#createId(),
      ...(submission.id === undefined && { isBrief: true }),
      version: this.#version,
    };
    const { response, isInDoubt } = await this.#channel.call(request, options, async () => {
      await turn;
      // Wait until the subscription is active, so that a new actor sees what this event emits.
      await this.#subscriptions.ready(address);
    });
    this.#subscriptions.pollNow();
    const outcomes = response.outcomes.map((outcome) => {
      if ('handled' in outcome) return outcome;
      return isInDoubt
        ? withUnknownOutcome(toRaftError(outcome.error))
        : toRaftError(outcome.error);
    });
    return { ...response, outcomes };
  }
}
