/** Registers this process's subscriptions in one group, and fetches that group's messages. */

import type { Steps } from '../../../../actors/applying/slicing.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { backoffMs, scheduleRetry } from '../../../../actors/time/retry.js';
import type { GroupLogs, PortOutcome } from '../../../platform/redis/commandPort.js';
import { latin1 } from '../../../platform/redis/protocol/latin1.js';
import { type Reply, replyType } from '../../../platform/redis/protocol/reply.js';
import { encodeUpdate } from '../../store/commands/pubSubCommands.js';
import type { TopicCount } from '../../store/groupState/subscriptions.js';
import {
  decodePollResult,
  encodePoll,
  endOfEntry,
  type FeedPosition,
  gapReply,
} from '../../store/messagePoll.js';

export interface GroupLinkOptions {
  readonly group: string;
  /** The id under which this process registers its subscriptions in the group. */
  readonly id: string;
  readonly groupLogs: GroupLogs;
  readonly clock: Clock;
  /** The number of subscribers for each topic. Topics without subscribers are omitted. */
  readonly counts: ReadonlyMap<string, number>;
  readonly onMessage: (topic: string, message: Uint8Array) => Steps<void>;
  /** Runs deliveries in order and in slices, because matching many patterns can take long. */
  readonly deliver: (steps: Steps<void>) => void;
  /** Called when messages may have been lost. */
  readonly onGap: (reason: string) => void;
}

/** Called once the group has confirmed the subscriptions, or with an error if it rejects them. */
export type OnConfirmed = (error?: Reply) => void;

const renewalMs = 1_000;
const updateBytesMax = 256 * 1024;

export class GroupLink {
  readonly #options: GroupLinkOptions;
  /** The topics whose subscriber counts have changed, and may not have reached the group yet. */
  readonly #changedTopics: Set<string>;
  /** Maps each pending `confirm` callback to the number of the update that it awaits, once sent. */
  readonly #pendingConfirms = new Map<OnConfirmed, number | undefined>();
  #sequence = 0;
  /** How far the group's messages have been read. Undefined while idle or not yet registered. */
  #position: FeedPosition | undefined;
  #isUpdating = false;
  #isStopped = false;
  #cancelUpdate: Cancel | undefined;

  constructor(options: GroupLinkOptions) {
    this.#options = options;
    this.#changedTopics = new Set(options.counts.keys());
  }

  /** Notes that a topic's subscriber count has changed. The next `update` sends it to the group. */
  markChanged(topic: string): void {
    this.#changedTopics.add(topic);
  }

  /**
   * Calls `onConfirmed` once the group has applied the current subscriber counts, and all earlier
   * messages have been delivered. Returns a function that cancels the callback.
   */
  confirm(onConfirmed: OnConfirmed): Cancel {
    this.#pendingConfirms.set(onConfirmed, undefined);
    this.update();
    return () => void this.#pendingConfirms.delete(onConfirmed);
  }

  /** Sends the changed counts and renews the registration. At most one update is in flight. */
  update(): void {
    if (this.#isUpdating || this.#isStopped) return;
    const { group, id, groupLogs, counts } = this.#options;
    this.#cancelUpdate?.();
    if (counts.size + this.#changedTopics.size + this.#pendingConfirms.size === 0) {
      this.#position = undefined;
      return;
    }
    const changes: TopicCount[] = [];
    let bytes = 0;
    for (const topic of this.#changedTopics) {
      if ((bytes += topic.length + 32) > updateBytesMax) break;
      changes.push([topic, counts.get(topic) ?? 0]);
      this.#changedTopics.delete(topic);
    }
    const sequence = ++this.#sequence;
    for (const [callback, awaitedSequence] of this.#changedTopics.size === 0
      ? this.#pendingConfirms
      : [])
      this.#pendingConfirms.set(callback, awaitedSequence ?? sequence);
    const position = this.#position;
    const isFirst = position === undefined;
    const receivedIndex = position?.index ?? 0;
    this.#isUpdating = true;
    groupLogs.execute(
      group,
      encodeUpdate({ id, sequence, isFirst, receivedIndex, changes }),
      (outcome) => this.#onUpdated(outcome, changes, position),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#position = undefined;
    this.#cancelUpdate?.();
  }

  /** Handles an update's outcome. `position` is the feed position when the update was sent. */
  #onUpdated(
    outcome: PortOutcome,
    changes: readonly TopicCount[],
    position: FeedPosition | undefined,
  ): void {
    if (this.#isStopped) return;
    let delayMs = backoffMs('failover');
    if (outcome.type !== 'done' || outcome.value[0] !== replyType.integer) {
      for (const [topic] of changes) this.#changedTopics.add(topic);
      for (const callback of this.#pendingConfirms.keys())
        this.#pendingConfirms.set(callback, undefined);
      if (outcome.type === 'done') {
        delayMs = renewalMs;
        this.#settleConfirms(() => true, outcome.value);
      }
    } else if (latin1(outcome.value, 1) === '0') {
      this.#restart('has not heard from this process for too long');
    } else if (position !== undefined && outcome.index <= position.index) {
      this.#restart('has lost log entries');
    } else {
      if (position === undefined) this.#poll(endOfEntry(outcome.index - 1));
      const isDue =
        this.#changedTopics.size > 0 || [...this.#pendingConfirms.values()].includes(undefined);
      delayMs = isDue ? 0 : renewalMs;
    }
    this.#isUpdating = false;
    if (delayMs === 0) this.update();
    else this.#cancelUpdate = this.#options.clock.schedule(delayMs, () => this.update());
  }

  #poll(after: FeedPosition): void {
    const { group, id, groupLogs, clock } = this.#options;
    const unlessSuperseded = (run: () => void) => () => {
      if (this.#position === after) run();
    };
    this.#position = after;
    // Defer the response. A local group may respond synchronously, which could starve socket I/O.
    groupLogs.watch(group, encodePoll({ id, after }), (outcome) =>
      clock.defer(
        unlessSuperseded(() => {
          const type = outcome.type === 'done' ? outcome.value[0] : undefined;
          if (outcome.type === 'done' && type === replyType.array)
            this.#options.deliver(this.#receive(outcome.value, after));
          else if (type === gapReply[0]) this.#restart('no longer has all messages');
          else
            scheduleRetry(
              clock,
              'failover',
              unlessSuperseded(() => this.#poll(after)),
            );
        }),
      ),
    );
  }

  /** Backpressure: the next poll starts when all messages of this one have been delivered. */
  *#receive(reply: Reply, after: FeedPosition): Steps<void> {
    const { items, end } = decodePollResult(reply);
    for (const item of items) {
      if ('topic' in item) yield* this.#options.onMessage(item.topic, item.message);
      else
        this.#settleConfirms(
          (awaitedSequence) => awaitedSequence !== undefined && awaitedSequence <= item.sequence,
        );
    }
    if (this.#position === after) this.#poll(end);
  }

  #settleConfirms(
    shouldSettle: (awaitedSequence: number | undefined) => boolean,
    error?: Reply,
  ): void {
    const settledConfirms = [...this.#pendingConfirms].filter(([, awaitedSequence]) =>
      shouldSettle(awaitedSequence),
    );
    for (const [callback] of settledConfirms)
      if (this.#pendingConfirms.delete(callback)) callback(error);
  }

  #restart(reason: string): void {
    this.#position = undefined;
    this.#options.onGap(`group ${this.#options.group} ${reason}`);
  }
}
