/** Test fixture: a manually advanced clock. */
import type { Clock } from '../../../actors/time/clock.js';
import { exactClock } from '../../../sim/time/exactClock.js';
import { VirtualClock } from '../../../sim/time/virtualClock.js';
import { flushPromises } from './simulatedClients.fixture.js';

/** Time advances only in `advance`, which lets promises settle after each timer. */
export class ScriptedClock {
  readonly #virtual = new VirtualClock();
  readonly clock: Clock = exactClock(this.#virtual);

  get nowMs(): number {
    return this.#virtual.nowMs;
  }

  async advance(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms;
    await flushPromises();
    for (let nextMs = this.#virtual.nextMs; nextMs !== undefined && nextMs <= untilMs;) {
      this.#virtual.step();
      await flushPromises();
      nextMs = this.#virtual.nextMs;
    }
    this.#virtual.runUntil(untilMs);
  }
}
