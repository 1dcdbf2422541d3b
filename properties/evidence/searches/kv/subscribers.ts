/**
 * Subscribers that each have a channel of their own. A message is published on it as soon as the
 * subscription is confirmed, then at intervals, and after the faults. All must arrive, unless the
 * connection closes. After the faults, scripts also publish in the groups of several keys, until a
 * message of each arrives. `kvPubSub.ts` checks the order of messages, but not that any arrive.
 */
import type { GroupsLaw } from '../../../../sim/groups/groupsLaw.js';
import type { WorkloadContext } from '../../../../sim/groups/workload.js';
import { sendOnNewConnection } from '../../../services/kv/plainConnection.js';
import type { RespValue } from '../../../services/kv/respClient.js';

export interface SubscriberStart {
  readonly at: number;
  /** The number of the process to connect to. */
  readonly target: number;
  readonly command: 'SUBSCRIBE' | 'PSUBSCRIBE';
}

interface Subscriber extends SubscriberStart {
  readonly channel: string;
  state: 'new' | 'confirmed' | 'closed';
  readonly acknowledged: string[];
  readonly received: RespValue[];
}

/** A closed subscriber is replaced after this time, in ms. */
const reconnectMs = 100;
/** The time by which the groups have joined, in ms. Until then, each is a cluster of its own. */
const joinedMs = 1_000;
/** These keys lie in different thirds of the slots, and so usually in different groups. */
const scriptKeys = ['b', 'c', 'a'];
const publishScript = "return redis.call('publish', ARGV[1], KEYS[1])";
const publishIntervalMs = 250;

export class Subscribers {
  readonly law: GroupsLaw;
  readonly #subscribers: Subscriber[] = [];
  readonly #sometimes = { 'a message followed the confirmation of its subscription': 0 };
  #context!: WorkloadContext;
  #sentCount = 0;
  #haveFaultsEnded = false;

  constructor() {
    this.law = {
      name: 'Confirmed Subscriptions',
      sentence: 'A confirmed subscriber gets every later message, unless its connection closes.',
      watch: () => ({
        sometimes: this.#sometimes,
        faultsEnded: () => {
          this.#haveFaultsEnded = true;
          for (const subscriber of this.#confirmed()) this.#publish(subscriber);
          this.#publishInAllGroups();
        },
        isWaiting: () => this.#findMissing() !== undefined,
        allLeftAlone: () => this.#findMissing(),
      }),
    };
  }

  start(context: WorkloadContext, starts: readonly SubscriberStart[]): void {
    this.#context = context;
    for (let atMs = joinedMs; atMs < 3 * joinedMs; atMs += publishIntervalMs)
      context.clock.schedule(atMs, () => this.#confirmed().forEach((item) => this.#publish(item)));
    for (const start of starts) context.clock.schedule(start.at, () => this.#subscribe(start));
  }

  #confirmed(): Subscriber[] {
    return this.#subscribers.filter(({ state }) => state === 'confirmed');
  }

  #subscribe(start: SubscriberStart): void {
    const channel = `channel${this.#subscribers.length}`;
    const subscriber: Subscriber = {
      ...start,
      channel,
      state: 'new',
      acknowledged: [],
      received: [],
    };
    this.#subscribers.push(subscriber);
    const close = () => {
      if (subscriber.state !== 'closed' && !this.#haveFaultsEnded)
        this.#context.clock.schedule(reconnectMs, () => this.#subscribe(start));
      subscriber.state = 'closed';
    };
    const onReply = (reply: RespValue) => {
      if (!Array.isArray(reply)) return close();
      if (subscriber.state === 'new') {
        subscriber.state = 'confirmed';
        if (this.#context.clock.nowMs >= joinedMs) this.#publish(subscriber);
        return;
      }
      subscriber.received.push(reply.at(-1)!);
      this.#sometimes['a message followed the confirmation of its subscription']++;
    };
    const request = [start.command, channel];
    if (!sendOnNewConnection(this.#context, start.target, request, onReply, close)) close();
  }

  #publish({ channel, acknowledged }: Subscriber): void {
    const target = this.#sentCount++;
    const message = `note${target}`;
    sendOnNewConnection(this.#context, target, ['PUBLISH', channel, message], (reply) => {
      if (typeof reply === 'number') acknowledged.push(message);
    });
  }

  /** Repeats, because a group that has just joined may not know the subscriptions yet. */
  #publishInAllGroups(): void {
    const unheard = this.#confirmed().flatMap(({ channel, received }) =>
      scriptKeys.filter((key) => !received.includes(key)).map((key) => [key, channel]),
    );
    for (const args of unheard) {
      const request = ['EVAL', publishScript, '1', ...args];
      sendOnNewConnection(this.#context, this.#sentCount++, request, () => {});
    }
    this.#context.clock.schedule(publishIntervalMs, () => this.#publishInAllGroups());
  }

  #findMissing(): string | undefined {
    for (const { command, channel, at, acknowledged, received } of this.#confirmed()) {
      const missing = [...acknowledged, ...scriptKeys].find((text) => !received.includes(text));
      if (missing !== undefined) return `${command} ${channel} at ${at} ms never got ${missing}`;
    }
    return undefined;
  }
}
