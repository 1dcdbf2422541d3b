/**
 * Deduplicates commands by their idempotency keys. A receipt records the outcome of one command.
 * Receipts are replicated state. They outlive their instance and move with its shard.
 */
import { Rejection } from '../rejection.js';
import type { EventOutcome } from './instanceCommand.js';

export interface Receipt {
  readonly address: string;
  readonly id: string;
  /** The timestamp of the command's log entry, in ms. */
  readonly at: number;
  readonly index: number;
  readonly outcomes: readonly EventOutcome[];
  readonly created?: true;
  /** Set if the last events have no final outcome yet. Repeating the command tries them again. */
  readonly isPartial?: true;
  /** The type of an event that the chart did not know. The receipt lapses once a chart knows it. */
  readonly unknownType?: string;
}

export const receiptLimits = {
  /** The minimum retention of a receipt, in ms of log time. */
  keptMsMin: 10 * 60 * 1_000,
  /** The retention of a receipt in ms, as long as all receipts fit into `usualBytesMax`. */
  keptMsMax: 24 * 60 * 60 * 1_000,
  usualBytesMax: 32 * 1024 * 1024,
  /** Maximum total bytes of receipts. Beyond this, commands with new ids are rejected. */
  bytesMax: 256 * 1024 * 1024,
  errorLengthMax: 300,
} as const;

const receiptOverheadBytes = 200;

export class Receipts {
  /** The receipts, oldest first. Elements are never overwritten, so `freeze` need not copy them. */
  #queue: Receipt[] = [];
  #head = 0;
  #bytes = 0;
  readonly #byKey = new Map<string, Receipt>();
  readonly #base: Receipts | undefined;

  /** The receipts of `base` that this view has dropped. They are its oldest ones. */
  readonly #droppedFromBase = new Set<Receipt>();

  /** With `base`, creates a view for `get`, `reserve` and `add`. `base` is never changed. */
  constructor(base?: Receipts) {
    this.#base = base;
    if (base !== undefined) this.#bytes = base.#bytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The part of `bytes` that is on the JavaScript heap. */
  get heapBytes(): number {
    return this.#bytes;
  }

  get(address: string, id: string): Receipt | undefined {
    const receipt = this.#byKey.get(keyOf(address, id)) ?? this.#base?.get(address, id);
    return receipt === undefined || this.#droppedFromBase.has(receipt) ? undefined : receipt;
  }

  /** Drops expired receipts. Throws if there is no capacity for another one. */
  reserve(logTimeMs: number): void {
    const { keptMsMin, keptMsMax, usualBytesMax, bytesMax } = receiptLimits;
    // Limit the work per log entry. The queue still shrinks, as a command adds only one receipt.
    for (let droppedCount = 0; droppedCount < 64; droppedCount++) {
      const base = this.#base;
      const inherited = base && base.#queue[base.#head + this.#droppedFromBase.size];
      const oldest = inherited ?? this.#queue[this.#head];
      if (oldest === undefined) break;
      if (logTimeMs - oldest.at < (this.#bytes > usualBytesMax ? keptMsMin : keptMsMax)) break;
      this.#unindex(oldest);
      if (inherited === undefined) this.#head++;
      else this.#droppedFromBase.add(inherited);
    }
    if (this.#head * 2 > this.#queue.length) this.#replaceQueue(this.#queue.slice(this.#head));
    if (this.#bytes < bytesMax) return;
    throw new Rejection(
      'overloaded',
      'too many commands had an id in the last ten minutes; try again later',
    );
  }

  add(receipt: Receipt): void {
    this.#queue.push(receipt);
    const key = keyOf(receipt.address, receipt.id);
    // A receipt supersedes a partial or lapsed one. After a move, the two arrive in the reverse
    // order.
    const other = this.#byKey.get(key);
    if (other === undefined || rankOf(other) <= rankOf(receipt)) {
      this.#byKey.set(key, receipt);
    }
    this.#bytes += estimateBytes(receipt);
  }

  removeWhere(isRemoved: (address: string) => boolean): void {
    const keptReceipts: Receipt[] = [];
    for (const receipt of this.freeze()) {
      if (isRemoved(receipt.address)) this.#unindex(receipt);
      else keptReceipts.push(receipt);
    }
    this.#replaceQueue(keptReceipts);
  }

  /** Returns an immutable view in constant time. */
  freeze(): Iterable<Receipt> {
    const [queue, head, end] = [this.#queue, this.#head, this.#queue.length];
    return {
      *[Symbol.iterator]() {
        for (let position = head; position < end; position++) yield queue[position]!;
      },
    };
  }

  #replaceQueue(queue: Receipt[]): void {
    this.#queue = queue;
    this.#head = 0;
  }

  #unindex(receipt: Receipt): void {
    const key = keyOf(receipt.address, receipt.id);
    if (this.#byKey.get(key) === receipt) this.#byKey.delete(key);
    this.#bytes -= estimateBytes(receipt);
  }
}

/** Returns a receipt for a group below feature level 7, whose servers must agree on its size. */
export function withoutCauses(receipt: Receipt): Receipt {
  if (!receipt.outcomes.some((outcome) => 'cause' in outcome)) return receipt;
  const outcomes = receipt.outcomes.map((outcome) =>
    'cause' in outcome ? { error: outcome.error, reason: outcome.reason! } : outcome,
  );
  return { ...receipt, outcomes };
}

/** Truncates the error messages in event outcomes, so that the stored receipt stays small. */
export function truncateErrors(outcomes: readonly EventOutcome[]): readonly EventOutcome[] {
  return outcomes.map((outcome) =>
    'error' in outcome
      ? { ...outcome, error: outcome.error.slice(0, receiptLimits.errorLengthMax) }
      : outcome,
  );
}

function rankOf({ outcomes, unknownType }: Receipt): number {
  return unknownType === undefined ? outcomes.length : -1;
}

function keyOf(address: string, id: string): string {
  return `${id.length} ${id}${address}`;
}

/** Estimates a receipt's size in bytes. Error messages are ignored, as they vary by JS engine. */
function estimateBytes({ address, id, outcomes }: Receipt): number {
  let bytes = receiptOverheadBytes + 2 * (address.length + id.length);
  for (const outcome of outcomes) {
    bytes += 'error' in outcome ? receiptLimits.errorLengthMax : 16;
    if ('cause' in outcome) bytes += 2 * JSON.stringify(outcome.cause).length;
  }
  return bytes;
}
