/**
 * Holds each outgoing message until the write that it depends on is durable (Figure 2: persistent
 * state is "updated on stable storage before responding to RPCs").
 */
import type { Persist, Send } from '../../machines/state/effects.js';

export class DurabilityGate {
  #durableWrite = 0;
  #heldMessages: Send[] = [];
  readonly #pendingWrites: { readonly number: number; readonly lastIndex: number }[] = [];
  readonly #sendMessage: (send: Send) => void;

  constructor(sendMessage: (send: Send) => void) {
    this.#sendMessage = sendMessage;
  }

  /** Sequence number of the latest write that is known to be durable. */
  get durableWrite(): number {
    return this.#durableWrite;
  }

  onWrite(write: Persist): void {
    this.#pendingWrites.push({ number: write.number, lastIndex: write.lastIndex });
  }

  /** Sends a message once the write it depends on is durable. Waiting messages stay in order. */
  send(send: Send): void {
    if (send.awaits <= this.#durableWrite) this.#sendMessage(send);
    else this.#heldMessages.push(send);
  }

  /** Marks writes up to `writeNumber` as durable. Returns the log's last index as of that write. */
  onPersisted(writeNumber: number): number {
    this.#durableWrite = Math.max(this.#durableWrite, writeNumber);
    const firstPendingIndex = this.#pendingWrites.findIndex((write) => write.number > writeNumber);
    const completedWrites = this.#pendingWrites.splice(
      0,
      firstPendingIndex < 0 ? this.#pendingWrites.length : firstPendingIndex,
    );
    return completedWrites[completedWrites.length - 1]?.lastIndex ?? 0;
  }

  releaseReady(): void {
    if (this.#heldMessages.length === 0) return;
    const heldMessages = this.#heldMessages;
    this.#heldMessages = heldMessages.filter((send) => send.awaits > this.#durableWrite);
    for (const send of heldMessages) if (send.awaits <= this.#durableWrite) this.#sendMessage(send);
  }
}
