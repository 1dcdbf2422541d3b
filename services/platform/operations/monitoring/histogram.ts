/** A histogram of latencies with fixed buckets. */

/** The upper bounds of the buckets, in ms. */
export const bucketBoundsMs: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000,
];

export interface HistogramData {
  /** The number of values in each bucket, followed by the number of values above all bounds. */
  readonly counts: readonly number[];
  readonly sumMs: number;
}

export class Histogram {
  readonly #counts = new Float64Array(bucketBoundsMs.length + 1);
  #sumMs = 0;

  record(ms: number): void {
    let bucket = 0;
    while (bucket < bucketBoundsMs.length && ms > bucketBoundsMs[bucket]!) bucket++;
    this.#counts[bucket]!++;
    this.#sumMs += ms;
  }

  data(): HistogramData {
    return { counts: [...this.#counts], sumMs: this.#sumMs };
  }
}
