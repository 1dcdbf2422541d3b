/**
 * Makes the steps of a model deterministic, so that a machine has the same paths in every process.
 * Its clocks stand still, and its random numbers depend only on the position of the step in a path.
 */
import { withVirtualGlobals } from '../../../properties/protocols/virtualGlobals.js';
import { draw, purposes } from '../../../sim/random.js';

export interface PlatformOptions {
  /** Selects other random numbers, and makes the clocks follow the model's time. */
  readonly seed?: number;
  /** Selects the lowest or highest random numbers. With `high`, the clocks leap at each read. */
  readonly extreme?: 'low' | 'high';
  /** Called when a step reads the clock or a random number. */
  readonly onRead?: (source: string) => void;
  /** Called with each result of the global `crypto.randomUUID`. */
  readonly onUuid?: (uuid: string) => void;
}

/** More than a year, and no whole number of days or hours. */
const leapMs = 4e10;
/** Later draws of a step are ordinary, so that a loop which draws until a value fits ends. */
const extremeDrawsMax = 100;

export class ModelPlatform {
  readonly startMs: number = Date.now();
  readonly #startMonotonicMs = globalThis.performance?.now() ?? 0;
  readonly #options: PlatformOptions;
  /** The model's time, in ms. */
  nowMs = 0;

  constructor(options: PlatformOptions = {}) {
    this.#options = options;
  }

  /** Runs the step that follows `stepCount` others. */
  runStep<T>(stepCount: number, step: () => T): T {
    const { seed, extreme, onRead, onUuid } = this.#options;
    let [drawCount, readCount] = [0, 0];
    const timeFrom = (startMs: number): number => {
      if (extreme !== 'high') return startMs + (seed === undefined ? 0 : this.nowMs);
      return startMs + leapMs * (stepCount + ++readCount / 128);
    };
    const platform = {
      wallMs: () => timeFrom(this.startMs),
      monotonicMs: () => timeFrom(this.#startMonotonicMs),
      random(): number {
        const value = draw(seed ?? 0, purposes.client, stepCount, ++drawCount) / 2 ** 32;
        if (extreme === undefined || drawCount > extremeDrawsMax) return value;
        // Extreme numbers still differ, because a chart may make ids of them.
        return (value + (extreme === 'low' ? 0 : 4095)) / 4096;
      },
      keepsMocks: extreme === undefined,
      onRead,
      onUuid,
    };
    return withVirtualGlobals(platform, step);
  }
}
