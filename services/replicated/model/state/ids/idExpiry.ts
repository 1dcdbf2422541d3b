/**
 * The leader's task that expires ids. It puts each decision into the log, so only the leader's
 * retention and its knowledge of the servers' memory count.
 *
 * No id expires early. If memory is full, `speculation/memoryGuard.ts` refuses the ids of new work.
 * An eighth above the limit, this task marks the ids as full: then only an event for a running
 * workflow can have a new id. Neither happens while the ids take a small share of the limit,
 * because that would free almost nothing.
 *
 * The memory of other groups and servers changes without notice, so the task polls if it has to
 * respect their limits. Otherwise it sleeps until an id is due or the state changes, which lets a
 * test cluster skip idle time.
 */
import type { LeaderContext } from '../../../../../actors/applying/leaderContext.js';
import type { Cancel } from '../../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../../actors/time/retry.js';
import type { InstanceStore } from '../instanceStore.js';
import { type GroupMemory, isHeapShort } from '../memoryBudget.js';
import { type ExpireIdsCommand, receiptLimits } from './receipts.js';

/** A week, because payment providers repeat their webhooks for three days. */
export const idKeptMsDefault = 7 * 24 * 60 * 60 * 1_000;

/** This far above the limit, the ids count as full. */
export const overdraftFraction = 1 / 8;
/** This far above the limit, only an event that ends its workflow can have a new id. */
export const workflowOverdraftFraction = 1 / 2;
/** The part of the limit that the ids of all groups may always take. */
const protectedFraction = 0.1;
/** The limit for the ids of a group whose process has no `maxmemory`, as under `createServer`. */
const embeddedBytesMax = 1024 * 1024 * 1024;
/** Bounds the delay of an expiry after a jump of the wall clock. */
const sleepMsMax = 60 * 60 * 1_000;

type IdMemory = Pick<GroupMemory, 'usedBytes' | 'leastFreeBytes'> & Partial<GroupMemory>;

export interface IdExpiryOptions {
  readonly leaderContext: LeaderContext<ExpireIdsCommand>;
  readonly idKeptMs: number;
  readonly getStore: () => InstanceStore;
  readonly getMemory: () => IdMemory | undefined;
}

export class IdExpiry {
  readonly #options: IdExpiryOptions;
  /** Whether a poll or a proposal is pending. It is false during a sleep. */
  #isBusy = false;
  #isStopped = false;
  #cancelPoll: Cancel | undefined;

  constructor(options: IdExpiryOptions) {
    this.#options = options;
    this.reconcile();
  }

  /** Call it whenever the state may have changed. It polls only while the group has ids. */
  reconcile(): void {
    if (this.#isBusy || this.#isStopped) return;
    const { receipts } = this.#options.getStore();
    if (receipts.count === 0 && !receipts.isFull) return;
    this.#isBusy = true;
    this.#cancelPoll?.();
    const { clock } = this.#options.leaderContext;
    this.#cancelPoll = scheduleRetry(clock, 'background', () => this.#poll());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelPoll?.();
  }

  #sleep(delayMs: number): void {
    const { clock } = this.#options.leaderContext;
    this.#isBusy = false;
    this.#cancelPoll = clock.schedule(Math.min(delayMs, sleepMsMax), () => this.reconcile());
  }

  #poll(): void {
    if (this.#isStopped) return;
    const { leaderContext, idKeptMs: keptMs, getStore, getMemory } = this.#options;
    const { clock } = leaderContext;
    const nowMs = Math.floor(clock.wallMs());
    const delayMs = (): number =>
      getStore().receipts.nextExpiryMs(keptMs, getStore().serves) - nowMs;
    const [{ receipts }, memory] = [getStore(), getMemory()];
    const isFull = areIdsFull(receipts.bytes, memory);
    const rest = (): void => {
      this.#isBusy = false;
      this.reconcile();
    };
    if (isFull === receipts.isFull && delayMs() > 0)
      return memory === undefined ? this.#sleep(delayMs()) : rest();
    const count = receiptLimits.expiredPerEntryMax;
    leaderContext.propose({ kind: 'expireIds', keptMs, count, isFull }, (isApplied) => {
      if (isApplied && delayMs() <= 0) clock.defer(() => this.#poll());
      else rest();
    });
  }
}

/** Ids are outside the heap, so refusing them does not help if instances have filled that. */
function limitBytesOf({ usedBytes, leastFreeBytes, own }: IdMemory): number {
  return isHeapShort(own) ? own!.limit.bytes : usedBytes + leastFreeBytes;
}

/** Whether a group's ids take so much of the limit that new ones may be refused. */
export function exceedsIdShare(idBytes: number, memory: IdMemory): boolean {
  return idBytes > (protectedFraction * limitBytesOf(memory)) / (memory.groupCountMax ?? 1);
}

/** Whether a group must refuse all new ids but those for running workflows. */
export function areIdsFull(
  idBytes: number,
  memory: IdMemory = { usedBytes: idBytes, leastFreeBytes: embeddedBytesMax - idBytes },
  overdraft = overdraftFraction,
): boolean {
  const isOverdrawn = memory.usedBytes > (1 + overdraft) * limitBytesOf(memory);
  return isOverdrawn && exceedsIdShare(idBytes, memory);
}
