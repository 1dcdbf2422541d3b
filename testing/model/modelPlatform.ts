/**
 * Makes the steps of a model deterministic, so that a machine has the same paths in every process.
 * Its clocks stand still, and its random numbers depend only on the position of the step in a path.
 */
import { withVirtualGlobals } from '../../properties/protocols/virtualGlobals.js';
import { draw, purposes } from '../../sim/random.js';

export interface PlatformOptions {
  /** Selects other random numbers, and makes the clocks follow the model's time. */
  readonly seed?: number;
  /** The platform at whose start the clocks begin, instead of the present. */
  readonly startsWith?: ModelPlatform;
  /** Called when a step reads the clock or a random number. */
  readonly onRead?: (source: string) => void;
}

export class ModelPlatform {
  readonly startMs: number;
  readonly #startMonotonicMs: number;
  readonly #options: PlatformOptions;
  /** The model's time, in ms. */
  nowMs = 0;

  constructor(options: PlatformOptions = {}) {
    this.#options = options;
    const { startsWith } = options;
    this.startMs = startsWith?.startMs ?? Date.now();
    this.#startMonotonicMs = startsWith
      ? startsWith.#startMonotonicMs
      : (globalThis.performance?.now() ?? 0);
  }

  /** Runs the step that follows `stepCount` others. */
  runStep<T>(stepCount: number, step: () => T): T {
    const { seed, onRead } = this.#options;
    const elapsedMs = (): number => (seed === undefined ? 0 : this.nowMs);
    let drawCount = 0;
    const platform = {
      wallMs: () => this.startMs + elapsedMs(),
      monotonicMs: () => this.#startMonotonicMs + elapsedMs(),
      random: () => draw(seed ?? 0, purposes.client, stepCount, ++drawCount) / 2 ** 32,
      keepsMocks: true,
      onRead,
    };
    return withVirtualGlobals(platform, step);
  }
}
