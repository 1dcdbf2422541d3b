/**
 * Reassembles a fragmented message. Memory use is bounded by a multiple of the bytes received, so a
 * peer cannot force a large allocation merely by announcing a length.
 */
import { predictMessageBytes } from './expectedBytes.js';
import { GatheredBytes } from './gatheredBytes.js';
import { entryMessageBytesMin } from './wire.js';
import { WireError } from './wireError.js';

/** A memory budget that several connections share for partially received messages. */
export class MemoryBudget {
  readonly bytesMax: number;
  #reservedBytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Reserves `bytes` if the budget allows it, and returns whether it did. */
  tryReserve(bytes: number): boolean {
    if (this.#reservedBytes + bytes > this.bytesMax) return false;
    this.#reservedBytes += bytes;
    return true;
  }

  release(bytes: number): void {
    this.#reservedBytes -= bytes;
  }
}

/** Reassembles the fragments of one message at a time. */
export class FragmentAssembler {
  readonly #messageBytesMax: number;
  readonly #budget: MemoryBudget | undefined;
  readonly #received = new GatheredBytes();
  /** The first bytes of the message, and the total length predicted from them (0 if unknown). */
  readonly #prefix = new Uint8Array(entryMessageBytesMin);
  #predictedBytes = 0;

  /** `messageBytesMax` is the maximum accepted message size. */
  constructor(messageBytesMax: number, budget?: MemoryBudget) {
    this.#messageBytesMax = messageBytesMax;
    this.#budget = budget;
  }

  /**
   * Adds a fragment. Throws a WireError if the fragment is empty (a peer could send those forever),
   * if the message becomes too long, or if the memory budget is exhausted.
   */
  add(fragment: Uint8Array): void {
    if (fragment.length === 0) throw new WireError('empty fragment');
    if (this.#received.length + fragment.length > this.#messageBytesMax)
      throw new WireError(
        `a fragmented message of more than the ${this.#messageBytesMax} bytes allowed`,
      );
    const budget = this.#budget;
    if (budget?.tryReserve(fragment.length) === false)
      throw new WireError(`unfinished messages need more than the ${budget.bytesMax} bytes left`);
    if (this.#received.length < entryMessageBytesMin) this.#readPrefix(fragment);
    this.#received.add(fragment, this.#predictedBytes);
  }

  #readPrefix(fragment: Uint8Array): void {
    const offset = this.#received.length;
    this.#prefix.set(fragment.subarray(0, entryMessageBytesMin - offset), offset);
    const isPrefixComplete = offset + fragment.length >= entryMessageBytesMin;
    const predictedBytes = isPrefixComplete ? predictMessageBytes(this.#prefix) : 0;
    this.#predictedBytes = Math.min(predictedBytes, this.#messageBytesMax);
  }

  /** Adds the last fragment and returns the message. Throws like `add`. */
  end(fragment: Uint8Array): Uint8Array {
    this.add(fragment);
    this.#budget?.release(this.#received.length);
    return this.#received.take();
  }

  /** Discards the partial message and releases its share of the budget. */
  drop(): void {
    this.#budget?.release(this.#received.length);
    this.#received.clear();
  }
}
