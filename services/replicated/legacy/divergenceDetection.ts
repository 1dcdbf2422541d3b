/**
 * Detects replicas that have diverged, while the log has no seals (`hashSeals.ts`). The leader
 * writes a digest of its state to the log, and a server whose own digest differs stops.
 */

import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { CannotApply } from '../../../actors/applying/stateMachine.js';
import type { Cancel } from '../../../actors/time/clock.js';
import type { SystemCommand } from '../activities/systemCommand.js';
import { formatDigest, type StateDigest } from '../state/instance.js';

export class DigestProposer {
  readonly #leaderContext: LeaderContext<SystemCommand>;
  readonly #digests: RecentDigests;
  readonly #intervalMs: number;
  #cancelTimer: Cancel | undefined;
  /** The last digest proposed. An unchanged digest is not proposed again. */
  #lastProposedDigest: string | undefined;

  constructor(
    leaderContext: LeaderContext<SystemCommand>,
    digests: RecentDigests,
    intervalMs: number,
  ) {
    this.#leaderContext = leaderContext;
    this.#digests = digests;
    this.#intervalMs = intervalMs;
    this.schedule();
  }

  /** Schedules a proposal of the state digest, unless one is pending. Called after each command. */
  schedule(delayMs = this.#intervalMs): void {
    this.#cancelTimer ??= this.#leaderContext.clock.schedule(delayMs, () => {
      this.#cancelTimer = undefined;
      const { lastIndex: index } = this.#digests;
      const latest = this.#digests.get(index);
      const digest = latest && formatDigest(latest);
      if (digest === undefined || digest === this.#lastProposedDigest) return;
      this.#lastProposedDigest = digest;
      this.#leaderContext.propose({ kind: 'check', index, digest });
    });
  }

  scheduleNow(): void {
    this.stop();
    this.schedule(0);
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }
}

/** Throws {@link CannotApply} if this server's digest at `index` differs from the leader's. */
export function assertSameDigest(
  digests: RecentDigests,
  { index, digest: leaderDigest }: SystemCommand & { readonly kind: 'check' },
  term: number,
): void {
  const localDigest = digests.get(index);
  if (localDigest === undefined || formatDigest(localDigest) === leaderDigest) return;
  throw new CannotApply(
    'RAFT_DIVERGED',
    `after entry ${index} the state digest is ${formatDigest(localDigest)} here, but ` +
      `${leaderDigest} on the leader of term ${term}: the machines are nondeterministic or ` +
      'differ between servers. Restart all servers with the same code. If that code cannot give ' +
      'the same results, set rewriteHistoryBeforeMs to the present time. ' +
      'Do not delete any data folder',
  );
}

/** A ring buffer of digests by log index, since the leader's digest arrives some entries later. */
export class RecentDigests {
  readonly #indexes: Float64Array;
  readonly #digestHalves: Int32Array;
  #lastIndex = 0;

  constructor(size = 4_096) {
    this.#indexes = new Float64Array(size);
    this.#digestHalves = new Int32Array(2 * size);
  }

  /** The index of the latest command; 0 before the first. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  record(index: number, { low, high }: StateDigest): void {
    const slot = index % this.#indexes.length;
    this.#indexes[slot] = index;
    this.#digestHalves[2 * slot] = low;
    this.#digestHalves[2 * slot + 1] = high;
    this.#lastIndex = index;
  }

  /** Returns the digest after the command at `index`, or undefined if none is recorded. */
  get(index: number): StateDigest | undefined {
    const slot = index % this.#indexes.length;
    if (index === 0 || this.#indexes[slot] !== index) return undefined;
    return { low: this.#digestHalves[2 * slot]!, high: this.#digestHalves[2 * slot + 1]! };
  }

  clear(): void {
    this.#indexes.fill(0);
    this.#lastIndex = 0;
  }
}
