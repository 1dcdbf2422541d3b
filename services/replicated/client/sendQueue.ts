/**
 * Keeps the events for one instance in order, for native and web actors. One request is in flight
 * at a time, because a retry could overtake another request. The events that arrive meanwhile form
 * the next request.
 */

/**
 * How long `actor.send` retries an event, in ms. The retries of the web client must end before the
 * cluster forgets a generated idempotency key, which it keeps for ten minutes.
 */
export const retryMsMax = 9 * 60_000;

export interface Queued {
  /** The length of the item's JSON. An item of infinite length gets a request of its own. */
  readonly length: number;
  /** A request belongs to one trace. */
  readonly trace?: string | undefined;
}

export interface SendQueueOptions<T> {
  /** The limits of a request: its number of items, and their total length. */
  readonly countMax: number;
  readonly lengthMax: number;
  /** Sends the items of one request, with any retries. Never rejects. */
  readonly send: (items: readonly T[]) => Promise<void>;
  readonly onIdle: () => void;
}

export class SendQueue<T extends Queued> {
  readonly #options: SendQueueOptions<T>;
  readonly #requests: { readonly items: T[]; length: number }[] = [];
  #isSending = false;

  constructor(options: SendQueueOptions<T>) {
    this.#options = options;
  }

  /** The number of requests, including the one in flight. */
  get size(): number {
    return this.#requests.length + Number(this.#isSending);
  }

  /** Queues an item. `drain` sends it. */
  push(item: T): void {
    const last = this.#requests.at(-1);
    const fits =
      last !== undefined &&
      last.items.length < this.#options.countMax &&
      last.length + item.length <= this.#options.lengthMax &&
      last.items[0]!.trace === item.trace;
    if (!fits) return void this.#requests.push({ items: [item], length: item.length });
    last.items.push(item);
    last.length += item.length;
  }

  /** Removes and returns the items that are not in flight. */
  takeUnsent(): readonly T[] {
    return this.#requests.splice(0).flatMap(({ items }) => items);
  }

  /** Sends requests until the queue is empty, unless that is under way. */
  async drain(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    while (this.#requests.length > 0) await this.#options.send(this.#requests.shift()!.items);
    this.#isSending = false;
    this.#options.onIdle();
  }
}
