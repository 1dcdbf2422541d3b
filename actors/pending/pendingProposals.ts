/**
 * Tracks local proposals until their outcome is known. The entry applied at a proposal's index
 * settles it: `done` if it is the proposed entry, otherwise `notDone`. After a timeout the outcome
 * is `unknown` (§8).
 */
import type { Entry } from '../../machines/entry.js';
import { type EntryOutcome, notDone, type Settle, unknown } from '../outcome.js';
import type { Cancel, Clock } from '../time/clock.js';
import { Numbered } from './numbered.js';

interface Pending {
  readonly index: number;
  readonly term: number;
  readonly settle: Settle;
  readonly deadlineMs: number;
  /**
   * A proposal from an earlier term at the same index. It was truncated locally, but another server
   * may still commit it.
   */
  readonly earlier: Pending | undefined;
}

export class PendingProposals {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** The latest proposal at each index. All indexes are above `lastApplied`. */
  readonly #waiting = new Numbered<Pending>();
  #cancel: Cancel | undefined;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  add(index: number, term: number, settle: Settle): void {
    const deadlineMs = this.#clock.monotonicMs() + this.#timeoutMs;
    const earlier = this.#waiting.get(index);
    this.#waiting.set(index, { index, term, settle, deadlineMs, earlier });
    this.#cancel ??= this.#clock.schedule(this.#timeoutMs, () => this.#expire());
  }

  /** The number of pending proposals. */
  get size(): number {
    return this.#waiting.all().flatMap(inOrder).length;
  }

  /** Settles the proposals at an applied entry's index. Only a matching term gets `outcome`. */
  applied({ index, term }: Entry, outcome: EntryOutcome): void {
    let pending = this.#waiting.take(index);
    for (; pending !== undefined; pending = pending.earlier) {
      const isThis = pending.term === term;
      pending.settle(isThis ? outcome : notDone('another entry took its place in the log'));
    }
  }

  /**
   * Settles the proposals up to `index` as `unknown`, because a snapshot replaced their entries.
   */
  covered(index: number): void {
    const covered = this.#takeOut((pending) => pending.index <= index);
    for (const { settle } of covered) settle(unknown('a snapshot took its place in the log'));
  }

  /** Settles all proposals as `unknown`, because the server is stopping. */
  abandon(reason: string): void {
    this.#cancel?.();
    this.#cancel = undefined;
    for (const { settle } of this.#takeOut(() => true)) settle(unknown(reason));
  }

  /** Settles the proposals that have timed out, and schedules the next check. */
  #expire(): void {
    const nowMs = this.#clock.monotonicMs();
    const late = this.#takeOut(({ deadlineMs }) => deadlineMs <= nowMs);
    const deadlinesMs = this.#waiting.all().map((latest) => inOrder(latest)[0]!.deadlineMs);
    const nextMs = deadlinesMs.reduce((least, ms) => Math.min(least, ms), Infinity);
    this.#cancel =
      nextMs === Infinity ? undefined : this.#clock.schedule(nextMs - nowMs, () => this.#expire());
    for (const { settle } of late) settle(unknown(`no answer within ${this.#timeoutMs} ms`));
  }

  /** Removes and returns the proposals that match a predicate. */
  #takeOut(isOut: (pending: Pending) => boolean): Pending[] {
    const out: Pending[] = [];
    for (const latest of this.#waiting.all()) {
      const all = inOrder(latest);
      const staying = all.filter((pending) => !isOut(pending));
      if (staying.length === all.length) continue;
      out.push(...all.filter(isOut));
      this.#waiting.take(latest.index);
      let earlier: Pending | undefined;
      for (const pending of staying) earlier = { ...pending, earlier };
      if (earlier !== undefined) this.#waiting.set(latest.index, earlier);
    }
    return out;
  }
}

/** Returns the proposals at one index, oldest first. */
function inOrder(latest: Pending): Pending[] {
  const all: Pending[] = [];
  for (let pending: Pending | undefined = latest; pending !== undefined; pending = pending.earlier)
    all.unshift(pending);
  return all;
}
