/**
 * Pub/sub across all processes and groups.
 *
 * PUBLISH is a log entry, so it keeps its order among writes, also in a transaction or a script.
 * Its reply counts the subscribers of all processes and must be the same on every server. The
 * counts are therefore replicated state: each process that has subscribers holds a *registration*
 * in every group (`../../store/groupState/subscriptions.ts`), and renews it once a second.
 *
 * Path of a message:
 * 1. The store finds the registrations that match, and emits an event
 *    (`../../store/commands/pubSubCommands.ts`).
 * 2. Every server of the group appends the message to a queue for each of them
 *    (`../../service/messageFeed.ts`).
 * 3. The process long-polls one server of each group, its own if it has one (`groupLink.ts`).
 * 4. This file passes the message to the connections.
 *
 * Invariants:
 * - A change of subscriptions takes effect at the position of its log entry among the messages,
 *   and is acknowledged then. So a subscriber gets exactly the messages that PUBLISH counted it
 *   for, once, and in the order of the log, also across a change of leader.
 * - No loss is silent. If a process may have missed a message, it closes all its subscribers.
 *
 * Limits: the logs of different groups have no common order. PUBLISH alone goes to the
 * planner's group, which changes if that group leaves, but inside a transaction or script it runs
 * in the group of the keys. SUBSCRIBE waits only briefly for those other groups, and a new group
 * learns of the subscriptions within 100 ms. After 4 s without a renewal, as in a long election,
 * PUBLISH does not count a process's subscribers, although they still get the message.
 */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { StepRunner } from '../../../../actors/routing/stepRunner.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import type { GroupLogs } from '../../../platform/redis/commandPort.js';
import { Glob } from '../../../platform/redis/protocol/globMatch.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import {
  bulk,
  bulkText,
  errorReply,
  pushReply,
  type Reply,
} from '../../../platform/redis/protocol/reply.js';
import { isPauseDue, withPauses } from '../../../platform/redis/protocol/workMeter.js';
import { type TopicKind, topicKind } from '../../store/groupState/subscriptions.js';
import { GroupLink, type OnConfirmed } from './groupLink.js';

export interface PubSubOptions {
  readonly groupLogs: GroupLogs;
  readonly clock: Clock;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  readonly report: (line: string) => void;
}

export interface SubscriberConnection {
  pushMessage(message: Reply): void;
  kill(): void;
}

/** How long a subscription change waits for the groups after the first to confirm it, in ms. */
const otherGroupsTimeoutMs = 1_000;
/** A connection is closed if the first group takes this many ms to confirm its subscriptions. */
const confirmTimeoutMs = 10_000;
const groupCheckMs = 100;
/** Limits on the topics of one process. Each message is matched against every pattern. */
const patternsMax = 10_000;
const topicBytesMax = 64 * 1024 * 1024;
const bytesOf = (topic: string): number => topic.length + 96;

const tooManyTopics = errorReply(
  `ERR a process may have ${patternsMax} patterns and ${topicBytesMax >> 20} MiB of subscriptions`,
);
const messageWords = [bulkText('message'), bulkText('pmessage'), bulkText('smessage')] as const;

const kindOf = (topic: string) => Number(topic[0]) as TopicKind;
export const nameReplyOf = (topic: string): Reply => bulk(latin1Bytes(topic.slice(1)));

/** The subscriptions of one connection. */
export class Subscriber {
  /** The confirmed subscriptions: one set each for channels, patterns and shard channels. */
  readonly active = [new Set<string>(), new Set<string>(), new Set<string>()] as const;
  /** The topics that were reported to the groups. They are added to `active` once confirmed. */
  readonly registered = new Set<string>();
  cancelChange: Cancel | undefined;

  constructor(
    private readonly pubSub: PubSub,
    readonly connection: SubscriberConnection,
  ) {}

  get isSubscribed(): boolean {
    return this.active.some(({ size }) => size > 0);
  }

  /** Ends all subscriptions at once. */
  leave(): void {
    this.pubSub.remove(this);
  }
}

export class PubSub {
  readonly #options: PubSubOptions;
  #id: string | undefined;
  readonly #links = new Map<string, GroupLink>();
  readonly #subscribers = new Set<Subscriber>();
  /** The number of subscribers that have registered each topic. */
  readonly #subscriberCounts = new Map<string, number>();
  #patternCount = 0;
  #topicBytes = 0;
  /** The subscribers of each topic: one map each for channels, patterns and shard channels. */
  readonly #receivers = [0, 1, 2].map(() => new Map<string, Set<Subscriber>>());
  readonly #deliveries: StepRunner;
  #cancelGroupCheck: Cancel | undefined;

  constructor(options: PubSubOptions) {
    this.#options = options;
    this.#deliveries = new StepRunner(options.clock);
  }

  /**
   * Subscribes to topics, or unsubscribes from them. Once the groups confirm the change, calls
   * `onChanged` for each topic, and then `done`. Allows one change at a time for each subscriber.
   */
  change(
    subscriber: Subscriber,
    topics: readonly string[],
    isSubscribing: boolean,
    callbacks: { onChanged(topic: string): void; readonly done: OnConfirmed },
  ): void {
    const changed = topics.filter((topic) => this.#setRegistered(subscriber, topic, isSubscribing));
    const finish: OnConfirmed = (error) => {
      subscriber.cancelChange = undefined;
      if (error !== undefined && isSubscribing) {
        for (const topic of changed) this.#setRegistered(subscriber, topic, false);
        return callbacks.done(error);
      }
      for (const topic of topics) {
        // Check `registered` again for each topic, since a reply may have closed the connection.
        this.#setActive(subscriber, topic, subscriber.registered.has(topic));
        callbacks.onChanged(topic);
      }
      callbacks.done();
    };
    if (changed.length === 0) return finish();
    this.#subscribers.add(subscriber);
    const isOverLimit = this.#patternCount > patternsMax || this.#topicBytes > topicBytesMax;
    if (isSubscribing && isOverLimit) finish(tooManyTopics);
    else subscriber.cancelChange = this.#confirm(finish, () => subscriber.connection.kill());
  }

  remove(subscriber: Subscriber): void {
    if (!this.#subscribers.delete(subscriber)) return;
    subscriber.cancelChange?.();
    for (const topics of subscriber.active)
      for (const topic of topics) this.#setActive(subscriber, topic, false);
    if (subscriber.registered.size === 0) return;
    for (const topic of subscriber.registered) this.#setRegistered(subscriber, topic, false);
    for (const link of this.#links.values()) link.update();
  }

  stop(): void {
    this.#deliveries.stop();
    this.#cancelGroupCheck?.();
    for (const link of this.#links.values()) link.stop();
  }

  /** Registers or unregisters a subscriber for a topic. Returns whether anything changed. */
  #setRegistered({ registered }: Subscriber, topic: string, isRegistered: boolean): boolean {
    if (registered.has(topic) === isRegistered) return false;
    const sign = isRegistered ? 1 : -1;
    const count = (this.#subscriberCounts.get(topic) ?? 0) + sign;
    if (isRegistered) registered.add(topic);
    else registered.delete(topic);
    if (count > 0) this.#subscriberCounts.set(topic, count);
    else this.#subscriberCounts.delete(topic);
    if (count === Number(isRegistered)) {
      this.#topicBytes += sign * bytesOf(topic);
      if (kindOf(topic) === topicKind.pattern) this.#patternCount += sign;
    }
    for (const link of this.#links.values()) link.markChanged(topic);
    return true;
  }

  #setActive(subscriber: Subscriber, topic: string, isActive: boolean): void {
    const activeTopics = subscriber.active[kindOf(topic)];
    const receiversByTopic = this.#receivers[kindOf(topic)]!;
    const receivers = receiversByTopic.get(topic) ?? new Set();
    if (isActive) {
      activeTopics.add(topic);
      receiversByTopic.set(topic, receivers.add(subscriber));
    } else {
      activeTopics.delete(topic);
      if (receivers.delete(subscriber) && receivers.size === 0) receiversByTopic.delete(topic);
    }
  }

  /** Calls `done` when the groups have confirmed the current subscriber counts. */
  #confirm(done: OnConfirmed, onTimeout: () => void): Cancel {
    const { clock } = this.#options;
    const links = this.#refreshLinks();
    const [first, ...others] = links;
    const pending = new Set(links);
    const cancels = [clock.schedule(confirmTimeoutMs, onTimeout)];
    const cancel = () => cancels.forEach((cancelOne) => cancelOne());
    let firstError: Reply | undefined;
    const settle = (link: GroupLink, error?: Reply) => {
      if (link === first) firstError = error;
      if (!pending.delete(link) || pending.size > 0) return;
      cancel();
      // A restarted process learns of the other groups only while it replays its own group's log.
      const hasNewGroup = this.#refreshLinks().some((other) => !links.includes(other));
      if (hasNewGroup && firstError === undefined) cancels.push(this.#confirm(done, onTimeout));
      else done(firstError);
    };
    if (others.length > 0)
      cancels.push(clock.schedule(otherGroupsTimeoutMs, () => others.forEach((l) => settle(l))));
    for (const link of pending) cancels.push(link.confirm((error) => settle(link, error)));
    return cancel;
  }

  /** Returns a link for each group. Checks for new groups while there are subscriptions. */
  #refreshLinks(): GroupLink[] {
    const { groupLogs, clock } = this.#options;
    const names = groupLogs.names();
    for (const [group, link] of this.#links) {
      if (names.includes(group)) continue;
      link.stop();
      this.#links.delete(group);
    }
    this.#cancelGroupCheck ??= clock.schedule(groupCheckMs, () => {
      this.#cancelGroupCheck = undefined;
      if (this.#subscriberCounts.size > 0) this.#refreshLinks();
    });
    return names.map((group) => this.#links.get(group) ?? this.#openLink(group));
  }

  #openLink(group: string): GroupLink {
    const { groupLogs, clock, random } = this.#options;
    const randomPart = () => Math.floor(random() * 2 ** 32).toString(36);
    const link = new GroupLink({
      group,
      id: (this.#id ??= `${randomPart()}-${randomPart()}`),
      groupLogs,
      clock,
      counts: this.#subscriberCounts,
      onMessage: (topic, message) => this.#deliver(topic, message),
      deliver: (steps) =>
        this.#deliveries.run(withPauses(steps), (outcome) => {
          if (outcome.type === 'threw') throw outcome.error;
        }),
      onGap: (reason) => this.#closeAll(reason),
    });
    this.#links.set(group, link);
    link.update();
    return link;
  }

  *#deliver(topic: string, message: Uint8Array): Steps<void> {
    const kind = kindOf(topic);
    const content = [nameReplyOf(topic), bulk(message)];
    const send = (receivers: Iterable<Subscriber>, header: readonly Reply[]) => {
      const push = pushReply([...header, ...content]);
      for (const { connection } of receivers) connection.pushMessage(push);
    };
    const receivers = this.#receivers[kind]!.get(topic);
    if (receivers !== undefined) send(receivers, [messageWords[kind]]);
    if (kind !== topicKind.channel) return;
    for (const [pattern, patternReceivers] of this.#receivers[topicKind.pattern]!) {
      const glob = new Glob(pattern.slice(1));
      if (glob.start(topic.slice(1)) ?? (yield* glob.finish()))
        send(patternReceivers, [messageWords[topicKind.pattern], nameReplyOf(pattern)]);
      if (isPauseDue()) yield;
    }
  }

  #closeAll(reason: string): void {
    const affectedSubscribers = [...this.#subscribers].filter(
      ({ isSubscribed, cancelChange }) => isSubscribed || cancelChange !== undefined,
    );
    if (affectedSubscribers.length > 0)
      this.#options.report(`closed ${affectedSubscribers.length} subscribers, because ${reason}`);
    for (const { connection } of affectedSubscribers) connection.kill();
  }
}
