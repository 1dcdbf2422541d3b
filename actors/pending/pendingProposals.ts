/**
 * Tracks local proposals until their outcome is known. A proposal is settled when an entry is
 * applied at its index. The outcome is `done` if that entry is the proposed entry, and `notDone`
 * otherwise. After a timeout the outcome is `unknown` (§8).
 */

import { pushAll } from '../../machines/arrays.js';
import type { Entry } from '../../machines/entry.js';
import { type EntryOutcome, notDone, type SettleCallback, unknown } from '../outcome.js';
import type { Cancel, Clock } from '../time/clock.js';
import { SequenceMap } from './sequenceMap.js';

interface PendingProposal {
  readonly index: number;
  readonly term: number;
  readonly settle: SettleCallback;
  readonly deadlineMs: number;
  /** An earlier term's proposal for the same index. It was truncated here, but may yet commit. */
  readonly earlier: PendingProposal | undefined;
}

export class PendingProposals {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** The latest proposal at each index. All indexes are above `lastApplied`. */
  readonly #byIndex = new SequenceMap<PendingProposal>();
  #cancelTimer: Cancel | undefined;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  add(index: number, term: number, settle: SettleCallback): void {
    const deadlineMs = this.#clock.monotonicMs() + this.#timeoutMs;
    const earlier = this.#byIndex.get(index);
    this.#byIndex.set(index, { index, term, settle, deadlineMs, earlier });
    this.#cancelTimer ??= this.#clock.schedule(this.#timeoutMs, () => this.#settleTimedOut());
  }

  get size(): number {
    return this.#byIndex.all().flatMap(oldestFirst).length;
  }

  /** Settles the proposals for an applied index. Only the one in the entry's term has succeeded. */
  onApplied({ index, term }: Entry, outcome: EntryOutcome): void {
    let pending = this.#byIndex.take(index);
    for (; pending !== undefined; pending = pending.earlier) {
      const isProposedEntry = pending.term === term;
      pending.settle(
        isProposedEntry ? outcome : notDone('another entry took its place in the log'),
      );
    }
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
    const expired = this.#removeWhere(({ deadlineMs }) => deadlineMs <= nowMs);
    const deadlinesMs = this.#byIndex.all().map((latest) => oldestFirst(latest)[0]!.deadlineMs);
    const nextMs = deadlinesMs.reduce((earliest, ms) => Math.min(earliest, ms), Infinity);
    this.#cancelTimer =
      nextMs === Infinity
        ? undefined
        : this.#clock.schedule(nextMs - nowMs, () => this.#settleTimedOut());
    for (const { settle } of expired) settle(unknown(`no answer within ${this.#timeoutMs} ms`));
  }

  #removeWhere(matches: (pending: PendingProposal) => boolean): PendingProposal[] {
    const removed: PendingProposal[] = [];
    for (const latest of this.#byIndex.all()) {
      const proposalsAtIndex = oldestFirst(latest);
      const kept = proposalsAtIndex.filter((pending) => !matches(pending));
      if (kept.length === proposalsAtIndex.length) continue;
      pushAll(removed, proposalsAtIndex.filter(matches));
      this.#byIndex.take(latest.index);
      let earlier: PendingProposal | undefined;
      for (const pending of kept) earlier = { ...pending, earlier };
      if (earlier !== undefined) this.#byIndex.set(latest.index, earlier);
    }
    return removed;
  }
}

function oldestFirst(latest: PendingProposal): PendingProposal[] {
  const proposalsAtIndex: PendingProposal[] = [];
  for (
    let pending: PendingProposal | undefined = latest;
    pending !== undefined;
    pending = pending.earlier
  )
    proposalsAtIndex.unshift(pending);
  return proposalsAtIndex;
}
