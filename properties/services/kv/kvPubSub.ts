/** Publishes numbered messages during a simulated run, and checks what the subscribers receive. */
import { decoder } from '../../../actors/wire/utf8.js';
import type { AppliedInGroup, GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { WorkloadContext } from '../../../sim/groups/workload.js';
import { sendOnNewConnection } from './plainConnection.js';
import type { RespValue } from './respClient.js';

/** The request with which a schedule starts publishers and subscribers. */
export const pubSubRequest = 'PUBSUB';

const messageCount = 48;
const intervalMs = 50;
const messagePattern = /message #(\d+)#/gu;

interface Subscription {
  /** The number of messages that had been sent when the subscription was acknowledged. */
  since?: number;
  readonly received: number[];
  isClosed: boolean;
}

export class KvPubSub {
  readonly law: GroupsLaw;
  readonly #context: WorkloadContext;
  readonly #subscriptions: Subscription[] = [];
  /** For each acknowledged message, the number of messages that had been sent by then. */
  readonly #acknowledged = new Map<number, number>();
  /** The group that applied each message. It changes when the planner's group leaves. */
  readonly #groups = new Map<number, string>();
  readonly #current = new Map<number, Subscription>();
  readonly #sometimes = { 'a subscriber received a message': 0 };
  #sentCount = 0;

  constructor(context: WorkloadContext) {
    this.#context = context;
    const ended = () => this.#subscriptions.map((item) => this.#check(item)).find(Boolean);
    const appliedIn = (applied: AppliedInGroup) => this.#onApplied(applied);
    this.law = {
      name: 'Message Order',
      sentence: 'Subscribers get a group’s messages once and in order, without a silent gap.',
      watch: () => ({ sometimes: this.#sometimes, appliedIn, ended }),
    };
  }

  start(): void {
    for (let n = 0; n < messageCount; n++)
      this.#context.clock.schedule(intervalMs * n, () => this.#publish());
  }

  #onApplied({ group, bytes }: AppliedInGroup): undefined {
    if (this.#groups.size === this.#sentCount) return;
    for (const [, number] of decoder.decode(bytes).matchAll(messagePattern))
      this.#groups.set(Number(number), group);
  }

  /** Replaces the closed subscribers, and publishes a number through the next process. */
  #publish(): void {
    const { length } = this.#context.processes();
    for (let n = 0; n < length; n++) if (this.#current.get(n)?.isClosed ?? true) this.#subscribe(n);
    const number = this.#sentCount++;
    sendOnNewConnection(
      this.#context,
      number,
      ['PUBLISH', 'news', `message #${number}#`],
      (reply) => {
        if (typeof reply === 'number') this.#acknowledged.set(number, this.#sentCount);
      },
    );
  }

  #subscribe(target: number): void {
    const subscription: Subscription = { received: [], isClosed: false };
    const request = target % 2 === 0 ? ['SUBSCRIBE', 'news'] : ['PSUBSCRIBE', 'n*'];
    const onReply = (reply: RespValue) => {
      if (!Array.isArray(reply)) subscription.isClosed = true;
      else if (subscription.since === undefined) subscription.since = this.#sentCount;
      else subscription.received.push(Number(String(reply.at(-1)).replaceAll(/\D/gu, '')));
    };
    const onClose = () => void (subscription.isClosed = true);
    if (sendOnNewConnection(this.#context, target, request, onReply, onClose) === undefined) return;
    this.#current.set(target, subscription);
    this.#subscriptions.push(subscription);
  }

  #check(subscription: Subscription): string | undefined {
    const { received } = subscription;
    this.#sometimes['a subscriber received a message'] += received.length;
    if (new Set(received).size < received.length) return `a subscriber received ${received.join()}`;
    const groups = new Set(received.map((number) => this.#groups.get(number)));
    return [...groups].map((group) => this.#checkOrder(subscription, group)).find(Boolean);
  }

  #checkOrder(subscription: Subscription, group: string | undefined): string | undefined {
    const { since = Number.POSITIVE_INFINITY } = subscription;
    const isOfGroup = (number: number) => this.#groups.get(number) === group;
    const received = subscription.received.filter(isOfGroup);
    const text = `a subscriber received ${received.join()} from ${group}`;
    // A message that was acknowledged before a received one was sent must precede that one.
    for (const [number, sentByThen] of this.#acknowledged) {
      const later = received.findIndex((other) => other >= sentByThen);
      if (
        isOfGroup(number) &&
        number >= since &&
        later >= 0 &&
        !received.slice(0, later).includes(number)
      )
        return `${text}, without ${number} before ${received[later]}`;
    }
    const common = (a: readonly number[], b: readonly number[]) =>
      a.filter((number) => b.includes(number)).join();
    const other = this.#subscriptions.find(
      (item) => common(received, item.received) !== common(item.received, received),
    );
    return other && `${text}, and another ${other.received.join()}`;
  }
}
