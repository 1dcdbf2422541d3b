/** A pair buffer that keeps spill errors from being blamed on an input record. */

import type { CurrentRecord } from './currentRecord.js';
import { PairBuffer, type PairBufferOptions, type Runs } from './pairBuffer.js';

/**
 * A pair buffer that suspends the current record while it spills. A record is to blame for errors
 * in its own pairs, but not for errors in sorting and writing all earlier ones.
 */
export class MapBuffer extends PairBuffer {
  readonly #record: CurrentRecord;
  readonly #failure: { error?: unknown };

  constructor(record: CurrentRecord, options: PairBufferOptions) {
    const failure: { error?: unknown } = {};
    const spill = (runs: Runs): void => {
      try {
        options.spill(runs);
      } catch (error) {
        failure.error = error;
        throw error;
      }
      record.resume();
    };
    super({ ...options, spill });
    this.#record = record;
    this.#failure = failure;
  }

  override take(): Runs {
    this.#record.suspend();
    return super.take();
  }

  /** Rethrows a spill error, in case the map function caught it. */
  assertNoSpillError(): void {
    if ('error' in this.#failure) throw this.#failure.error;
  }
}
