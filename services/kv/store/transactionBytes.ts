/**
 * Encodes a MULTI/EXEC transaction incrementally, as its commands arrive.
 *
 * Layout after opcode and flags: the number of watched keys, each watched key with its expected
 * version, then the commands as fields. Versions are padded to eight bytes so that they can be
 * filled in later, since a client may pipeline WATCH and EXEC.
 */
import { commandBytes } from './commandBytes.js';
import { operation } from './kvCommand.js';
import { numberSize, pieceSize, putBytes, putNumber, putPiece } from './pieces.js';

const headBytes = 2;
const versionBytes = 8;

/**
 * Initial buffer size, enough for most transactions. Off-heap buffers are expensive to allocate and
 * free, so one is pooled for the next transaction.
 */
const firstRoomBytes = 1024;
let spare: Uint8Array | undefined;
const noRoom: Uint8Array = new Uint8Array(0);

/** A key under WATCH, with its version at that time. */
export interface Watched {
  readonly key: Uint8Array;
  /** Index of the entry that last wrote the key; 0 if the key did not exist. */
  version: number;
}

export class TransactionBytes {
  #bytes = noRoom;
  #length = 0;
  /**
   * Whether `#bytes` may be returned to the pool. False once it is a view of an encoded command.
   */
  #isRoom = false;

  /** Encoded size of the commands, in bytes. */
  get length(): number {
    return this.#length;
  }

  add(command: Uint8Array): void {
    const length = this.#length + pieceSize(command.length);
    if (length > this.#bytes.length) {
      const before = this.#bytes;
      this.#bytes = roomFor(length);
      this.#bytes.set(before.subarray(0, this.#length));
      if (this.#isRoom) giveBack(before);
      this.#isRoom = true;
    }
    this.#length = putPiece(this.#bytes, this.#length, command);
  }

  /** Returns the complete command. `setVersions` rewrites its versions from `watched`. */
  encode(watched: readonly Watched[]): { command: Uint8Array; setVersions: () => void } {
    let size = headBytes + numberSize(watched.length) + this.#length;
    for (const { key } of watched) size += watchedBytes(key);
    const command = commandBytes(size);
    command[0] = operation.transaction;
    command[1] = 0;
    const places: number[] = [];
    let at = putNumber(command, headBytes, watched.length);
    for (const { key } of watched) {
      at = putPiece(command, at, key);
      places.push(at);
      at += versionBytes;
    }
    putBytes(command, at, this.#bytes, 0, this.#length);
    if (this.#isRoom) giveBack(this.#bytes);
    this.#isRoom = false;
    this.#bytes = command.subarray(at);
    const setVersions = () => {
      for (const [index, place] of places.entries())
        putWide(command, place, watched[index]!.version);
    };
    setVersions();
    return { command, setVersions };
  }
}

function roomFor(length: number): Uint8Array {
  if (length > firstRoomBytes) return new Uint8Array(2 * length);
  const room = spare ?? new Uint8Array(firstRoomBytes);
  spare = undefined;
  return room;
}

function giveBack(room: Uint8Array): void {
  if (room.length === firstRoomBytes) spare = room;
}

/** Encoded size of a watched key, in bytes. */
export const watchedBytes = (key: Uint8Array) => pieceSize(key.length) + versionBytes;

/** Writes a varint padded to `versionBytes` bytes. */
function putWide(target: Uint8Array, at: number, value: number): void {
  let rest = value;
  for (let index = 0; index < versionBytes - 1; index++) {
    target[at + index] = (rest % 0x80) | 0x80;
    rest = Math.floor(rest / 0x80);
  }
  target[at + versionBytes - 1] = rest;
}
