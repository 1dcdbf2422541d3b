/** Reassembles a fragmented message. It allocates for received bytes, not for an announced size. */

import { ByteAccumulator } from './byteAccumulator.js';
import { loadU32 } from './bytes.js';
import { entryHeaderBytes } from './entryFormat.js';
import { entryMessageBytesMin, typeCodes } from './wire.js';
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

export class FragmentAssembler {
  readonly #messageBytesMax: number;
  readonly #budget: MemoryBudget | undefined;
  readonly #receivedBytes = new ByteAccumulator();
  /** The first bytes of the message, from which its total length is predicted. */
  readonly #prefix = new Uint8Array(entryMessageBytesMin);
  /** The predicted total length of the message, or 0 if it is unknown. */
  #predictedBytes = 0;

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
    if (this.#receivedBytes.length + fragment.length > this.#messageBytesMax)
      throw new WireError(
        `a fragmented message of more than the ${this.#messageBytesMax} bytes allowed`,
      );
    const budget = this.#budget;
    if (budget?.tryReserve(fragment.length) === false)
      throw new WireError(`unfinished messages need more than the ${budget.bytesMax} bytes left`);
    if (this.#receivedBytes.length < entryMessageBytesMin) this.#readPrefix(fragment);
    this.#receivedBytes.add(fragment, this.#predictedBytes);
  }

  #readPrefix(fragment: Uint8Array): void {
    const offset = this.#receivedBytes.length;
    this.#prefix.set(fragment.subarray(0, entryMessageBytesMin - offset), offset);
    const isPrefixComplete = offset + fragment.length >= entryMessageBytesMin;
    const predictedBytes = isPrefixComplete ? predictMessageBytes(this.#prefix) : 0;
    this.#predictedBytes = Math.min(predictedBytes, this.#messageBytesMax);
  }

  /** Adds the last fragment and returns the message. Throws like `add`. */
  end(fragment: Uint8Array): Uint8Array {
    this.add(fragment);
    this.#budget?.release(this.#receivedBytes.length);
    return this.#receivedBytes.take();
  }

  /** Discards the partial message and releases its share of the budget. */
  drop(): void {
    this.#budget?.release(this.#receivedBytes.length);
    this.#receivedBytes.clear();
  }
}

/** Size in bytes of a forwarded request's header. The header is everything except the command. */
const requestHeaderBytes = 42;
/**
 * Byte offsets in a forwarded request: of the session id, and of the command's length, which is
 * present only if the session id is 0.
 */
const sessionOffset = 18;
const commandLengthOffset = 34;
/** Added to the code of a request whose header ends with a timeout of 4 bytes. */
export const timeoutFlag = 0x80;

/**
 * Predicts the total length of a message from its first bytes. This works if the message carries a
 * single entry or a command without a session; otherwise the result is 0. The result is only a
 * hint, since unexpected input may yield any number.
 */
export function predictMessageBytes(prefix: Uint8Array): number {
  if (prefix.length < entryMessageBytesMin) return 0;
  if (prefix[1] !== typeCodes.AppendEntriesRequest) return predictRequestBytes(prefix);
  const entryCount = loadU32(prefix, entryMessageBytesMin - entryHeaderBytes - 4);
  return entryCount === 1 ? entryMessageBytesMin + loadU32(prefix, entryMessageBytesMin - 4) : 0;
}

function predictRequestBytes(prefix: Uint8Array): number {
  for (let offset = sessionOffset; offset < sessionOffset + 8; offset++)
    if (prefix[offset] !== 0) return 0;
  const length = loadU32(prefix, commandLengthOffset);
  return length === 0 || loadU32(prefix, commandLengthOffset + 4) > 0
    ? 0
    : requestHeaderBytes + (prefix[1]! >= timeoutFlag ? 4 : 0) + length;
}
