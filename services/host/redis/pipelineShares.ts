/**
 * Divides a server's pending commands among the connections with deep pipelines. Hundreds of full
 * pipelines would be seconds of work: parsing them would delay heartbeats, and their commands would
 * time out. So the rest waits in the sockets (backpressure).
 */

const sharedCountMax = 16_384;
/** Every connection may have this many pending commands. With fewer, it takes no share. */
const shareMin = 16;

export class PipelineShares {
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
