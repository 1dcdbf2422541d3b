/**
 * Encodes a MULTI/EXEC transaction incrementally, as its commands arrive.
 *
 * Layout after opcode and flags: the number of watched keys, each watched key with its expected
 * version, then the commands as fields. Versions are padded to eight bytes so that they can be
 * filled in later, since a client may pipeline WATCH and EXEC.
 */

import { allocateCommand, transactionOpcodes } from './commandEncoding.js';
import { fieldSize, putBytes, putField, putVarint, varintSize } from './fields.js';

const headerBytes = 2;
const versionBytes = 8;

/**
 * The initial buffer size, enough for most transactions. Off-heap buffers are expensive to allocate
 * and free, so one buffer of this size is kept for the next transaction.
 */
const pooledBufferBytes = 1024;
let pooledBuffer: Uint8Array | undefined;
const emptyBuffer: Uint8Array = new Uint8Array(0);

/** A watched key, with the version that it had when WATCH ran. */
export interface WatchedKey {
  readonly key: Uint8Array;
  /** The key's version, as returned by the operation `versions`. */
  version: number;
}

export class TransactionEncoder {
  #bytes = emptyBuffer;
  #length = 0;
  /** Whether `#bytes` may go back to the pool. False once it is part of an encoded command. */
  #ownsBuffer = false;

  /** Encoded size of the commands, in bytes. */
  get length(): number {
    return this.#length;
  }

  add(command: Uint8Array): void {
    const length = this.#length + fieldSize(command.length);
    if (length > this.#bytes.length) {
      const previous = this.#bytes;
      this.#bytes = acquireBuffer(length);
      this.#bytes.set(previous.subarray(0, this.#length));
      if (this.#ownsBuffer) releaseBuffer(previous);
      this.#ownsBuffer = true;
    }
    this.#length = putField(this.#bytes, this.#length, command);
  }

  /**
   * Returns the complete command and a function `setVersions`. Calling `setVersions` copies the
   * current versions from `watched` into the command.
   */
  encode(watched: readonly WatchedKey[]): { command: Uint8Array; setVersions: () => void } {
    let size = headerBytes + varintSize(watched.length) + this.#length;
    for (const { key } of watched) size += watchedKeySize(key);
    const command = allocateCommand(size);
    command[0] = transactionOpcodes.exec;
    command[1] = 0;
    const versionOffsets: number[] = [];
    let offset = putVarint(command, headerBytes, watched.length);
    for (const { key } of watched) {
      offset = putField(command, offset, key);
      versionOffsets.push(offset);
      offset += versionBytes;
    }
    putBytes(command, offset, this.#bytes, 0, this.#length);
    if (this.#ownsBuffer) releaseBuffer(this.#bytes);
    this.#ownsBuffer = false;
    this.#bytes = command.subarray(offset);
    const setVersions = () => {
      for (const [index, versionOffset] of versionOffsets.entries())
        putPaddedVarint(command, versionOffset, watched[index]!.version);
    };
    setVersions();
    return { command, setVersions };
  }
}

function acquireBuffer(length: number): Uint8Array {
  if (length > pooledBufferBytes) return new Uint8Array(2 * length);
  const buffer = pooledBuffer ?? new Uint8Array(pooledBufferBytes);
  pooledBuffer = undefined;
  return buffer;
}

function releaseBuffer(buffer: Uint8Array): void {
  if (buffer.length === pooledBufferBytes) pooledBuffer = buffer;
}

/** Encoded size of a watched key, in bytes. */
export const watchedKeySize = (key: Uint8Array) => fieldSize(key.length) + versionBytes;

/** Writes a varint padded to `versionBytes` bytes. */
function putPaddedVarint(target: Uint8Array, offset: number, value: number): void {
  let remaining = value;
  for (let index = 0; index < versionBytes - 1; index++) {
    target[offset + index] = (remaining % 0x80) | 0x80;
    remaining = Math.floor(remaining / 0x80);
  }
  target[offset + versionBytes - 1] = remaining;
}
