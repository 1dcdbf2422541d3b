/**
 * Remembers when keys were created, so that WATCH notices a missing key that was created and
 * removed again. A key that is missing at WATCH and at EXEC has changed exactly if it was created
 * in between, so deletion, expiry and FLUSHALL need no record.
 *
 * It is a Bloom filter of timestamps, with a fixed size. A logical clock counts creations, and each
 * creation writes the time into three cells that the key's hash selects. WATCH reads the clock as
 * the version of a missing key. At EXEC, one cell that is no newer proves that the key was not
 * created. A further cell for each slot records when the slot left this group.
 *
 * The filter never misses a creation. It reports a false one with a probability of about 10^-6
 * after 1,000 other creations, 0.1% after 10,000, and 30% after 100,000.
 *
 * This is replicated state, so its size and its hash function must never change.
 */

import { fnvOfBytes } from '../../../actors/wire/fnv.js';
import { keySlot, slotCount } from '../../platform/redis/protocol/keySlot.js';
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import type { ByteSpan } from './record.js';
import { structureLimits } from './structureLimits.js';

const cellsPerKey = 3;

export class KeyCreations {
  /** The version of missing keys at logical time 0. All stored keys have lower versions. */
  readonly firstVersion: number;
  /** The current time of the logical clock, which counts key creations. */
  time: number;
  /** The logical time of the latest write to each cell, or 0: first for keys, then for slots. */
  readonly cells: Float64Array;

  constructor(
    firstVersion: number,
    time = 0,
    cells = new Float64Array(structureLimits.creationKeyCells + slotCount),
  ) {
    this.firstVersion = firstVersion;
    this.time = time;
    this.cells = cells;
  }

  /** The current version of every missing key. */
  get version(): number {
    return this.firstVersion + this.time;
  }

  recordKey(key: ByteSpan): void {
    const hash = hashOf(key);
    this.time++;
    for (let probe = 0; probe < cellsPerKey; probe++) this.cells[cellOf(hash, probe)] = this.time;
  }

  /** Returns a function that reverses the next `recordKey` of this key. */
  reversalOf(key: ByteSpan): () => void {
    const hash = hashOf(key);
    const { time, cells } = this;
    const saved = Array.from({ length: cellsPerKey }, (_, probe) => cells[cellOf(hash, probe)]!);
    return () => {
      this.time = time;
      for (const [probe, value] of saved.entries()) cells[cellOf(hash, probe)] = value;
    };
  }

  /** Marks all keys of these slots as just created, since their next owner may create any key. */
  recordSlots({ first, last }: Shards): void {
    const { creationKeyCells } = structureLimits;
    this.cells.fill(++this.time, creationKeyCells + first, creationKeyCells + last + 1);
  }

  /** Whether this group issued `version`, and the key has certainly not been created since then. */
  isUnchangedSince(key: ByteSpan, version: number): boolean {
    const time = version - this.firstVersion;
    if (time < 0 || time > this.time) return false;
    if (
      this.cells[structureLimits.creationKeyCells + keySlot(key.bytes, key.start, key.end)]! > time
    )
      return false;
    const hash = hashOf(key);
    for (let probe = 0; probe < cellsPerKey; probe++) {
      if (this.cells[cellOf(hash, probe)]! <= time) return true;
    }
    return false;
  }

  copy(): KeyCreations {
    return new KeyCreations(this.firstVersion, this.time, this.cells.slice());
  }
}

/** Hashes with FNV-1a. `keyHash` is unsuitable: keys with one hash tag differ in only 16 bits. */
function hashOf({ bytes, start, end }: ByteSpan): number {
  return fnvOfBytes(bytes, start, end);
}

/** Returns the cell index for the `probe`-th hash of a key. Mixes with MurmurHash3's finalizer. */
function cellOf(hash: number, probe: number): number {
  let mixed = hash ^ Math.imul(probe, 0x9e3779b9);
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) & (structureLimits.creationKeyCells - 1);
}
