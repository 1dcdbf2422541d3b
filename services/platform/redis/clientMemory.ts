/**
 * Bounds the sum of all clients' buffers, like Redis's `maxmemory-clients`. It counts requests that
 * are incomplete or queued, open transactions, and replies that the clients have not read.
 *
 * - Above half of the limit, memory is tight: each connection gets backpressure at a small buffer,
 *   which slows down deep pipelines and closes nothing.
 * - Above three quarters, no more requests of stalled clients are stored (`readAhead.ts`).
 * - Above the limit, the connections that hold the most are closed, until the sum is below it.
 */

/** The size of a connection's queue, and of its unsent replies, while memory is tight. */
const tightBufferBytes = 256 * 1024;
/** An eviction frees this part of the limit in addition to the excess. */
const evictionMargin = 1 / 16;

/** A connection, as the accounting sees it. */
export interface MemoryHolder {
  /** The bytes that `ClientMemory` has counted for this connection. Only that class changes it. */
  countedBytes: number;
  /** Returns the bytes that the connection holds. */
  heldBytes(): number;
  /** False after CLIENT NO-EVICT ON. */
  readonly isEvictable: boolean;
  /** Closes the connection at once, so that it holds nothing. */
  evict(): void;
}

export class ClientMemory {
  readonly shares: PipelineShares = new PipelineShares();
  readonly #bytesMax: number;
  readonly #onEvicted: (count: number) => void;
  readonly #holders = new Set<MemoryHolder>();
  #usedBytes = 0;
  #evictAboveBytes: number;

  /** `bytesMax` is the limit, or 0 for none. `onEvicted` receives the number of closed clients. */
  constructor(bytesMax: number, onEvicted: (count: number) => void) {
    this.#bytesMax = bytesMax === 0 ? Number.POSITIVE_INFINITY : bytesMax;
    this.#evictAboveBytes = this.#bytesMax;
    this.#onEvicted = onEvicted;
  }

  /** The sum as of each connection's last update. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Whether stalled clients may send more. The margin keeps them from causing an eviction. */
  get mayReadAhead(): boolean {
    return this.#usedBytes < (this.#bytesMax * 3) / 4;
  }

  /** Returns the size at which a buffer gets backpressure, given its usual limit. */
  bufferLimit(usualBytes: number): number {
    const isTight = this.#usedBytes > this.#bytesMax / 2;
    return isTight ? Math.min(usualBytes, tightBufferBytes) : usualBytes;
  }

  add(holder: MemoryHolder): void {
    this.#holders.add(holder);
  }

  /** Forgets a connection that holds nothing any more. Idempotent. */
  remove(holder: MemoryHolder): void {
    this.#holders.delete(holder);
    this.#count(holder, 0);
  }

  /** Counts a connection anew. May close any connections, including this one. */
  update(holder: MemoryHolder): void {
    this.#count(holder, holder.heldBytes());
    if (this.#usedBytes > this.#evictAboveBytes) this.#evict();
    else if (this.#usedBytes <= this.#bytesMax) this.#evictAboveBytes = this.#bytesMax;
  }

  #count(holder: MemoryHolder, bytes: number): void {
    this.#usedBytes += bytes - holder.countedBytes;
    holder.countedBytes = bytes;
  }

  #evict(): void {
    // Closing a connection may call `update` for another one.
    this.#evictAboveBytes = Number.POSITIVE_INFINITY;
    // A socket sends its bytes without notice, so the counts may be too high.
    for (const holder of this.#holders) this.#count(holder, holder.heldBytes());
    const targetBytes = this.#bytesMax * (1 - evictionMargin);
    const candidates = [...this.#holders]
      .filter(({ isEvictable, countedBytes }) => isEvictable && countedBytes > 0)
      .sort((a, b) => b.countedBytes - a.countedBytes);
    let count = 0;
    for (const holder of candidates) {
      if (this.#usedBytes <= targetBytes) break;
      holder.evict();
      count++;
    }
    // The sum stays above the limit only if protected clients hold it. The margin keeps their every
    // request from causing a pass over all connections.
    const marginBytes = this.#bytesMax * evictionMargin;
    this.#evictAboveBytes = Math.max(this.#bytesMax, this.#usedBytes + marginBytes);
    if (count > 0) this.#onEvicted(count);
  }
}

const sharedCountMax = 16_384;
/** Every connection may have this many pending commands. With fewer, it takes no share. */
const shareMin = 16;

/**
 * Divides a server's pending commands among the connections with deep pipelines. Hundreds of full
 * pipelines would be seconds of work: parsing them would delay heartbeats, and their commands would
 * time out. So the rest waits in the sockets (backpressure).
 */
class PipelineShares {
  #deepCount = 0;
  /** How many pending commands a connection may have. */
  countMax = sharedCountMax;

  /** Notes that the number of a connection's pending commands has changed. */
  update(before: number, after: number): void {
    if (before < shareMin === after < shareMin) return;
    this.#deepCount += after > before ? 1 : -1;
    this.countMax = Math.max(shareMin, Math.floor(sharedCountMax / Math.max(1, this.#deepCount)));
  }
}
