/**
 * Sends the messages in the outbox (`state/outbox.ts`) to their receivers. Runs on the leader.
 *
 * Each command takes a turn at its receiver, so the commands in flight are bounded. Otherwise
 * retries could fill a slow receiver's log faster than it applies entries (a retry storm).
 *
 * - This group gets one `flush`, and each other group one `deliver` that several shards share.
 * - A shard whose batch has thrown or was refused gets commands of its own until it takes a
 *   message, so that it does not delay the shared command. Each group gets `soloCommandsMax` of
 *   these. They follow no redirect, so a moving shard occupies a place for only one round trip.
 * - All shards whose owners are unknown, as in a new group, take turns with one command.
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
import { isAsk } from '../step/messages/questions.js';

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

/** The maximum number of commands for single shards that are in flight to one group. */
const soloCommandsMax = 3;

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
  /** The number of commands for single shards in flight, by their group if it is known. */
  readonly #soloCounts = new Map<string | undefined, number>();
  /** The shards whose latest command failed, oldest first. They go last, for fairness. */
  readonly #retryQueue = new Set<number>();
  readonly #getFlushPauseMs: () => number;
  #unconfirmed: Watermark[] = [];
  #isConfirming = false;
  #isFlushing = false;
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
    if (this.#isStopped || this.#isScheduled || this.#getStore().outbox.length === 0) return;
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
    const others = outbox.destinations().filter((to) => !this.#retryQueue.has(to));
    for (const to of [...others, ...this.#retryQueue]) {
      if (serves(to) ? this.#isFlushing : this.#busyShards.has(to)) continue;
      const group = serves(to) ? undefined : this.#groupOf?.(to);
      const isSolo = group === undefined || this.#refusals.has(to);
      const hasRoom = isSolo
        ? this.#hasSoloRoom(group)
        : this.#hasRoom(group, deliveries.get(group));
      if (!hasRoom && !serves(to)) continue;
      const messages = outbox.batchFor(to, serves);
      this.#retryQueue.delete(to);
      if (messages.length === 0) continue;
      if (serves(to)) this.#flush();
      else if (isSolo) this.#sendToShard(to, group, messages);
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

  #hasSoloRoom(group: string | undefined): boolean {
    // Without `groupOf`, a limit would let one unavailable group hold up all others.
    if (this.#groupOf === undefined) return true;
    return (this.#soloCounts.get(group) ?? 0) < (group === undefined ? 1 : soloCommandsMax);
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
      // Only the shards before the first accepting one have certainly had their turn. A later one
      // proves nothing, because the receiver reports duplicates even after its turn has ended.
      const refusedCount =
        accepting.size === 0 ? shards.length : shards.findIndex((to) => accepting.has(to));
      const reachedCount = refusedCount + accepting.size;
      // Batches beyond the end of the receiver's turn would only fill its log.
      const lengthMin = reachedCount < shards.length ? 0 : this.#lengthLimitOf(group);
      this.#lengthLimits.set(
        group,
        Math.max(lengthMin, (2 * length * reachedCount) / shards.length),
      );
      const waiting = [...batches].flatMap(([to, messages], position) => {
        if (accepting.has(to)) return isPartial ? this.#rotationOf(to, messages) : [];
        if (position < refusedCount) {
          this.#refusals.set(to, 0);
          this.#retryQueue.add(to);
        }
        this.#busyShards.delete(to);
        return [];
      });
      this.#busyGroups.delete(group);
      this.#confirm([...waiting, ...received]);
      this.reconcile();
    });
  }

  /** A missing response says nothing about a shard, so the shards share a command again. */
  #retryTogether(group: string, shards: readonly number[]): void {
    this.#continueAfter(false, () => {
      this.#busyGroups.delete(group);
      for (const to of shards) {
        this.#busyShards.delete(to);
        this.#retryQueue.add(to);
      }
    });
  }

  #sendToShard(to: number, group: string | undefined, messages: readonly NumberedMessage[]): void {
    this.#busyShards.add(to);
    this.#soloCounts.set(group, (this.#soloCounts.get(group) ?? 0) + 1);
    this.#send(messages, group, (received, isPartial) => {
      this.#soloCounts.set(group, this.#soloCounts.get(group)! - 1);
      this.reconcile();
      if (received?.length) {
        this.#refusals.delete(to);
        return this.#confirm([...(isPartial ? this.#rotationOf(to, messages) : []), ...received]);
      }
      const refusals = this.#refusals.get(to) ?? 0;
      if (received !== undefined) this.#refusals.set(to, refusals + 1);
      this.#retryQueue.add(to);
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
    const kindWithoutAsks = messages.some(isExtended) ? 'deliverExtended' : 'deliver';
    const command = {
      kind: messages.some(isAsk) ? 'deliverAsks' : kindWithoutAsks,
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
