/**
 * Sends the messages in the outbox (`state/outbox.ts`) to their receivers. Runs on the leader.
 *
 * Each command takes a turn at its receiver, so only one is in flight for each group: a `flush` for
 * this one, and for each other one a `deliver` with the batches of several shards. A shard whose
 * batch has thrown or was refused gets commands of its own until it takes a message, so that it
 * delays no other shard. The shards whose owners are unknown, as in a new group, share one command
 * in flight too. Otherwise all their commands would arrive together once the plan is known.
 *
 * A missing response says nothing about a shard, so those shards share a command again. The
 * receiver may only be slow, and a retry for each shard would fill its log faster than it applies
 * entries (a retry storm).
 */

import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { backoffMs, scheduleRetry } from '../../../actors/time/retry.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import {
  lengthOf,
  messageLimits,
  type NumberedMessage,
  rotationOf,
  type Watermark,
  watermarksOf,
} from '../model/state/outbox.js';
import type { SystemCommand } from '../model/systemCommand.js';
import { isExtended } from '../step/messages/links.js';

/**
 * Executes a command at least once, in `group` or else in the group that owns its shard. A command
 * that is not applied has a result only if its group has not responded.
 */
export type RouteCommand<C = SystemCommand> = (
  command: C,
  done: (isApplied: boolean, result?: unknown) => void,
  group?: string,
) => void;

/** Returns the group that probably owns a shard. */
export type GroupOf = (shard: number) => string | undefined;

/** The result of a delivery if some of its messages must wait. */
interface PartialDelivery {
  readonly received?: readonly Watermark[];
}

/** The batches of one command, by their shards. */
interface Delivery {
  readonly batches: Map<number, readonly NumberedMessage[]>;
  length: number;
}

export class OutboxSender {
  readonly #leaderContext: LeaderContext<SystemCommand>;
  readonly #getStore: () => InstanceStore;
  readonly #route: RouteCommand | undefined;
  readonly #groupOf: GroupOf | undefined;
  /** The destination shards for which a batch of messages is in flight or not yet confirmed. */
  readonly #busyShards = new Set<number>();
  readonly #busyGroups = new Set<string>();
  /** The length from which a group's next command takes no further batch. */
  readonly #lengthLimits = new Map<string, number>();
  /** The shards that get commands of their own, and how often in a row each has refused one. */
  readonly #refusals = new Map<number, number>();
  /** The shards whose latest command got no response. They go last, as others may have moved. */
  readonly #unanswered = new Set<number>();
  readonly #getFlushPauseMs: () => number;
  #unconfirmed: Watermark[] = [];
  #isConfirming = false;
  #isFlushing = false;
  /** The shard of the command that waits until its owner is known. */
  #discoveringShard: number | undefined;
  #isScheduled = false;
  #isStopped = false;

  constructor(
    leaderContext: LeaderContext<SystemCommand>,
    getStore: () => InstanceStore,
    route: RouteCommand | undefined,
    getFlushPauseMs: () => number,
    groupOf?: GroupOf,
  ) {
    this.#groupOf = groupOf;
    this.#getFlushPauseMs = getFlushPauseMs;
    this.#leaderContext = leaderContext;
    this.#getStore = getStore;
    this.#route = route;
    this.reconcile();
  }

  /** Schedules the sending of the messages in the outbox. Called after each applied log entry. */
  reconcile(): void {
    if (this.#isScheduled || this.#getStore().outbox.length === 0) return;
    this.#isScheduled = true;
    this.#leaderContext.clock.defer(() => {
      this.#isScheduled = false;
      if (!this.#isStopped) this.#sendWaiting();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #sendWaiting(): void {
    const { outbox, serves } = this.#getStore();
    const deliveries = new Map<string, Delivery>();
    const others = outbox.destinations().filter((to) => !this.#unanswered.has(to));
    for (const to of [...others, ...this.#unanswered]) {
      if (serves(to) ? this.#isFlushing : this.#busyShards.has(to)) continue;
      const groupOf = serves(to) || this.#refusals.has(to) ? undefined : this.#groupOf;
      const group = groupOf?.(to);
      const isUnknown = groupOf !== undefined && group === undefined;
      if (isUnknown && this.#discoveringShard !== undefined) continue;
      if (group !== undefined && !this.#hasRoom(group, deliveries.get(group))) continue;
      const messages = outbox.batchFor(to, serves);
      this.#unanswered.delete(to);
      if (messages.length === 0) continue;
      if (isUnknown) this.#discoveringShard = to;
      if (serves(to)) this.#flush();
      else if (group === undefined) this.#sendToShard(to, messages);
      else {
        const delivery = deliveries.get(group) ?? { batches: new Map(), length: 0 };
        deliveries.set(group, delivery);
        delivery.batches.set(to, messages);
        for (const message of messages) delivery.length += lengthOf(message);
      }
    }
    for (const [group, delivery] of deliveries) this.#sendToGroup(group, delivery);
  }

  #hasRoom(group: string, delivery: Delivery | undefined): boolean {
    if (delivery === undefined) return !this.#busyGroups.has(group);
    return delivery.length < this.#lengthLimitOf(group);
  }

  #lengthLimitOf(group: string): number {
    return Math.min(this.#lengthLimits.get(group) ?? Infinity, messageLimits.batchLengthMax);
  }

  #flush(): void {
    this.#isFlushing = true;
    this.#leaderContext.propose({ kind: 'flush' }, (isApplied) =>
      this.#continueAfter(
        isApplied,
        () => {
          this.#isFlushing = false;
        },
        this.#getFlushPauseMs(),
      ),
    );
  }

  #sendToGroup(group: string, { batches, length }: Delivery): void {
    const shards = [...batches.keys()];
    this.#busyGroups.add(group);
    for (const to of shards) this.#busyShards.add(to);
    this.#send([...batches.values()].flat(), group, (received = [], isPartial, isUnanswered) => {
      if (isUnanswered) return this.#retryTogether(group, shards);
      const accepting = new Set(received.map(([, to]) => to));
      const reachedCount = shards.findLastIndex((to) => accepting.has(to)) + 1 || shards.length;
      // Batches beyond the end of the receiver's turn would only fill its log.
      const lengthMin = reachedCount < shards.length ? 0 : this.#lengthLimitOf(group);
      this.#lengthLimits.set(
        group,
        Math.max(lengthMin, (2 * length * reachedCount) / shards.length),
      );
      const waiting = [...batches].flatMap(([to, messages], position) => {
        if (accepting.has(to)) return isPartial ? this.#rotationOf(to, messages) : [];
        if (position < reachedCount) this.#refusals.set(to, 0);
        this.#busyShards.delete(to);
        return [];
      });
      this.#busyGroups.delete(group);
      this.#confirm([...waiting, ...received]);
      this.reconcile();
    });
  }

  #retryTogether(group: string, shards: readonly number[]): void {
    this.#continueAfter(false, () => {
      this.#busyGroups.delete(group);
      for (const to of shards) {
        this.#busyShards.delete(to);
        this.#unanswered.add(to);
      }
    });
  }

  #sendToShard(to: number, messages: readonly NumberedMessage[]): void {
    this.#busyShards.add(to);
    this.#send(messages, undefined, (received, isPartial, isUnanswered) => {
      if (to === this.#discoveringShard) this.#discoveringShard = undefined;
      if (received?.length) {
        this.#refusals.delete(to);
        return this.#confirm([...(isPartial ? this.#rotationOf(to, messages) : []), ...received]);
      }
      const refusals = this.#refusals.get(to) ?? 0;
      // A shard without a known owner stays alone, or it would hold up the other such shards.
      if (isUnanswered && this.#groupOf?.(to) !== undefined) this.#refusals.delete(to);
      else this.#refusals.set(to, received === undefined ? 0 : refusals + 1);
      const release = () =>
        this.#getStore().outbox.channelCountFor(to) > 1
          ? this.#confirm(rotationOf(messages, this.#leaderContext.clock.wallMs()))
          : this.#busyShards.delete(to);
      this.#continueAfter(received !== undefined, release, backoffMs('fullReceiver', refusals));
    });
  }

  /** Returns the confirmations that move a batch's channels behind those that it left out. */
  #rotationOf(to: number, messages: readonly NumberedMessage[]): Watermark[] {
    const rotation = rotationOf(messages);
    return this.#getStore().outbox.channelCountFor(to) > rotation.length ? rotation : [];
  }

  /** Calls `done` with what has arrived, or with undefined if the command has failed. */
  #send(
    messages: readonly NumberedMessage[],
    group: string | undefined,
    done: (
      received: readonly Watermark[] | undefined,
      isPartial: boolean,
      isUnanswered?: boolean,
    ) => void,
  ): void {
    const { machinesVersion, charts } = this.#getStore();
    const command = {
      kind: messages.some(isExtended) ? 'deliverExtended' : 'deliver',
      messages,
      release: machinesVersion,
      charts: charts?.packed.active.id,
      isDivisible: true,
    } as const;
    const onResult = (isApplied: boolean, result?: unknown): void => {
      const { received } = Object(result) as PartialDelivery;
      if (isApplied) done(received ?? watermarksOf(messages), received !== undefined);
      else done(undefined, true, result !== undefined);
    };
    this.#route?.(command, onResult, group);
  }

  /** Removes delivered messages from the outbox. If the command is lost, they are sent again. */
  #confirm(further: readonly Watermark[] = []): void {
    for (const watermark of further) this.#unconfirmed.push(watermark);
    if (this.#isConfirming || this.#isStopped || this.#unconfirmed.length === 0) return;
    const watermarks = this.#unconfirmed;
    this.#unconfirmed = [];
    this.#isConfirming = true;
    this.#leaderContext.propose({ kind: 'delivered', watermarks }, (isApplied) =>
      this.#continueAfter(isApplied, () => {
        this.#isConfirming = false;
        for (const [, to] of watermarks) this.#busyShards.delete(to);
        this.#confirm();
      }),
    );
  }

  /** Calls `release` and then sends more messages, after `pauseMs` or a failure's backoff. */
  #continueAfter(hasSucceeded: boolean, release: () => void, pauseMs = 0): void {
    if (this.#isStopped) return;
    const resume = () => {
      release();
      this.reconcile();
    };
    const { clock } = this.#leaderContext;
    if (!hasSucceeded) scheduleRetry(clock, 'proposal', resume);
    else if (pauseMs === 0) clock.defer(resume);
    else clock.schedule(pauseMs, resume);
  }
}
