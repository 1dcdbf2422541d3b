/**
 * Serves a client that writes its whole pipeline before it reads, as redis-py does. Backpressure
 * alone would be a deadlock: the server waits until the client reads, and the client waits until
 * the server does.
 *
 * A client is stalled once its reply buffer is full and it has read nothing for half a second. The
 * connection then keeps receiving, and stores the requests here without running them. When memory
 * runs short, backpressure applies again, so a client that is merely slow loses nothing. Only a
 * client that still reads nothing for 30 s is considered deadlocked.
 */
import type { Cancel } from '../../../actors/time/clock.js';
import type { FrontEnd } from './session.js';

const checkIntervalMs = 500;
export const deadlockMs = 30_000;
/** The memory of a stored chunk, without its bytes. */
const chunkOverheadBytes = 256;

export class ReadAhead {
  readonly #frontEnd: Pick<FrontEnd, 'schedule' | 'clientMemory'>;
  readonly #onCheck: () => void;
  /** A queue of two stacks: chunks enter `#newer`, and leave from the end of `#older`. */
  #newer: Uint8Array[] = [];
  #older: Uint8Array[] = [];
  #heldBytes = 0;
  #isStalled = false;
  /** How long the client has been stalled without memory for its requests, in ms. */
  #stuckMs = 0;
  #cancelCheck: Cancel | undefined;

  /** `onCheck` is called when `wantsInput` or `isDeadlocked` may have changed. */
  constructor(frontEnd: Pick<FrontEnd, 'schedule' | 'clientMemory'>, onCheck: () => void) {
    this.#frontEnd = frontEnd;
    this.#onCheck = onCheck;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The first chunk needs no spare memory. It shows that the client has more to send. */
  get wantsInput(): boolean {
    return this.#isStalled && (this.#heldBytes === 0 || this.#frontEnd.clientMemory.mayReadAhead);
  }

  get isDeadlocked(): boolean {
    return this.#stuckMs >= deadlockMs;
  }

  /** Stores a received chunk, or returns false if it should go straight to the parser. */
  tryStore(chunk: Uint8Array): boolean {
    if (!this.#isStalled && this.#heldBytes === 0) return false;
    this.#newer.push(chunk);
    this.#heldBytes += chunk.length + chunkOverheadBytes;
    return true;
  }

  /** Removes and returns the oldest chunk. */
  take(): Uint8Array | undefined {
    if (this.#heldBytes === 0) return undefined;
    if (this.#older.length === 0) [this.#older, this.#newer] = [this.#newer.toReversed(), []];
    const chunk = this.#older.pop()!;
    this.#heldBytes -= chunk.length + chunkOverheadBytes;
    return chunk;
  }

  /** Notes that the client's reply buffer is full. */
  onOutputFull(): void {
    this.#cancelCheck ??= this.#frontEnd.schedule(checkIntervalMs, () => {
      this.#cancelCheck = undefined;
      this.#isStalled = true;
      this.#stuckMs = this.wantsInput ? 0 : this.#stuckMs + checkIntervalMs;
      this.#onCheck();
    });
  }

  /** Notes that the client has read replies, or that its reply buffer has room. */
  onProgress(): void {
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
    this.#isStalled = false;
    this.#stuckMs = 0;
  }

  clear(): void {
    this.onProgress();
    [this.#older, this.#newer, this.#heldBytes] = [[], [], 0];
  }
}
