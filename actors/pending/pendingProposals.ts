/**
 * Tracks local proposals until their outcome is known. A proposal is settled when an entry is
 * applied at its index. The outcome is `done` if that entry is the proposed entry, and `notDone`
 * otherwise. After a timeout the outcome is `unknown` (§8).
 */

import { minOf, pushAll } from '../../machines/basics/arrays.js';
import type { Entry } from '../../machines/state/entry.js';
import { type EntryOutcome, notDone, type SettleCallback, unknown } from '../outcome.js';
import type { Cancel } from '../time/clock.js';
import type { TimeoutClock } from '../time/requestClock.js';
import { SequenceMap } from './sequenceMap.js';

interface PendingProposal {
  readonly index: number;
  readonly term: number;
  readonly settle: SettleCallback;
  readonly deadlineMs: number;
  /** A proposal from an earlier term at the same index. Another leader may yet commit it. */
  readonly earlierProposal: PendingProposal | undefined;
}

export class PendingProposals {
  readonly #clock: TimeoutClock;
  readonly #timeoutMs: number;
  /** The latest proposal at each index. All indexes are above `lastApplied`. */
  readonly #proposalsByIndex = new SequenceMap<PendingProposal>();
  #appliedTerm = 0;
  #cancelTimer: Cancel | undefined;

  constructor(clock: TimeoutClock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  add(index: number, term: number, settle: SettleCallback): void {
    const deadlineMs = this.#clock.monotonicMs() + this.#timeoutMs;
    const earlierProposal = this.#proposalsByIndex.get(index);
    this.#proposalsByIndex.set(index, {
      index,
      term,
      settle,
      deadlineMs,
      earlierProposal,
    });
    this.#cancelTimer ??= this.#clock.schedule(this.#timeoutMs, () => this.#settleTimedOut());
  }

  get size(): number {
    return this.#proposalsByIndex.all().flatMap(oldestFirst).length;
  }

  /** Settles the proposals at this entry's index. Only one made in the entry's term succeeds. */
  onApplied({ index, term }: Entry, outcome: EntryOutcome): void {
    let pending = this.#proposalsByIndex.take(index);
    for (; pending !== undefined; pending = pending.earlierProposal) {
      const isProposedEntry = pending.term === term;
      pending.settle(
        isProposedEntry ? outcome : notDone('another entry took its place in the log'),
      );
    }
  }

  /**
   * Settles the proposals of earlier terms as `notDone`, once an entry of `term` has been applied.
   * They cannot follow that entry, because terms never decrease along a log.
   */
  rejectBefore(term: number): void {
    if (term <= this.#appliedTerm) return;
    this.#appliedTerm = term;
    for (const { settle } of this.#removeWhere((proposal) => proposal.term < term))
      settle(notDone('an entry of a later term was committed before it'));
  }

  /** Settles the proposals up to `index` as `unknown`: a snapshot replaced their entries. */
  onSnapshotInstalled(index: number): void {
    const coveredProposals = this.#removeWhere((pending) => pending.index <= index);
    for (const { settle } of coveredProposals)
      settle(unknown('a snapshot took its place in the log'));
  }

  /** Settles all proposals as `unknown`, because the server is stopping. */
  abandon(reason: string): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    for (const { settle } of this.#removeWhere(() => true)) settle(unknown(reason));
  }

  #settleTimedOut(): void {
    const nowMs = this.#clock.monotonicMs();
    const expiredProposals = this.#removeWhere(({ deadlineMs }) => deadlineMs <= nowMs);
    const deadlinesMs = this.#proposalsByIndex
      .all()
      .map((latest) => oldestFirst(latest)[0]!.deadlineMs);
    const nextDeadlineMs = minOf(deadlinesMs);
    this.#cancelTimer =
      nextDeadlineMs === Infinity
        ? undefined
        : this.#clock.schedule(nextDeadlineMs - nowMs, () => this.#settleTimedOut());
    for (const { settle } of expiredProposals)
      settle(unknown(`no answer within ${this.#timeoutMs} ms`));
  }

  #removeWhere(matches: (pending: PendingProposal) => boolean): PendingProposal[] {
    const removedProposals: PendingProposal[] = [];
    for (const latest of this.#proposalsByIndex.all()) {
      const proposalsAtIndex = oldestFirst(latest);
      const keptProposals = proposalsAtIndex.filter((pending) => !matches(pending));
      if (keptProposals.length === proposalsAtIndex.length) continue;
      pushAll(removedProposals, proposalsAtIndex.filter(matches));
      this.#proposalsByIndex.take(latest.index);
      let chainHead: PendingProposal | undefined;
      for (const pending of keptProposals) chainHead = { ...pending, earlierProposal: chainHead };
      if (chainHead !== undefined) this.#proposalsByIndex.set(latest.index, chainHead);
    }
    return removedProposals;
  }
}

function oldestFirst(latest: PendingProposal): PendingProposal[] {
  const proposalsAtIndex: PendingProposal[] = [];
  for (
    let pending: PendingProposal | undefined = latest;
    pending !== undefined;
    pending = pending.earlierProposal
  )
    proposalsAtIndex.unshift(pending);
  return proposalsAtIndex;
}
