/** A manual clock for asynchronous code: promises settle between its timers. */

import { RaftError } from '../actors/raftError.js';
import { type Cancel } from '../actors/time/clock.js';
import { minOf } from '../machines/basics/arrays.js';
import { nextEventLoopTick } from '../testing/cluster/nodeTick.js';
import { ManualClock } from './manualClock.js';
import { check } from './runs/programChecks.js';

export class VirtualTime extends ManualClock {
  readonly #deadlines = new Set<number>();

  override schedule(ms: number, run: () => void): Cancel {
    this.#deadlines.add(this.monotonicMs() + Math.max(0, ms));
    return super.schedule(ms, run);
  }

  /** Runs all that happens within `ms`, or up to the first instant at which `isOver` holds. */
  async pass(ms = 0, isOver = (): boolean => false): Promise<void> {
    const endMs = this.monotonicMs() + ms;
    for (;;) {
      do {
        this.advance(0);
        for (const atMs of this.#deadlines)
          if (atMs <= this.monotonicMs()) this.#deadlines.delete(atMs);
        await nextEventLoopTick();
      } while (this.deferred > 0 || this.#deadlines.has(this.monotonicMs()));
      if (isOver() || this.monotonicMs() >= endMs) return;
      this.stall(minOf([endMs, ...this.#deadlines]) - this.monotonicMs());
    }
  }

  /** Lets time pass until a call has ended. */
  async finish<T>(call: Promise<T>): Promise<T> {
    let hasEnded = false;
    const onEnded = (): void => void (hasEnded = true);
    call.then(onEnded, onEnded);
    await this.pass(120_000, () => hasEnded);
    check(hasEnded, 'a call never ends');
    return call;
  }

  /** Like `finish`, but resolves with the error of the call, if it has one. */
  errorOf(call: Promise<unknown>): Promise<RaftError | undefined> {
    return this.finish(
      call.then(
        () => undefined,
        (error: RaftError) => error,
      ),
    );
  }
}
