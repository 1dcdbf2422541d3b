/**
 * The pairs of a map that is at one record after the other. A record is to blame for what goes
 * wrong while its pairs are emitted, and none is for what goes wrong with sorting and writing all
 * that came so far.
 */

import type { RecordAtHand } from './currentRecord.js';
import { PairBuffer, type PairBufferOptions, type Runs } from './pairBuffer.js';

export class MapBuffer extends PairBuffer {
  readonly #record: RecordAtHand;
  readonly #failure: { error?: unknown };

  constructor(record: RecordAtHand, options: PairBufferOptions) {
    const failure: { error?: unknown } = {};
    const spill = (runs: Runs): void => {
      try {
        options.spill(runs);
      } catch (error) {
        failure.error = error;
        throw error;
      }
      record.takeUp();
    };
    super({ ...options, spill });
    this.#record = record;
    this.#failure = failure;
  }

  override take(): Runs {
    this.#record.putDown();
    return super.take();
  }

  /** Throws what went wrong with the pairs, in case that the map has caught it. */
  assertKept(): void {
    if ('error' in this.#failure) throw this.#failure.error;
  }
}
