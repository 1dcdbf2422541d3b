/**
 * Deduplicates commands by their idempotency keys (ids). A receipt records the outcome of one
 * command. Receipts are replicated state. They outlive their instance and move with its shard.
 *
 * - `receiptRecord.ts` packs a receipt, with the hash of `idHash.ts` in place of its id.
 * - `receiptQueue.ts` stores and finds the records of one shard.
 * - `idExpiry.ts` runs on the leader, and decides by its retention and memory which ids expire.
 * - `textReceipts.ts` has the receipts from below feature level 7, until they expire.
 *
 * Invariant: only log entries remove receipts, so servers agree whatever their options and memory.
 */
import { decodeBase64, encodeBase64 } from '../../../../../actors/wire/base64.js';
import { Rejection } from '../../rejection.js';
import { isCount } from '../instance.js';
import type { EventOutcome } from '../instanceCommand.js';
import { shardCount, shardOfAddress } from '../shardMapping.js';
import { hashOfId } from './idHash.js';
import { ReceiptQueue, segmentBytesMax } from './receiptQueue.js';
import {
  decodeReceipt,
  encodeReceipt,
  lengthAt,
  type Receipt,
  recordEraser,
  viewOf,
} from './receiptRecord.js';
import { TextReceipts } from './textReceipts.js';

export const receiptLimits = {
  /** The shortest retention, in ms of log time. The retries of the web client end before it. */
  keptMsMin: 10 * 60 * 1_000,
  expiredPerEntryMax: 4_096,
  erasedPerEntryMax: 4_096,
  errorLengthMax: 300,
  /** The bytes of records in one line of a snapshot or a move. */
  bytesPerLine: 48 * 1024,
} as const;

/** Drops up to `count` receipts that are `keptMs` old, oldest first. It needs feature level 7. */
export interface ExpireIdsCommand {
  readonly kind: 'expireIds';
  readonly keptMs: number;
  readonly count: number;
  /** Set if `keptMs` is less than the leader's retention, because memory is short. */
  readonly isEarly?: boolean;
  /** Whether new ids are refused from here on. If it is absent, that does not change. */
  readonly isFull?: boolean;
}

/** What a lack of memory has done to the ids. */
export interface IdShortage {
  readonly isFull?: boolean;
  /** The timestamp of the newest receipt that has expired early. */
  readonly forgottenUntilMs?: number;
}

type Serves = (shard: number) => boolean;

const noBytes: Uint8Array = new Uint8Array(0);

export class Receipts {
  readonly texts: TextReceipts;
  readonly #base: Receipts | undefined;
  readonly #queues = new Map<number, ReceiptQueue>();
  #shortage: IdShortage = {};
  #packedCount = 0;
  #packedBytes = 0;
  /** During a restore: the start of a record that continues in the next line. */
  #partialRecord = noBytes;

  /** With `base`, creates a view for applying entries. `base` is never changed. */
  constructor(base?: Receipts) {
    this.#base = base;
    this.texts = new TextReceipts(base?.texts);
    if (base === undefined) return;
    this.#shortage = base.#shortage;
    this.#packedCount = base.#packedCount;
    this.#packedBytes = base.#packedBytes;
  }

  get count(): number {
    return this.#packedCount + this.texts.count;
  }

  get bytes(): number {
    return this.#packedBytes + this.texts.bytes;
  }

  /** The part of `bytes` that is on the JavaScript heap. */
  get heapBytes(): number {
    return this.texts.bytes;
  }

  /** A number on which all servers agree. `bytes` includes error messages, which vary by engine. */
  get checksum(): number {
    return this.texts.bytes + 2 * this.#packedCount + Number(this.#shortage.isFull === true);
  }

  get shortage(): IdShortage {
    return this.#shortage;
  }

  /** Returns the memory of the packed receipts in a range of shards. */
  bytesOfShards(first: number, last: number): number {
    let bytes = 0;
    for (let shard = first; shard <= last; shard++) bytes += this.#queueOf(shard)?.bytes ?? 0;
    return bytes;
  }

  /** Estimates the memory of the packed receipts that are old enough to expire early. */
  oldBytes(nowMs: number, serves: Serves): number {
    let bytes = 0;
    for (const [shard, queue] of this.#queues)
      if (serves(shard)) bytes += queue.bytesUntil(nowMs - receiptLimits.keptMsMin);
    return bytes;
  }

  get(address: string, id: string): Receipt | undefined {
    const record = this.#queueOf(shardOfAddress(address))?.find(hashOfId(address, id));
    return record === undefined ? this.texts.get(address, id) : decodeReceipt(record, address, id);
  }

  /** Throws if there is no memory for another receipt. */
  reserve(): void {
    if (this.#shortage.isFull !== true) return;
    const problem = 'the ids of the last ten minutes fill the memory (raise --maxmemory)';
    throw new Rejection('overloaded', `${problem}; try again later`);
  }

  /** Adds a receipt. It supersedes a partial or lapsed one for the same id. */
  add(receipt: Receipt): void {
    const record = encodeReceipt(hashOfId(receipt.address, receipt.id), receipt);
    this.#change(shardOfAddress(receipt.address), (queue) => queue.push(record));
  }

  /** Removes the data from an instance's receipts, but not their ids. Returns true when done. */
  erase(address: string): boolean {
    // A view misses the text receipts. Its checksum then differs, so later entries run again.
    const ids = [...this.texts.freeze()].filter((it) => it.address === address).map(({ id }) => id);
    const receipts = [...new Set(ids)].flatMap((id) => this.get(address, id) ?? []);
    for (const receipt of receipts) this.add(receipt);
    if (ids.length > 0) this.texts.removeWhere((other) => other === address);
    const countMax = receiptLimits.erasedPerEntryMax;
    const rewrite = (queue: ReceiptQueue): number => queue.rewrite(recordEraser(address), countMax);
    return this.#change(shardOfAddress(address), rewrite) < countMax;
  }

  /** Returns the timestamp of the receipt that expires next, or `Infinity`. */
  oldestMs(serves: Serves): number {
    const times = this.#oldestTimes(serves);
    return times[indexOfMin(times)]!;
  }

  /** Skips the shards that the group does not serve, because a move may be reading them. */
  expire(command: ExpireIdsCommand, logTimeMs: number, serves: Serves): void {
    const { keptMs, count, isEarly, isFull = this.#shortage.isFull } = command;
    let { forgottenUntilMs } = this.#shortage;
    const times = this.#oldestTimes(serves);
    for (let left = Math.min(count, receiptLimits.expiredPerEntryMax); left > 0; left--) {
      const shard = indexOfMin(times);
      if (times[shard]! > logTimeMs - keptMs) break;
      if (isEarly === true) forgottenUntilMs = Math.max(forgottenUntilMs ?? 0, times[shard]!);
      if (shard === shardCount) this.texts.shift();
      else this.#change(shard, (queue) => queue.shift());
      times[shard] = (this.#queueOf(shard) ?? this.texts).oldestMs;
    }
    this.#shortage = {
      ...(isFull === true && { isFull }),
      ...(forgottenUntilMs !== undefined && { forgottenUntilMs }),
    };
    let copiedBytes = 0;
    for (const queue of this.#queues.values())
      if (copiedBytes < segmentBytesMax) copiedBytes += queue.compact();
  }

  /** Takes over the packed receipts of `other`, without copying them. */
  adopt(other: Receipts): void {
    for (const [shard, arrived] of other.#queues)
      this.#change(shard, (queue) => queue.adopt(arrived));
  }

  dropShards(isDropped: (shard: number) => boolean): void {
    this.texts.removeWhere((address) => isDropped(shardOfAddress(address)));
    for (const [shard, { count, bytes }] of this.#queues) {
      if (!isDropped(shard)) continue;
      this.#queues.delete(shard);
      this.#packedCount -= count;
      this.#packedBytes -= bytes;
    }
  }

  /** Returns the lines of a snapshot, without copying any receipt. */
  freeze(): Iterable<string> {
    const [texts, idShortage] = [this.texts.freeze(), this.#shortage];
    const shards = [...this.#queues].map(([shard, queue]) => [shard, queue.freeze()] as const);
    shards.sort(([a], [b]) => a - b);
    return {
      *[Symbol.iterator]() {
        for (const receipt of texts) yield JSON.stringify({ receipt });
        for (const [shard, parts] of shards) for (const line of linesOf(shard, parts)) yield line();
        if (Object.keys(idShortage).length > 0) yield JSON.stringify({ idShortage });
      },
    };
  }

  /** Returns the lines with a shard's packed receipts. A line that is not called costs nothing. */
  linesOfShard(shard: number): Iterable<() => string> {
    return linesOf(shard, this.#queues.get(shard)?.freeze() ?? []);
  }

  /** Restores a parsed line. Returns false unless it is a valid line of this class. */
  restore(line: object): boolean {
    const { receipt, ids, idShortage } = line as Readonly<Record<string, unknown>>;
    if (Array.isArray(ids)) return this.#restoreRecords(ids[0], ids[1]);
    if (isReceipt(receipt)) this.texts.add(receipt);
    else if (idShortage) this.#shortage = idShortage;
    else return false;
    return true;
  }

  #restoreRecords(shard: number, base64: unknown): boolean {
    const added = typeof base64 === 'string' ? decodeBase64(base64) : undefined;
    if (added === undefined || !isCount(shard) || shard >= shardCount) return false;
    const bytes = sliceOf(
      [this.#partialRecord, added],
      0,
      this.#partialRecord.length + added.length,
    );
    const view = viewOf(bytes);
    let [start, end, count] = [0, 0, 0];
    const flush = (): void => {
      if (count > 0) this.#change(shard, (queue) => queue.push(bytes.subarray(start, end), count));
      [start, count] = [end, 0];
    };
    while (end + lengthAt(view, end) <= bytes.length) {
      end += lengthAt(view, end);
      count++;
      // A record that spans several lines may need a segment of its own.
      if (end - start > segmentBytesMax / 2) flush();
    }
    flush();
    this.#partialRecord = bytes.slice(end);
    return true;
  }

  /** Returns the oldest timestamp of each shard, followed by that of the text receipts. */
  #oldestTimes(serves: Serves): Float64Array {
    const times = new Float64Array(shardCount + 1).fill(Number.POSITIVE_INFINITY);
    for (const queues of [this.#base ? this.#base.#queues : [], this.#queues])
      for (const [shard, queue] of queues) if (serves(shard)) times[shard] = queue.oldestMs;
    times[shardCount] = this.texts.oldestMs;
    return times;
  }

  #queueOf(shard: number): ReceiptQueue | undefined {
    return this.#queues.get(shard) ?? (this.#base && this.#base.#queues.get(shard));
  }

  #change<T>(shard: number, change: (queue: ReceiptQueue) => T): T {
    if (!this.#queues.has(shard)) this.#queues.set(shard, new ReceiptQueue(this.#queueOf(shard)));
    const queue = this.#queues.get(shard)!;
    const { count, bytes } = queue;
    const result = change(queue);
    this.#packedCount += queue.count - count;
    this.#packedBytes += queue.bytes - bytes;
    return result;
  }
}

/** Truncates the error messages in event outcomes, so that the stored receipt stays small. */
export function truncateErrors(outcomes: readonly EventOutcome[]): readonly EventOutcome[] {
  return outcomes.map((outcome) =>
    'error' in outcome
      ? { ...outcome, error: outcome.error.slice(0, receiptLimits.errorLengthMax) }
      : outcome,
  );
}

/** Cuts the records into lines of equal length, so that all servers write the same lines. */
function* linesOf(shard: number, parts: readonly Uint8Array[]): Generator<() => string> {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const { bytesPerLine } = receiptLimits;
  for (let start = 0; start < length; start += bytesPerLine) {
    const end = Math.min(length, start + bytesPerLine);
    yield () => `{"ids":[${shard},"${encodeBase64(sliceOf(parts, start, end))}"]}`;
  }
}

/** Copies a range out of the concatenation of `parts`. */
function sliceOf(parts: readonly Uint8Array[], start: number, end: number): Uint8Array {
  const slice = new Uint8Array(end - start);
  let offset = 0;
  for (const part of parts) {
    const from = Math.max(start, offset);
    if (from < Math.min(end, offset + part.length))
      slice.set(part.subarray(from - offset, end - offset), from - start);
    offset += part.length;
  }
  return slice;
}

function indexOfMin(values: Float64Array): number {
  let least = 0;
  for (let i = 1; i < values.length; i++) if (values[i]! < values[least]!) least = i;
  return least;
}

function isReceipt(value: unknown): value is Receipt {
  const { address, id, at, outcomes } = Object(value) as Partial<Receipt>;
  return (
    [address, id].every((text) => typeof text === 'string') &&
    isCount(at) &&
    Array.isArray(outcomes)
  );
}
