/**
 * Reassembles a fragmented message. Memory use is bounded by a multiple of the bytes received, so a
 * peer cannot force a large allocation merely by announcing a length.
 */
import { expectedBytes } from './expectedBytes.js';
import { GatheredBytes } from './gatheredBytes.js';
import { bytesWithEntryMin } from './wire.js';
import { WireError } from './wireError.js';

/** A memory budget that several connections share for partially received messages. */
export class Allowance {
  readonly bytesMax: number;
  #taken = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Reserves `bytes` if the budget allows it, and returns whether it did. */
  take(bytes: number): boolean {
    if (this.#taken + bytes > this.bytesMax) return false;
    this.#taken += bytes;
    return true;
  }

  give(bytes: number): void {
    this.#taken -= bytes;
  }
}

/** Reassembles the fragments of one message at a time. */
export class FrameFragments {
  readonly #messageBytesMax: number;
  readonly #allowance: Allowance | undefined;
  readonly #arrived = new GatheredBytes();
  /** The first bytes of the message, and the total length predicted from them (0 if unknown). */
  readonly #beginning = new Uint8Array(bytesWithEntryMin);
  #expected = 0;

  /** `messageBytesMax` is the maximum accepted message size. */
  constructor(messageBytesMax: number, allowance?: Allowance) {
    this.#messageBytesMax = messageBytesMax;
    this.#allowance = allowance;
  }

  /**
   * Adds a fragment. Throws a WireError if the fragment is empty (a peer could send those forever),
   * if the message becomes too long, or if the memory budget is exhausted.
   */
  add(fragment: Uint8Array): void {
    if (fragment.length === 0) throw new WireError('empty fragment');
    if (this.#arrived.length + fragment.length > this.#messageBytesMax)
      throw new WireError(
        `a fragmented message of more than the ${this.#messageBytesMax} bytes allowed`,
      );
    const allowance = this.#allowance;
    if (allowance?.take(fragment.length) === false)
      throw new WireError(
        `unfinished messages need more than the ${allowance.bytesMax} bytes left`,
      );
    if (this.#arrived.length < bytesWithEntryMin) this.#begin(fragment);
    this.#arrived.add(fragment, this.#expected);
  }

  #begin(fragment: Uint8Array): void {
    const at = this.#arrived.length;
    this.#beginning.set(fragment.subarray(0, bytesWithEntryMin - at), at);
    const isRead = at + fragment.length >= bytesWithEntryMin;
    const expected = isRead ? expectedBytes(this.#beginning) : 0;
    this.#expected = Math.min(expected, this.#messageBytesMax);
  }

  /** Adds the last fragment and returns the message. Throws like `add`. */
  end(fragment: Uint8Array): Uint8Array {
    this.add(fragment);
    this.#allowance?.give(this.#arrived.length);
    return this.#arrived.take();
  }

  /** Discards the partial message and releases its share of the budget. */
  drop(): void {
    this.#allowance?.give(this.#arrived.length);
    this.#arrived.clear();
  }
}
