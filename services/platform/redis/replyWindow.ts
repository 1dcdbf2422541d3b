/**
 * Limits how many commands with possibly long replies a connection may have in flight. This limit,
 * the window, starts at 1 and doubles with each reply. It never exceeds the number of replies that
 * fit in the buffer, assuming that each is as long as the latest one.
 */

export class ReplyWindow {
  readonly #bytesMax: number;
  #inFlightCount = 0;
  #inFlightMax = 1;

  /** `bytesMax` is the size of the connection's reply buffer, in bytes. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isOpen(): boolean {
    return this.#inFlightCount < this.#inFlightMax;
  }

  onSubmit(): void {
    this.#inFlightCount++;
  }

  /** Records a reply of `bytes` bytes and resizes the window. */
  onReply(bytes: number): void {
    this.#inFlightCount--;
    const fittingCount = Math.floor(this.#bytesMax / (bytes + 1));
    this.#inFlightMax = Math.max(1, Math.min(2 * this.#inFlightMax, fittingCount));
  }
}
