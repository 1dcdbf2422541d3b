/**
 * Deduplicates commands by their idempotency keys (ids). A receipt records the outcome of one
 * command. Receipts are replicated state. They outlive their instance and move with its shard.
 *
 * A finished instance leaves a _key record_ when it is removed: a receipt with the reserved empty
 * id, which keeps the key from being used again. Each shard has a second queue for _brief_ ids,
 * which a client has generated for its own retries, and which expire after `keptMsMin`.
 *
 * - `receiptRecord.ts` packs a receipt, with the hash of `idHash.ts` in place of its id.
 * - `receiptQueue.ts` stores and finds the records of one shard.
 * - `idExpiry.ts` runs on the leader, and decides when ids expire and when new ones are refused.
 * - `idForecast.ts` tells a starting server whether the ids will outgrow its memory.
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
  /** The retention of brief ids, and the least `idKeptMs`, in ms of log time. */
  keptMsMin: 10 * 60 * 1_000,
  expiredPerEntryMax: 4_096,
  erasedPerEntryMax: 4_096,
  errorLengthMax: 300,
  /** The bytes of records in one line of a snapshot or a move. */
  bytesPerLine: 48 * 1024,
} as const;

/** Drops up to `count` receipts that have expired, earliest first. It needs feature level 7. */
export interface ExpireIdsCommand {
  readonly kind: 'expireIds';
  /** The retention of all but the brief ids. */
  readonly keptMs: number;
  readonly count: number;
  /** Whether new ids are refused from here on. If it is absent, that does not change. */
  readonly isFull?: boolean;
  /** Set by a leader of release 0.8.0 that shortened `keptMs` because memory was short. */
  readonly isEarly?: boolean;
}

type Serves = (shard: number) => boolean;

/** The id of a key record. No command can have it. */
const keyId = '';

/** A shard's ordinary queue has the shard's number, and that of its brief ids follows all those. */
const queueCount = 2 * shardCount;
const queuesOf = (shard: number): readonly number[] => [shard, shardCount + shard];

const noBytes: Uint8Array = new Uint8Array(0);

export class Receipts {
  readonly texts: TextReceipts;
  /** The timestamp of the newest receipt that is known to have expired early. Not replicated. */
  forgottenUntilMs = Number.NEGATIVE_INFINITY;
  readonly #base: Receipts | undefined;
  readonly #queues = new Map<number, ReceiptQueue>();
  #isFull = false;
  #packedCount = 0;
  #packedBytes = 0;
  /** During a restore: the start of a record that continues in the next line. */
  #partialRecord = noBytes;

  /** With `base`, creates a view for applying entries. `base` is never changed. */
  constructor(base?: Receipts) {
    this.#base = base;
    this.texts = new TextReceipts(base?.texts);
    if (base === undefined) return;
    this.#isFull = base.#isFull;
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
    return this.texts.bytes + 2 * this.#packedCount + Number(this.#isFull);
  }

  /** Whether new ids are refused, except for running workflows. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Returns the memory of the packed receipts in a range of shards. */
  bytesOfShards(first: number, last: number): number {
    let bytes = 0;
    for (let shard = first; shard <= last; shard++)
      for (const number of queuesOf(shard)) bytes += this.#queueOf(number)?.bytes ?? 0;
    return bytes;
  }

  get(address: string, id: string): Receipt | undefined {
    const shard = shardOfAddress(address);
    const record =
      this.#queueOf(shardCount + shard)?.find(hashOfId(address, id)) ??
      this.#queueOf(shard)?.find(hashOfId(address, id));
    return record === undefined ? this.texts.get(address, id) : decodeReceipt(record, address, id);
  }

  /** Throws if there is no memory for another receipt. */
  reserve(): void {
    if (!this.#isFull) return;
    const problem = 'remembered ids and keys fill the memory';
    const remedy = 'lower idKeptMs, or raise --maxmemory';
    throw new Rejection('overloaded', `${problem} (${remedy}); try again later`);
  }

  /** Adds a receipt. It supersedes a partial or lapsed one for the same id. */
  add(receipt: Receipt, isBrief = false): void {
    const record = encodeReceipt(hashOfId(receipt.address, receipt.id), receipt);
    const number = shardOfAddress(receipt.address) + (isBrief ? shardCount : 0);
    this.#change(number, (queue) => queue.push(record));
  }

  /** Whether a finished instance had this key, and was removed within the retention of ids. */
  isKeyUsed(address: string): boolean {
    return this.get(address, keyId)?.created === true;
  }

  /** Adds a key record. It is never refused, because it takes less memory than its instance. */
  markKeyUsed(address: string, at: number): void {
    this.add({ address, id: keyId, at, index: 0, outcomes: [], created: true });
  }

  /** Supersedes a key record. Returns whether there was one. */
  freeKey(address: string, at: number): boolean {
    if (!this.isKeyUsed(address)) return false;
    this.add({ address, id: keyId, at, index: 0, outcomes: [] });
    return true;
  }

  /** Removes the data from an instance's receipts, but not their ids. Returns true when done. */
  erase(address: string): boolean {
    // A view misses the text receipts. Its checksum then differs, so later entries run again.
    const ids = [...this.texts.freeze()].filter((it) => it.address === address).map(({ id }) => id);
    const receipts = [...new Set(ids)].flatMap((id) => this.get(address, id) ?? []);
    for (const receipt of receipts) this.add(receipt);
    if (ids.length > 0) this.texts.removeWhere((other) => other === address);
    let countMax: number = receiptLimits.erasedPerEntryMax;
    for (const number of queuesOf(shardOfAddress(address)).filter((it) => this.#queueOf(it)))
      countMax -= this.#change(number, (queue) => queue.rewrite(recordEraser(address), countMax));
    return countMax > 0;
  }

  /** Returns the time at which the next receipt expires, or `Infinity`. */
  nextExpiryMs(keptMs: number, serves: Serves): number {
    const times = this.#expiryTimes(keptMs, serves);
    return times[indexOfMin(times)]!;
  }

  /** Skips the shards that the group does not serve, because a move may be reading them. */
  expire(command: ExpireIdsCommand, logTimeMs: number, serves: Serves): void {
    const { keptMs, count, isFull, isEarly } = command;
    const times = this.#expiryTimes(keptMs, serves);
    for (let left = Math.min(count, receiptLimits.expiredPerEntryMax); left > 0; left--) {
      const number = indexOfMin(times);
      if (times[number]! > logTimeMs) break;
      if (isEarly === true) this.forgottenUntilMs = times[number]! - keptMs;
      if (number === queueCount) this.texts.shift();
      else this.#change(number, (queue) => queue.shift());
      times[number] = this.#expiryMsOf(number, keptMs);
    }
    if (isFull !== undefined) this.#isFull = isFull;
    let copiedBytes = 0;
    for (const queue of this.#queues.values())
      if (copiedBytes < segmentBytesMax) copiedBytes += queue.compact();
  }

  /** Takes over the packed receipts of `other`, without copying them. */
  adopt(other: Receipts): void {
    for (const [number, arrived] of other.#queues)
      this.#change(number, (queue) => queue.adopt(arrived));
  }

  dropShards(isDropped: (shard: number) => boolean): void {
    this.texts.removeWhere((address) => isDropped(shardOfAddress(address)));
    for (const [number, { count, bytes }] of this.#queues) {
      if (!isDropped(number % shardCount)) continue;
      this.#queues.delete(number);
      this.#packedCount -= count;
      this.#packedBytes -= bytes;
    }
  }

  /** Returns the lines of a snapshot, without copying any receipt. */
  freeze(): Iterable<string> {
    const [texts, isFull] = [this.texts.freeze(), this.#isFull];
    const queues = [...this.#queues].map(([number, queue]) => [number, queue.freeze()] as const);
    queues.sort(([a], [b]) => a - b);
    return {
      *[Symbol.iterator]() {
        for (const receipt of texts) yield JSON.stringify({ receipt });
        for (const [number, parts] of queues)
          for (const line of linesOf(number, parts)) yield line();
        if (isFull) yield JSON.stringify({ idShortage: { isFull } });
      },
    };
  }

  /**
   * Returns the packed records of all but the brief ids, in parts that never change. It skips the
   * shards that the group does not serve, because two groups hold them during a move.
   */
  lastingRecords(serves: Serves): readonly Uint8Array[] {
    return [...this.#queues].flatMap(([number, queue]) =>
      number < shardCount && serves(number) ? queue.freeze() : [],
    );
  }

  /** Returns the lines with a shard's packed receipts. A line that is not called costs nothing. */
  *linesOfShard(shard: number): Iterable<() => string> {
    for (const number of queuesOf(shard))
      yield* linesOf(number, this.#queues.get(number)?.freeze() ?? []);
  }

  /** Restores a parsed line. Returns false unless it is a valid line of this class. */
  restore(line: object): boolean {
    const { receipt, ids, idShortage } = line as Readonly<Record<string, unknown>>;
    if (Array.isArray(ids)) return this.#restoreRecords(ids[0], ids[1]);
    if (isReceipt(receipt)) this.texts.add(receipt);
    else if (idShortage) {
      const { isFull, forgottenUntilMs } = idShortage as Readonly<Record<string, unknown>>;
      this.#isFull = isFull === true;
      if (isCount(forgottenUntilMs)) this.forgottenUntilMs = forgottenUntilMs;
    } else return false;
    return true;
  }

  #restoreRecords(number: number, base64: unknown): boolean {
    const added = typeof base64 === 'string' ? decodeBase64(base64) : undefined;
    if (added === undefined || !isCount(number) || number >= queueCount) return false;
    const bytes = sliceOf(
      [this.#partialRecord, added],
      0,
      this.#partialRecord.length + added.length,
    );
    const view = viewOf(bytes);
    let [start, end, count] = [0, 0, 0];
    const flush = (): void => {
      if (count > 0) this.#change(number, (queue) => queue.push(bytes.subarray(start, end), count));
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

  /** Returns the next expiry of each queue, followed by that of the text receipts. */
  #expiryTimes(keptMs: number, serves: Serves): Float64Array {
    const times = new Float64Array(queueCount + 1).fill(Number.POSITIVE_INFINITY);
    for (const queues of [this.#base ? this.#base.#queues : [], this.#queues])
      for (const [number] of queues)
        if (serves(number % shardCount)) times[number] = this.#expiryMsOf(number, keptMs);
    times[queueCount] = this.#expiryMsOf(queueCount, keptMs);
    return times;
  }

  #expiryMsOf(number: number, keptMs: number): number {
    if (number === queueCount) return this.texts.oldestMs + keptMs;
    const retentionMs = number < shardCount ? keptMs : receiptLimits.keptMsMin;
    return this.#queueOf(number)!.oldestMs + retentionMs;
  }

  #queueOf(number: number): ReceiptQueue | undefined {
    return this.#queues.get(number) ?? (this.#base && this.#base.#queues.get(number));
  }

  #change<T>(number: number, change: (queue: ReceiptQueue) => T): T {
    if (!this.#queues.has(number))
      this.#queues.set(number, new ReceiptQueue(this.#queueOf(number)));
    const queue = this.#queues.get(number)!;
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
function* linesOf(queue: number, parts: readonly Uint8Array[]): Generator<() => string> {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const { bytesPerLine } = receiptLimits;
  for (let start = 0; start < length; start += bytesPerLine) {
    const end = Math.min(length, start + bytesPerLine);
    yield () => `{"ids":[${queue},"${encodeBase64(sliceOf(parts, start, end))}"]}`;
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
