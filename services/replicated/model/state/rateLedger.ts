/**
 * The replicated part of rate limits: a sliding window log of the attempts that have started.
 *
 * The entry that starts an attempt also records it here, so the count survives failovers and
 * restarts. Only the leader's scheduling (`leader/activities/rateLimiter.ts`) and reports read the
 * ledger. No result of an entry depends on it, so a throwaway view of the store needs none.
 *
 * The ledger belongs to its group, and does not move with shards.
 */
import { isCount, type RateCharge } from './instance.js';

/** The recent starts of one key of one activity. All times are log times, in ms. */
export interface RateRecord {
  readonly bucket: string;
  /** Ascending. Later records append to the same array, so only the first `count` belong here. */
  readonly startsMs: number[];
  readonly count: number;
  readonly pausedUntilMs: number;
  readonly keptUntilMs: number;
}

const [bytesPerRecord, bytesPerStart] = [256, 12];

export class RateLedger {
  readonly #records = new Map<string, RateRecord>();
  #startCount = 0;

  get bytes(): number {
    return bytesPerRecord * this.#records.size + bytesPerStart * this.#startCount;
  }

  get records(): ReadonlyMap<string, RateRecord> {
    return this.#records;
  }

  charge({ bucket, keptMs }: RateCharge, atMs: number): void {
    const record = this.#recordOf(bucket);
    const isRecent = (ms: number | undefined): boolean => ms !== undefined && ms + keptMs > atMs;
    let { startsMs } = record;
    // The array is copied only when half of it has expired, so a start takes constant time.
    if (isRecent(startsMs[record.count >> 1])) startsMs.push(atMs);
    else startsMs = startsMs.filter(isRecent).concat(atMs);
    const keptUntilMs = Math.max(record.pausedUntilMs, atMs + keptMs);
    this.set({ ...record, startsMs, count: startsMs.length, keptUntilMs });
  }

  pause(bucket: string, untilMs: number): void {
    const record = this.#recordOf(bucket);
    const keptUntilMs = Math.max(record.keptUntilMs, untilMs);
    if (untilMs > record.pausedUntilMs)
      this.set({ ...record, pausedUntilMs: untilMs, keptUntilMs });
  }

  /** Removes those of the buckets that limit nothing any more. */
  expire(buckets: readonly string[], atMs: number): void {
    for (const { bucket, count, keptUntilMs } of buckets.map((it) => this.#recordOf(it)))
      if (keptUntilMs <= atMs && this.#records.delete(bucket)) this.#startCount -= count;
  }

  set(record: RateRecord): void {
    this.#startCount += record.count - this.#recordOf(record.bucket).count;
    this.#records.set(record.bucket, record);
  }

  /** Returns an immutable view for a snapshot. */
  freeze(): Iterable<RateRecord> {
    const records = [...this.#records.values()];
    return {
      *[Symbol.iterator]() {
        for (const it of records) yield { ...it, startsMs: it.startsMs.slice(0, it.count) };
      },
    };
  }

  #recordOf(bucket: string): RateRecord {
    const known = this.#records.get(bucket);
    return known ?? { bucket, startsMs: [], count: 0, pausedUntilMs: 0, keptUntilMs: 0 };
  }
}

export function isRateCharge(value: unknown): value is RateCharge {
  const { bucket, keptMs } = Object(value) as Partial<RateCharge>;
  return typeof bucket === 'string' && isCount(keptMs);
}

export function isRateRecord(value: unknown): value is RateRecord {
  const { bucket, startsMs, count } = Object(value) as Partial<RateRecord>;
  return typeof bucket === 'string' && Array.isArray(startsMs) && startsMs.length === count;
}
