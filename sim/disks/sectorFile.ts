/** A file of the simulated disk: its durable contents and its unsynced writes. */
import { sectorBytes } from '../../actors/store/sectors.js';

export const noBytes = new Uint8Array(0);

/** A write that has not been synced. */
interface VolatileWrite {
  readonly number: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
  isCompleted: boolean;
}

export class SectorFile {
  size: number;
  volatile: VolatileWrite[] = [];
  /** The durable bytes. The array grows on demand; bytes beyond its end read as zero. */
  #image: Uint8Array;

  constructor(size: number, image = noBytes) {
    this.size = size;
    this.#image = image;
  }

  /** The file size, including completed but unsynced writes. */
  get length(): number {
    let length = this.size;
    for (const { offset, bytes, isCompleted } of this.volatile)
      if (isCompleted) length = Math.max(length, offset + bytes.length);
    return length;
  }

  /** The writes that have completed but are not durable. */
  get completedWrites(): readonly VolatileWrite[] {
    return this.volatile.filter((write) => write.isCompleted);
  }

  /** Drops the writes that have not completed. */
  dropPendingWrites(): void {
    this.volatile = [...this.completedWrites];
  }

  /** Returns the durable bytes, overlaid with the completed writes unless `part` is `durable`. */
  content(part: 'written' | 'durable' = 'written'): Uint8Array {
    const includesUnsynced = part === 'written';
    const content = new Uint8Array(includesUnsynced ? this.length : this.size);
    content.set(this.#image.subarray(0, this.size));
    if (!includesUnsynced) return content;
    for (const { offset, bytes } of this.completedWrites) content.set(bytes, offset);
    return content;
  }

  /** Returns a copy of up to `length` bytes. */
  slice(offset: number, length: number): Uint8Array {
    const end = Math.min(this.length, offset + length);
    if (this.volatile.length > 0) return this.content().slice(offset, end);
    const slice = new Uint8Array(Math.max(0, end - offset));
    slice.set(this.#image.subarray(offset, end));
    return slice;
  }

  put(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    if (end > this.#image.length) {
      const larger = new Uint8Array(Math.max(end, 2 * this.#image.length));
      larger.set(this.#image);
      this.#image = larger;
    }
    this.#image.set(bytes, offset);
    if (end > this.size) this.size = end;
  }

  makeDurable(writes: readonly VolatileWrite[]): void {
    const covered = new Set(writes);
    for (const { offset, bytes } of covered) this.put(offset, bytes);
    this.volatile = this.volatile.filter((write) => !covered.has(write));
  }

  /** A surviving sector is written whole, so it includes all earlier writes to that sector. */
  crash(keep: (sector: number, write: number) => boolean): void {
    const lastKept = new Map<number, number>();
    const parts = this.volatile.flatMap((write) => splitIntoSectors(write));
    for (const { sector, write } of parts) if (keep(sector, write)) lastKept.set(sector, write);
    for (const { sector, write, offset, bytes } of parts)
      if (write <= (lastKept.get(sector) ?? 0)) this.put(offset, bytes);
    this.volatile = [];
  }
}

/** Splits a write at sector boundaries. */
function splitIntoSectors({ number, offset, bytes }: VolatileWrite) {
  const parts = [];
  let position = 0;
  while (position < bytes.length) {
    const sector = Math.floor((offset + position) / sectorBytes);
    const next = Math.min(bytes.length, (sector + 1) * sectorBytes - offset);
    parts.push({
      sector,
      write: number,
      offset: offset + position,
      bytes: bytes.subarray(position, next),
    });
    position = next;
  }
  return parts;
}
