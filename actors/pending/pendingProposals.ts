/**
 * What has been proposed here and not been answered. A proposal is settled by what gets applied at
 * its index: its own entry (done) or another (not done). When neither happens in time nobody knows
 * (§8).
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
   * One of an earlier term at the same index: gone from our log, but another server may yet commit
   * it.
   */
  readonly earlier: Pending | undefined;
}

export class PendingProposals {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** By index, the latest. All of them are behind what is applied. */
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

  /** How many wait. */
  get size(): number {
    return this.#waiting.all().flatMap(inOrder).length;
  }

  /** `entry` was applied, with this outcome if it is what was proposed. */
  applied({ index, term }: Entry, outcome: EntryOutcome): void {
    let pending = this.#waiting.take(index);
    for (; pending !== undefined; pending = pending.earlier) {
      const isThis = pending.term === term;
      pending.settle(isThis ? outcome : notDone('another entry took its place in the log'));
    }
  }

  /**
   * A snapshot has taken the place of everything up to `index`: what it did with it is not told.
   */
  covered(index: number): void {
    const covered = this.#takeOut((pending) => pending.index <= index);
    for (const { settle } of covered) settle(unknown('a snapshot took its place in the log'));
  }

  /** Nothing more will be applied here. */
  abandon(reason: string): void {
    this.#cancel?.();
    this.#cancel = undefined;
    for (const { settle } of this.#takeOut(() => true)) settle(unknown(reason));
  }

  /** Ends those that waited too long, and comes back for the next. */
  #expire(): void {
    const nowMs = this.#clock.monotonicMs();
    const late = this.#takeOut(({ deadlineMs }) => deadlineMs <= nowMs);
    const deadlinesMs = this.#waiting.all().map((latest) => inOrder(latest)[0]!.deadlineMs);
    const nextMs = deadlinesMs.reduce((least, ms) => Math.min(least, ms), Infinity);
    this.#cancel =
      nextMs === Infinity ? undefined : this.#clock.schedule(nextMs - nowMs, () => this.#expire());
    for (const { settle } of late) settle(unknown(`no answer within ${this.#timeoutMs} ms`));
  }

  /** Takes out those of which `isOut` says so. */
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

/** Those at one index, the oldest first. */
function inOrder(latest: Pending): Pending[] {
  const all: Pending[] = [];
  for (let pending: Pending | undefined = latest; pending !== undefined; pending = pending.earlier)
    all.unshift(pending);
  return all;
}
