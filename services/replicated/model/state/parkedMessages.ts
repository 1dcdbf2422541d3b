/** Queues of messages that wait outside the channels of the outbox, one for each receiver. */
import type { Message } from './instance.js';
import { SortedAddresses } from './instanceIndex.js';

interface Queue<M> {
  readonly messages: M[];
  length: number;
}

export class ParkedMessages<M extends Message> {
  /** A view has only the queues that it has changed, including those that it has emptied. */
  readonly #queues = new Map<string, Queue<M>>();
  readonly #base: ParkedMessages<M> | undefined;
  readonly #lengthOf: (message: M) => number;
  /** A view has no index. */
  readonly #receivers: SortedAddresses | undefined;
  /** The number and the total length of all messages. */
  count: number;
  length: number;

  /** With `base`, creates a copy-on-write view. `base` never changes. */
  constructor(lengthOf: (message: M) => number, base?: ParkedMessages<M>) {
    this.#lengthOf = lengthOf;
    this.#base = base;
    this.#receivers = base === undefined ? new SortedAddresses() : undefined;
    this.count = base?.count ?? 0;
    this.length = base?.length ?? 0;
  }

  /** Returns the messages for an instance, oldest first. A later change may alter the list. */
  of(address: string): readonly M[] {
    return this.#queueOf(address)?.messages ?? [];
  }

  lengthFor(address: string): number {
    return this.#queueOf(address)?.length ?? 0;
  }

  /** Iterates over the receivers from `first` on, in order. No queue may change meanwhile. */
  receiversFrom(first: string): Iterable<string> {
    return this.#receivers?.from(first) ?? [];
  }

  /** Returns the receivers, in the order in which their queues were created. */
  receivers(): string[] {
    return [...this.#queues.keys()];
  }

  push(message: M): void {
    const queue = this.#writableQueueOf(message.to);
    queue.messages.push(message);
    this.#account(queue, message, 1);
  }

  /** Removes and returns the oldest messages for an instance. */
  take(address: string, count = Number.POSITIVE_INFINITY): M[] {
    if (this.#queueOf(address) === undefined) return [];
    const queue = this.#writableQueueOf(address);
    const taken = queue.messages.splice(0, count);
    for (const message of taken) this.#account(queue, message, -1);
    if (queue.messages.length === 0 && this.#receivers !== undefined) {
      this.#queues.delete(address);
      this.#receivers.remove(address);
    }
    return taken;
  }

  #account(queue: Queue<M>, message: M, sign: 1 | -1): void {
    const length = sign * this.#lengthOf(message);
    queue.length += length;
    this.length += length;
    this.count += sign;
  }

  #queueOf(address: string): Queue<M> | undefined {
    return this.#queues.get(address) ?? (this.#base && this.#base.#queues.get(address));
  }

  #writableQueueOf(address: string): Queue<M> {
    let queue = this.#queues.get(address);
    if (queue !== undefined) return queue;
    queue = { messages: [...this.of(address)], length: this.lengthFor(address) };
    this.#queues.set(address, queue);
    this.#receivers?.add(address);
    return queue;
  }
}
