/** Sends the messages in the outbox (`state/outbox.ts`) to their receivers. Runs on the leader. */

import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { backoffMs, scheduleRetry } from '../../../actors/time/retry.js';
import type { SystemCommand } from '../activities/systemCommand.js';
import type { InstanceStore } from '../state/instanceStore.js';
import { type NumberedMessage, type Watermark, watermarksOf } from '../state/outbox.js';
import { isExtended } from './links.js';

/** Executes a command at least once, in the group that owns its shard. */
export type RouteCommand<C = SystemCommand> = (
  command: C,
  done: (isApplied: boolean, result?: unknown) => void,
) => void;

/** The result of `deliverExtended` if some of its messages must wait. */
interface PartialDelivery {
  readonly received?: readonly Watermark[];
}

export class OutboxSender {
  readonly #leaderContext: LeaderContext<SystemCommand>;
  readonly #getStore: () => InstanceStore;
  readonly #route: RouteCommand | undefined;
  /** The destination shards for which a batch of messages is in flight or not yet confirmed. */
  readonly #busyShards = new Set<number>();
  /** How often in a row each shard has taken none of its messages. */
  readonly #refusals = new Map<number, number>();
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
  ) {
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
    for (const to of outbox.destinations()) {
      if (serves(to) ? this.#isFlushing : this.#busyShards.has(to)) continue;
      const messages = outbox.batchFor(to, serves);
      if (messages.length === 0) continue;
      if (serves(to)) this.#flush();
      else this.#sendToGroup(to, messages);
    }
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

  #sendToGroup(to: number, messages: readonly NumberedMessage[]): void {
    this.#busyShards.add(to);
    const { release, charts } = this.#getStore();
    const command = {
      kind: messages.some(isExtended) ? 'deliverExtended' : 'deliver',
      messages,
      release,
      charts: charts?.packed.active.id,
    } as const;
    this.#route?.(command, (isApplied, result) => {
      const sent = watermarksOf(messages);
      const { received = isApplied ? sent : [] } = Object(result) as PartialDelivery;
      const refusals = this.#refusals.get(to) ?? 0;
      this.#refusals.set(to, isApplied && received.length === 0 ? refusals + 1 : 0);
      // An empty confirmation moves a channel that waits behind those that the batch left out.
      const rotates =
        received !== sent && this.#getStore().outbox.channelCountFor(to) > sent.length;
      const waiting = rotates ? sent.map(([from]): Watermark => [from, to, 0]) : [];
      if (received.length > 0) return this.#confirm([...waiting, ...received]);
      const release = () => (rotates ? this.#confirm(waiting) : this.#busyShards.delete(to));
      this.#continueAfter(isApplied, release, backoffMs('fullReceiver', refusals));
    });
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
