/**
 * Verifies the entries that have no seals (`hashSeals.ts`). Their leaders wrote digests of the
 * state to the log, and a server whose own digest differs stops. The leader that raises such a log
 * to the floor writes the last digest.
 */

import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { formatDigest, type StateDigest } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { SystemCommand } from '../../model/systemCommand.js';
import { historyError } from './hashSeals.js';

export interface DigestHost {
  getStore(): InstanceStore;
  wallMs(): number;
}

export class DigestChecks {
  readonly #host: DigestHost;
  readonly #digests = new RecentDigests();
  /** The entry after which the replayed state differs from the log's latest digest, or 0. */
  #differsAfter = 0;
  /** Whether the log has switched to seals, and no digest covers the entries before that yet. */
  #lacksDigest = false;

  constructor(host: DigestHost) {
    this.#host = host;
  }

  /** Returns the digest that the leader must propose, if the log lacks its last one. */
  dueCommand(): SystemCommand | undefined {
    if (!this.#lacksDigest) return undefined;
    const index = this.#digests.lastIndex;
    const latest = this.#digests.get(index);
    return latest && { kind: 'check', index, digest: formatDigest(latest) };
  }

  onCommand(index: number): void {
    this.#digests.record(index, this.#host.getStore().digest);
  }

  /** Call it when a log that has instances switches to seals. */
  requireDigest(): void {
    this.#lacksDigest = true;
  }

  onDigest(
    check: SystemCommand & { readonly kind: 'check' },
    term: number,
    mode: 'live' | 'replayed' | 'ignored',
  ): void {
    this.#lacksDigest = false;
    if (mode === 'live') return assertSameDigest(this.#digests, check, term);
    // In a replay only the last digest counts. An earlier one may come from machines that were
    // replaced under a release that did not check replays.
    const own = this.#digests.get(check.index);
    if (own !== undefined && mode === 'replayed')
      this.#differsAfter = formatDigest(own) === check.digest ? 0 : check.index;
  }

  onRestore(): void {
    this.#digests.clear();
    this.#differsAfter = 0;
  }

  /** No seal may record a state that a digest in the log contradicts. */
  beforeEntry(): void {
    if (this.#differsAfter > 0 && this.#host.getStore().isBounded) this.assertReplayMatches();
  }

  /** Without seals, a replayed state is verified only at the end of the replay. */
  isVerified(isReplaying: boolean): boolean {
    return this.#differsAfter === 0 && (!isReplaying || this.#host.getStore().isBounded);
  }

  assertReplayMatches(): void {
    if (this.#differsAfter === 0) return;
    const index = this.#differsAfter;
    const problem = `have reached another state after entry ${index} than the log records`;
    throw historyError(problem, this.#host.wallMs());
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
