/**
 * Makes the steps of a model deterministic, so that a machine has the same paths in every process.
 * Its clocks stand still, and its random numbers depend only on the position of the step in a path.
 */
import { withVirtualGlobals } from '../properties/protocols/virtualGlobals.js';
import { draw, purposes } from '../sim/random.js';

export class ModelPlatform {
  readonly startMs = Date.now();
  readonly #startMonotonicMs = globalThis.performance?.now() ?? 0;

  /** Runs the step that follows `stepCount` others. */
  runStep<T>(stepCount: number, step: () => T): T {
    let drawCount = 0;
    const platform = {
      wallMs: () => this.startMs,
      monotonicMs: () => this.#startMonotonicMs,
      random: () => draw(0, purposes.client, stepCount, ++drawCount) / 2 ** 32,
      keepsMocks: true,
    };
    return withVirtualGlobals(platform, step);
  }
}
