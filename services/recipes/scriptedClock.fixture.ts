/** For tests: a clock that moves when it is told to. */
import type { Clock } from '../../actors/time/clock.js';
import { rightClock } from '../../sim/time/rightClock.js';
import { VirtualClock } from '../../sim/time/virtualClock.js';
import { settled } from './simulatedFronts.fixture.js';

/** Time passes in `pass`; what was promised meanwhile is done after each thing that happens. */
export class ScriptedClock {
  readonly #virtual = new VirtualClock();
  readonly clock: Clock = rightClock(this.#virtual);

  get nowMs(): number {
    return this.#virtual.nowMs;
  }

  async pass(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms;
    await settled();
    for (let at = this.#virtual.nextMs; at !== undefined && at <= untilMs; ) {
      this.#virtual.step();
      await settled();
      at = this.#virtual.nextMs;
    }
    this.#virtual.runUntil(untilMs);
  }
}
