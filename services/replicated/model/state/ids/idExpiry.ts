/**
 * The leader's task that expires ids. It puts each decision into the log, so only the leader's
 * retention and its knowledge of the servers' memory count.
 *
 * If memory is nearly full, the oldest ids expire early, down to `keptMsMin`. So they count
 * as free for instances and migrations. If it is full nevertheless, new ids are refused. Neither
 * happens while the ids take a small share of the limit, because that would risk duplicates and
 * free almost nothing.
 *
 * The memory of other groups and servers changes without notice, so the task polls if it has to
 * respect their limits. Otherwise it sleeps until an id is due or the state changes, which lets a
 * test cluster skip idle time.
 */
import type { LeaderContext } from '../../../../../actors/applying/leaderContext.js';
import { supports } from '../../../../../actors/capabilities.js';
import type { Cancel } from '../../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../../actors/time/retry.js';
import type { IdStatistics } from '../../../../operations/monitoring/machineOverview.js';
import type { InstanceStore } from '../instanceStore.js';
import { type GroupMemory, isHeapShort } from '../memoryBudget.js';
import { type ExpireIdsCommand, type Receipts, receiptLimits } from './receipts.js';

export const idKeptMsDefault = 24 * 60 * 60 * 1_000;

/** The part of the limit that early expiry keeps free. */
const freeFraction = 0.03;
/** New ids are accepted this far above the limit, like the events that finish accepted work. */
export const overdraftFraction = 1 / 8;
/** New data may take this much of the memory of old ids before they have expired. */
export const expiryLagBytesMax = 32 * 1024 * 1024;
/** The part of the limit that the ids of all groups may always take. */
const protectedFraction = 0.1;
/** The limit for the ids of a group whose process has no `maxmemory`, as under `createServer`. */
const embeddedBytesMax = 1024 * 1024 * 1024;
const warningIntervalMs = 10 * 60 * 1_000;
/** Bounds the delay of an expiry after a jump of the wall clock. */
const sleepMsMax = 60 * 60 * 1_000;

type IdMemory = Pick<GroupMemory, 'usedBytes' | 'leastFreeBytes'> & Partial<GroupMemory>;

export interface IdExpiryOptions {
  readonly leaderContext: LeaderContext<ExpireIdsCommand>;
  readonly idKeptMs: number;
  readonly getStore: () => InstanceStore;
  readonly getMemory: () => IdMemory | undefined;
  /** Receives the age of the ids that expire early, at most once in ten minutes. */
  readonly onEarlyExpiry: (ms: number) => void;
}

export class IdExpiry {
  readonly #options: IdExpiryOptions;
  /** Whether a poll or a proposal is pending. It is false during a sleep. */
  #isBusy = false;
  #isStopped = false;
  #cancelPoll: Cancel | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: IdExpiryOptions) {
    this.#options = options;
    this.reconcile();
  }

  /** Call it whenever the state may have changed. It polls only while the group has ids. */
  reconcile(): void {
    if (this.#isBusy || this.#isStopped) return;
    const { receipts, semanticsLevel } = this.#options.getStore();
    if (
      !supports(semanticsLevel, 'packedIds') ||
      (receipts.count === 0 && !receipts.shortage.isFull)
    )
      return;
    this.#isBusy = true;
    this.#cancelPoll?.();
    const { clock } = this.#options.leaderContext;
    this.#cancelPoll = scheduleRetry(clock, 'background', () => this.#poll());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelPoll?.();
  }

  /** Waits until the oldest id can expire, early or as usual. */
  #sleep(ageMs: number): void {
    const { leaderContext, idKeptMs } = this.#options;
    const dueAgeMs = ageMs < receiptLimits.keptMsMin ? receiptLimits.keptMsMin : idKeptMs;
    const delayMs = Math.min(dueAgeMs - ageMs, sleepMsMax);
    this.#isBusy = false;
    this.#cancelPoll = leaderContext.clock.schedule(delayMs, () => this.reconcile());
  }

  #poll(): void {
    if (this.#isStopped) return;
    const { leaderContext, idKeptMs, getStore, getMemory, onEarlyExpiry } = this.#options;
    const { clock } = leaderContext;
    const oldestMs = (): number => getStore().receipts.oldestMs(getStore().serves);
    const nowMs = Math.floor(clock.wallMs());
    const ageMs = nowMs - oldestMs();
    const [store, memory] = [getStore(), getMemory()];
    const expirableBytes = expirableIdBytes(store, memory, nowMs);
    const command = nextExpiry(store.receipts, ageMs, idKeptMs, memory, expirableBytes);
    const rest = (): void => {
      this.#isBusy = false;
      this.reconcile();
    };
    if (command === undefined) return memory === undefined ? this.#sleep(ageMs) : rest();
    if (command.isEarly === true && nowMs - this.#warnedMs >= warningIntervalMs) {
      this.#warnedMs = nowMs;
      onEarlyExpiry(ageMs);
    }
    leaderContext.propose(command, (isApplied) => {
      const isUrgent =
        command.isFull === true || command.count === receiptLimits.expiredPerEntryMax;
      const hasBacklog = isUrgent && oldestMs() <= nowMs - command.keptMs;
      if (isApplied && hasBacklog) clock.defer(() => this.#poll());
      else rest();
    });
  }
}

/** Returns the memory that early expiry would free if other data needed it. */
export function expirableIdBytes(
  { receipts, serves }: InstanceStore,
  memory: IdMemory | undefined,
  nowMs: number,
): number {
  const bytes = memory === undefined ? 0 : unprotectedBytesOf(receipts.bytes, memory);
  return bytes > 0 ? Math.min(bytes, receipts.oldBytes(nowMs, serves)) : 0;
}

/** Ids are outside the heap, so their expiry does not help if instances have filled that. */
function limitBytesOf({ usedBytes, leastFreeBytes, own }: IdMemory): number {
  return isHeapShort(own) ? own!.limit.bytes : usedBytes + leastFreeBytes;
}

function unprotectedBytesOf(idBytes: number, memory: IdMemory): number {
  return idBytes - (protectedFraction * limitBytesOf(memory)) / (memory.groupCountMax ?? 1);
}

/** Returns the command that is due, if any. `ageMs` is the age of the oldest id. */
export function nextExpiry(
  { bytes, count, shortage }: Pick<Receipts, 'bytes' | 'count' | 'shortage'>,
  ageMs: number,
  idKeptMs: number,
  memory: IdMemory = { usedBytes: bytes, leastFreeBytes: embeddedBytesMax - bytes },
  expirableBytes = 0,
): ExpireIdsCommand | undefined {
  const { keptMsMin, expiredPerEntryMax } = receiptLimits;
  const [limitBytes, unprotectedBytes] = [limitBytesOf(memory), unprotectedBytesOf(bytes, memory)];
  const leastFreeBytes = limitBytes - memory.usedBytes;
  const excessBytes =
    unprotectedBytes > 0 && count > 0
      ? Math.min(unprotectedBytes, freeFraction * limitBytes - leastFreeBytes)
      : 0;
  const overdraftBytes = -leastFreeBytes - Math.min(expirableBytes, expiryLagBytesMax);
  const isFull = excessBytes > 0 && overdraftBytes > overdraftFraction * limitBytes;
  const usual = { kind: 'expireIds', keptMs: idKeptMs, count: expiredPerEntryMax, isFull } as const;
  if (excessBytes > 0 && ageMs >= keptMsMin && idKeptMs > keptMsMin) {
    const excessCount = Math.min(expiredPerEntryMax, Math.ceil((excessBytes * count) / bytes));
    // Ids far beyond their retention, as after a long stop, may free enough.
    if (ageMs < idKeptMs + keptMsMin)
      return { ...usual, keptMs: keptMsMin, count: excessCount, isEarly: true };
  }
  return ageMs >= idKeptMs || isFull !== (shortage.isFull === true) ? usual : undefined;
}

export function idStatistics(receipts: Receipts, idKeptMs: number, nowMs: number): IdStatistics {
  const { count, bytes, shortage } = receipts;
  const { forgottenUntilMs = Number.NEGATIVE_INFINITY } = shortage;
  const keptMs = Math.min(idKeptMs, nowMs - forgottenUntilMs);
  return { count, bytes, keptMs, isShortened: keptMs < idKeptMs };
}
