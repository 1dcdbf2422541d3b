/**
 * Flow control by the followers' apply lag.
 *
 * A follower acknowledges an entry once it has stored it, so commits do not slow down a leader that
 * applies faster. The followers would become unready, and none could take over soon. So they report
 * their lag in each successful response.
 *
 * While no quorum keeps up, the leader spends only a share of its time on new commands. It never
 * stops, so a light load is not delayed by followers that replay a long log or run a long entry.
 * A leader that has used less than its share has credit, so a burst passes at full speed.
 */

import { transferTarget } from '../../machines/rules/transfer.js';
import type { ServerContext, ServerEvent } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import { type AppendEntriesResponse, applyLagMsOf } from '../../machines/state/messages.js';
import { isQuorum } from '../../machines/state/quorum.js';

/** A follower is behind if its committed, unapplied entries span this much log time, in ms. */
const lagMsMax = 200;
/** The lag, in ms, from which the balancer of leaders waits. A restore counts as this lag. */
export const replayLagMs = 1_000;
/** A follower that has been silent for this long, in ms, does not count as keeping up. */
const reportAgeMsMax = 1_000;
const throttledShare = 1 / 4;
/** The work that a throttled leader may do ahead of its share, in ms. */
const burstMs = 20;
/** The most credit, in ms of work. It lasts for 4 s at full speed. */
const creditMsMax = 3_000;
/** Limits the wait after one long entry, in ms of work. */
const debtMsMax = 200;
/** A follower that lacks this many committed entries may not get them within a transfer. */
const missingEntriesMax = 1_000;

/** Returns the log time that a server's committed, unapplied entries span, in ms. */
export function measureApplyLagMs(
  { log, commitIndex }: ServerContext,
  lastApplied: number,
): number {
  // While a snapshot is restored, the log lacks the next entry to apply.
  if (lastApplied < log.base.index) return replayLagMs;
  const [first, last] = [log.entryAt(lastApplied + 1), log.entryAt(commitIndex)];
  return first && last ? Math.max(0, Math.floor(last.stampMs - first.stampMs)) : 0;
}

export class ApplyLagThrottle {
  readonly #server: { readonly id: ServerId; readonly workMs: number };
  readonly #reports = new Map<ServerId, AppendEntriesResponse>();
  #isThrottled = false;
  /** A leaky bucket: the work beyond the leader's share, as of the statechart's latest step. */
  #debtMs = -creditMsMax;
  #workMs = 0;
  #atMs = 0;

  constructor(server: { readonly id: ServerId; readonly workMs: number }) {
    this.#server = server;
  }

  /** The most work that the log may hold when a command is admitted, in ms. It can be negative. */
  get backlogMsMax(): number {
    if (!this.#isThrottled) return Infinity;
    return burstMs - this.#debtMs - (this.#server.workMs - this.#workMs);
  }

  /** The log time that a follower has yet to apply, in ms, as it last told this leader. */
  lagMsOf(id: ServerId): number {
    const report = this.#reports.get(id);
    return report === undefined ? 0 : applyLagMsOf(report);
  }

  /** Returns a voter that keeps up, if the statechart would hand over to one that does not. */
  betterSuccessor(context: ServerContext, atMs: number): ServerId | undefined {
    const event = { type: 'TransferLeadership', to: undefined, atMs } as const;
    const usual = transferTarget(context, event);
    if (usual === undefined || this.lagMsOf(usual) < lagMsMax) return undefined;
    return transferTarget(context, event, (id) => {
      const missingCount = context.commitIndex - context.leadership!.progress[id]!.matchIndex;
      return this.lagMsOf(id) < lagMsMax && missingCount < missingEntriesMax;
    });
  }

  onStep(event: ServerEvent, { leadership, configuration }: ServerContext): void {
    const isReport = event.type === 'AppendEntriesResponse' && event.success;
    if (isReport) this.#reports.set(event.from, event);
    else if (!this.#isThrottled) return;
    const { atMs } = event;
    const { workMs } = this.#server;
    const debtMs = this.#debtMs + workMs - this.#workMs - throttledShare * (atMs - this.#atMs);
    this.#debtMs = Math.min(this.#isThrottled ? debtMsMax : 0, Math.max(-creditMsMax, debtMs));
    [this.#workMs, this.#atMs] = [workMs, atMs];
    if (!this.#isThrottled && isReport && applyLagMsOf(event) < lagMsMax) return;
    this.#isThrottled = leadership !== undefined && !isQuorum(configuration.voters, this.#keepsUp);
  }

  readonly #keepsUp = (id: ServerId): boolean => {
    const report = this.#reports.get(id);
    if (report === undefined) return id === this.#server.id;
    return applyLagMsOf(report) < lagMsMax && this.#atMs - report.atMs < reportAgeMsMax;
  };
}
