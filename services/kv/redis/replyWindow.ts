/**
 * How many commands of one connection may be on their way at a time whose replies may be long: as
 * many as there is room for, if their replies are like the last one. Of a new connection nothing is
 * known: one goes first, and each short reply doubles the number.
 */
import { operation, setFlag } from '../store/kvCommand.js';

export class ReplyWindow {
  readonly #bytesMax: number;
  #inFlight = 0;
  #inFlightMax = 1;

  /** `bytesMax`: room for replies. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isOpen(): boolean {
    return this.#inFlight < this.#inFlightMax;
  }

  asked(): void {
    this.#inFlight++;
  }

  /** The reply to one of them has so many bytes. */
  answered(bytes: number): void {
    this.#inFlight--;
    const fitting = Math.floor(this.#bytesMax / (bytes + 1));
    this.#inFlightMax = Math.max(1, Math.min(2 * this.#inFlightMax, fitting));
  }
}

/** Whether the log answers a command with what a client has stored, however long that is. */
export function mayAnswerLong(command: Uint8Array): boolean {
  switch (command[0]) {
    case operation.set:
      return (command[1]! & setFlag.returnOld) !== 0;
    case operation.getAndRemove:
    case operation.getAndExpire:
    case operation.transaction:
    case operation.getAll:
      return true;
    default:
      return false;
  }
}
