/**
 * The receipts of entries below feature level 7, which keep their id as text and expire by fixed
 * limits. From level 7 on, they expire together with the packed ones (`receipts.ts`).
 */

import { Rejection } from '../../rejection.js';
import type { Receipt } from './receiptRecord.js';

export const textReceiptLimits = {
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

export class TextReceipts {
  /** The receipts, oldest first. Elements are never overwritten, so `freeze` need not copy them. */
  #queue: Receipt[] = [];
  #head = 0;
  #bytes = 0;
  readonly #byKey = new Map<string, Receipt>();
  readonly #base: TextReceipts | undefined;

  /** The receipts of `base` that this view has dropped. They are its oldest ones. */
  readonly #droppedFromBase = new Set<Receipt>();

  /** With `base`, creates a view for applying entries. `base` is never changed. */
  constructor(base?: TextReceipts) {
    this.#base = base;
    if (base !== undefined) this.#bytes = base.#bytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get count(): number {
    return this.#queue.length - this.#head + (this.#base?.count ?? 0) - this.#droppedFromBase.size;
  }

  /** The timestamp of the first receipt, or `Infinity`. */
  get oldestMs(): number {
    return (this.#firstInherited ?? this.#queue[this.#head])?.at ?? Number.POSITIVE_INFINITY;
  }

  get #firstInherited(): Receipt | undefined {
    const base = this.#base;
    return base && base.#queue[base.#head + this.#droppedFromBase.size];
  }

  /** Drops the first receipt. */
  shift(): void {
    const inherited = this.#firstInherited;
    this.#unindex(inherited ?? this.#queue[this.#head++]!);
    if (inherited !== undefined) this.#droppedFromBase.add(inherited);
    if (this.#head * 2 > this.#queue.length) this.#replaceQueue(this.#queue.slice(this.#head));
  }

  get(address: string, id: string): Receipt | undefined {
    if (this.#bytes === 0) return undefined;
    const receipt = this.#byKey.get(keyOf(address, id)) ?? this.#base?.get(address, id);
    return receipt === undefined || this.#droppedFromBase.has(receipt) ? undefined : receipt;
  }

  /** Drops expired receipts. Throws if there is no capacity for another one. */
  reserve(logTimeMs: number): void {
    const { keptMsMin, keptMsMax, usualBytesMax, bytesMax } = textReceiptLimits;
    // Limit the work per log entry. The queue still shrinks, as a command adds only one receipt.
    for (let droppedCount = 0; droppedCount < 64; droppedCount++) {
      if (logTimeMs - this.oldestMs < (this.#bytes > usualBytesMax ? keptMsMin : keptMsMax)) break;
      this.shift();
    }
    if (this.#bytes < bytesMax) return;
    throw new Rejection(
      'overloaded',
      'too many commands had an id in the last ten minutes; try again later',
    );
  }

  add(receipt: Receipt): void {
    this.#queue.push(receipt);
    const key = keyOf(receipt.address, receipt.id);
    // A receipt supersedes a partial one. After a move, the two arrive in the reverse order.
    const other = this.#byKey.get(key);
    if (other === undefined || other.outcomes.length <= receipt.outcomes.length) {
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

function keyOf(address: string, id: string): string {
  return `${id.length} ${id}${address}`;
}

/** Estimates a receipt's size in bytes. Error messages are ignored, as they vary by JS engine. */
function estimateBytes({ address, id, outcomes }: Receipt): number {
  let bytes = receiptOverheadBytes + 2 * (address.length + id.length);
  for (const outcome of outcomes) {
    bytes += 'error' in outcome ? textReceiptLimits.errorLengthMax : 16;
  }
  return bytes;
}
