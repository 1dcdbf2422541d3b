/** The delivery queue of a memory network: shared by all links, and drained once per tick. */
import type { Message } from '../../machines/messages.js';
import type { Clock } from '../time/clock.js';

/** The destination of a message. */
export interface Receiver {
  receive(message: Message): void;
}

/** Delivers messages and runs tasks in order, always asynchronously. */
export class DeliveryQueue {
  readonly #defer: Clock['defer'];
  /** Parallel arrays avoid allocating an object per message. */
  #receivers: Receiver[] = [];
  #messages: Message[] = [];
  #tasks: (() => void)[] = [];
  #isDeliveryScheduled = false;

  constructor(defer: Clock['defer']) {
    this.#defer = defer;
  }

  /** Delivers `message` in a later tick, after all earlier messages. */
  send(to: Receiver, message: Message): void {
    this.#receivers.push(to);
    this.#messages.push(message);
    if (!this.#isDeliveryScheduled) this.#scheduleDelivery();
  }

  /**
   * Runs `task` in a later tick, after earlier tasks and after the messages queued in this tick.
   */
  run(task: () => void): void {
    this.#tasks.push(task);
    if (!this.#isDeliveryScheduled) this.#scheduleDelivery();
  }

  #scheduleDelivery(): void {
    this.#isDeliveryScheduled = true;
    this.#defer(() => this.#deliver());
  }

  #deliver(): void {
    const receivers = this.#receivers;
    const messages = this.#messages;
    const tasks = this.#tasks;
    this.#receivers = [];
    this.#messages = [];
    this.#tasks = [];
    this.#isDeliveryScheduled = false;
    for (let i = 0; i < receivers.length; i++) receivers[i]!.receive(messages[i]!);
    for (const task of tasks) task();
  }
}
