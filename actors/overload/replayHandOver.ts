/**
 * Makes a new leader hand over while it replays its log, if a follower has applied everything.
 *
 * An election compares logs, not applied states, so a server that has just restarted or joined can
 * win. It answers no request until it has applied its no-op, which can take minutes.
 *
 * A follower that replays reports its lag (`applyLag.ts`), so no leader hands over while all
 * servers replay or run one long entry. The successor may hand back, for example because it lacks
 * the active charts, so each further attempt waits longer.
 */
import type { ServerContext } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import { type AppendEntriesResponse, applyLagMsOf } from '../../machines/state/messages.js';
import { backoffMs, type RetryPolicy } from '../time/retry.js';

export interface ReplayingServer {
  readonly lastApplied: number;
  readonly isCatchingUp: boolean;
  transferLeadership(to: ServerId): string | undefined;
}

/** How long a follower must be ahead. It may learn the commit index only after its first report. */
const waitPolicy: RetryPolicy = { firstMs: 500, maxMs: 16_000 };

export class ReplayHandOver {
  readonly #server: ReplayingServer;
  readonly #aheadSinceMs = new Map<ServerId, number>();
  #attemptCount = 0;

  constructor(server: ReplayingServer) {
    this.#server = server;
  }

  onElected(): void {
    this.#aheadSinceMs.clear();
  }

  /** Call it after the step for a response, but before the step's effects. */
  onResponse(response: AppendEntriesResponse, { leadership, commitIndex }: ServerContext): void {
    if (leadership === undefined) return;
    const { noOpIndex, progress } = leadership;
    if (this.#server.lastApplied >= noOpIndex) return void (this.#attemptCount = 0);
    // A leader that waits for a commit is as far as its followers.
    if (commitIndex < noOpIndex || !this.#server.isCatchingUp) return this.#aheadSinceMs.clear();
    const { from, success, atMs } = response;
    const isAhead =
      success && applyLagMsOf(response) === 0 && (progress[from]?.matchIndex ?? 0) >= noOpIndex;
    if (!isAhead) return void this.#aheadSinceMs.delete(from);
    const sinceMs = this.#aheadSinceMs.get(from) ?? atMs;
    this.#aheadSinceMs.set(from, sinceMs);
    if (atMs - sinceMs < backoffMs(waitPolicy, this.#attemptCount)) return;
    this.#aheadSinceMs.delete(from);
    if (this.#server.transferLeadership(from) === undefined) this.#attemptCount++;
  }
}
