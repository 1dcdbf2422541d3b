/** Encodes collection entries and search keys. Numbers are big-endian, so they sort bytewise. */

import { fieldSize, putBytes, putField } from '../../../platform/redis/protocol/fields.js';
import { charge, chargeCopy } from '../../../platform/redis/protocol/workMeter.js';
import type { ByteSpan } from '../byteSpan.js';

const reusedBuffer = new Uint8Array(16 * 1024);
const numberView = new DataView(new ArrayBuffer(8));
const numberBytes = new Uint8Array(numberView.buffer);

export const scoreBytes = 8;

class EntryBuilder implements ByteSpan {
  bytes = reusedBuffer;
  readonly start = 0;
  end = 0;

  byte(value: number): this {
    this.#reserve(1);
    this.bytes[this.end++] = value;
    return this;
  }

  uint32(value: number): this {
    numberView.setUint32(0, value);
    return this.#number(4);
  }

  uint64(value: bigint): this {
    numberView.setBigUint64(0, value);
    return this.#number(8);
  }

  /**
   * Appends a double in a form whose bytes sort numerically: the sign bit is inverted, or all bits
   * if the number is negative. Negative zero becomes zero.
   */
  score(value: number): this {
    numberView.setFloat64(0, value + 0);
    invertScore(value < 0);
    return this.#number(scoreBytes);
  }

  raw({ bytes, start, end }: ByteSpan): this {
    this.#reserve(end - start);
    this.end = putBytes(this.bytes, this.end, bytes, start, end);
    return this;
  }

  field({ bytes, start, end }: ByteSpan): this {
    this.#reserve(fieldSize(end - start));
    this.end = putField(this.bytes, this.end, bytes, start, end);
    return this;
  }

  #number(length: number): this {
    this.#reserve(length);
    this.end = putBytes(this.bytes, this.end, numberBytes, 0, length);
    return this;
  }

  #reserve(length: number): void {
    charge(2);
    chargeCopy(length);
    if (this.end + length <= this.bytes.length) return;
    const bytes = new Uint8Array(2 * this.end + length + 2 * scoreBytes);
    bytes.set(this.bytes.subarray(0, this.end));
    this.bytes = bytes;
  }
}

export type { EntryBuilder };

/** Starts an entry. All builders share a buffer, so this invalidates the previous entry. */
export const newEntry = (): EntryBuilder => new EntryBuilder();

function invertScore(isNegative: boolean): void {
  if (!isNegative) return numberView.setUint8(0, numberView.getUint8(0) ^ 0x80);
  numberView.setInt32(0, ~numberView.getInt32(0));
  numberView.setInt32(4, ~numberView.getInt32(4));
}

export function readScore(bytes: Uint8Array, offset: number): number {
  putBytes(numberBytes, 0, bytes, offset, offset + scoreBytes);
  invertScore(bytes[offset]! < 0x80);
  return numberView.getFloat64(0);
}

export function readUint32(bytes: Uint8Array, offset: number): number {
  putBytes(numberBytes, 0, bytes, offset, offset + 4);
  return numberView.getUint32(0);
}

export function readUint64(bytes: Uint8Array, offset: number): bigint {
  putBytes(numberBytes, 0, bytes, offset, offset + 8);
  return numberView.getBigUint64(0);
}
