/**
 * The leader's task that removes finished instances before `finalKeptMs` is over, while accepted
 * work would otherwise wait for memory. Those that are next to expire go first. Their keys stay
 * used, so the removal only ends the time in which a final state can be read.
 *
 * Another group of the process may be the one that needs the memory, and it gives no notice. So the
 * task polls while its group has finished instances and a limit.
 */
import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { supports } from '../../../actors/capabilities.js';
import type { Cancel } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import { bytesOf } from '../model/state/instanceBytes.js';
import { commandLimits } from '../model/state/instanceCommand.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import { type GroupMemory, reserveFraction } from '../model/state/memoryBudget.js';
import type { RemoveFinishedCommand } from '../model/systemCommand.js';

/** The share of the used memory that one command frees, so that few instances go needlessly. */
const freedFraction = 1 / 32;
const warningIntervalMs = 10 * 60 * 1_000;

export interface EarlyRemovalOptions {
  readonly leaderContext: LeaderContext<RemoveFinishedCommand>;
  readonly getStore: () => InstanceStore;
  readonly getMemory: () => Pick<GroupMemory, 'usedBytes' | 'own'> | undefined;
  /** Whether accepted work has used up the reserve. */
  readonly isBeyondReserve: () => boolean;
  /** Receives the size of a removal, at most once in ten minutes. */
  readonly onRemoval: (count: number) => void;
}

export class EarlyRemoval {
  readonly #options: EarlyRemovalOptions;
  /** Whether a poll or a proposal is pending. */
  #isBusy = false;
  #isStopped = false;
  #cancelPoll: Cancel | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: EarlyRemovalOptions) {
    this.#options = options;
    this.reconcile();
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    const { leaderContext, getStore, getMemory } = this.#options;
    if (this.#isBusy || this.#isStopped || getStore().finishedBytes === 0) return;
    if (getMemory() === undefined || !supports(getStore().semanticsLevel, 'safeCalls')) return;
    this.#isBusy = true;
    this.#cancelPoll = scheduleRetry(leaderContext.clock, 'background', () => this.#poll());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelPoll?.();
  }

  #poll(): void {
    if (this.#isStopped) return;
    const { leaderContext, getStore, getMemory, isBeyondReserve, onRemoval } = this.#options;
    const { clock } = leaderContext;
    const { receipts, revision } = getStore();
    const addresses = receipts.isFull || isBeyondReserve() ? this.#nextAddresses() : [];
    const rest = (): void => {
      this.#isBusy = false;
      this.reconcile();
    };
    if (addresses.length === 0) return rest();
    if (clock.monotonicMs() - this.#warnedMs >= warningIntervalMs) {
      this.#warnedMs = clock.monotonicMs();
      onRemoval(addresses.length);
    }
    leaderContext.propose({ kind: 'removeFinished', addresses }, (isApplied) => {
      const hasRemoved = isApplied && getStore().revision > revision;
      // Other servers report their memory only now and then, so their need waits for the next poll.
      if (hasRemoved && isBeyondOwnReserve(getMemory()?.own)) clock.defer(() => this.#poll());
      else rest();
    });
  }

  #nextAddresses(): string[] {
    const store = this.#options.getStore();
    let bytesLeft = freedFraction * this.#options.getMemory()!.usedBytes;
    const addresses: string[] = [];
    for (const { address } of store.timerQueue.nextRemovals(commandLimits.removalsMax)) {
      if (bytesLeft <= 0) break;
      bytesLeft -= bytesOf(store.get(address));
      addresses.push(address);
    }
    return addresses;
  }
}

function isBeyondOwnReserve(own: GroupMemory['own']): boolean {
  const kinds = ['bytes', 'heapBytes'] as const;
  return kinds.some((it) => own && own.used[it] > (1 + reserveFraction) * own.limit[it]);
}
