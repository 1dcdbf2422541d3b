/**
 * The send queue of a connection. Long messages are fragmented lazily, one fragment per `shift`, so
 * that the connection can send urgent frames in between.
 */
import { ByteWriter, storeU32 } from './bytes.js';
import { beginFrame, endFrame, frameBytesMax, frameHeaderBytes, frameWord } from './frame.js';

/** Small frames are coalesced into chunks of about this size. */
const pieceBytes = 64 * 1024;

const none: Uint8Array = new Uint8Array(0);

interface Waiting {
  /** Encoded frames, or the start of the body of one long message. */
  readonly bytes: Uint8Array;
  /** The rest of a long message. Not copied, so several connections can share it. */
  readonly more: Uint8Array;
  readonly isLong: boolean;
  readonly standsOn: number;
}

/** A FIFO queue of outgoing frames. Each frame carries a numeric tag chosen by the caller. */
export class FrameQueue {
  readonly #waiting: Waiting[] = [];
  /** Bytes of the first item, a long message, that have already been dequeued. */
  #handedOut = 0;
  #bytes = 0;
  /** Small frames that follow all queued items. */
  #tail = new ByteWriter();
  #tailStandsOn = 0;
  #frameStart = 0;
  #standsOn = 0;

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#tail.length === 0;
  }

  /** Total size of the queued data. */
  get bytes(): number {
    return this.#bytes + this.#tail.length;
  }

  /** The tag of the oldest queued frame, or Infinity if the queue is empty. */
  get standsOn(): number {
    if (this.#waiting.length > 0) return this.#waiting[0]!.standsOn;
    return this.#tail.length > 0 ? this.#tailStandsOn : Number.POSITIVE_INFINITY;
  }

  /** Starts a frame and returns the writer for its body. */
  beginFrame(standsOn: number): ByteWriter {
    this.#standsOn = standsOn;
    if (this.#tail.length === 0) this.#tailStandsOn = standsOn;
    this.#frameStart = beginFrame(this.#tail);
    return this.#tail;
  }

  /** Completes the frame and returns its body size. Drops the frame if that exceeds `bytesMax`. */
  endFrame(bytesMax: number): number {
    const bodyBytes = endFrame(this.#tail, this.#frameStart);
    if (bodyBytes > frameBytesMax || bodyBytes > bytesMax) {
      const all = this.#tail.finish();
      this.#tail = new ByteWriter();
      this.#push(all.slice(0, this.#frameStart), false, this.#tailStandsOn);
      if (bodyBytes <= bytesMax)
        this.pushMessage(all.subarray(this.#frameStart + frameHeaderBytes), this.#standsOn);
    } else if (this.#tail.length >= pieceBytes) this.#seal();
    return bodyBytes;
  }

  /** Body size of the frame being written. */
  get frameBytes(): number {
    return this.#tail.length - this.#frameStart - frameHeaderBytes;
  }

  /** Discards the frame being written. */
  dropFrame(): void {
    this.#tail.cut(this.#frameStart);
  }

  /** Completes the frame as a long message that ends with `payload`, which must not change. */
  endLongFrame(more: Uint8Array): void {
    const body = this.#tail.finish().slice(this.#frameStart + frameHeaderBytes);
    this.#tail.cut(this.#frameStart);
    this.pushMessage(body, this.#standsOn, more);
  }

  /** Enqueues the body of a message that must be fragmented, and takes ownership of it. */
  pushMessage(body: Uint8Array, standsOn: number, more = none): void {
    this.#seal();
    this.#push(body, true, standsOn, more);
  }

  /** Dequeues the next part of the stream, as up to three buffers. The queue must not be empty. */
  shift(): readonly Uint8Array[] {
    if (this.#waiting.length === 0) this.#seal();
    const first = this.#waiting[0]!;
    if (!first.isLong) {
      this.#remove(first.bytes.length);
      return [first.bytes];
    }
    const { bytes, more } = first;
    const length = bytes.length + more.length;
    const start = this.#handedOut;
    const end = Math.min(start + frameBytesMax, length);
    const isLast = end === length;
    const header = new Uint8Array(frameHeaderBytes);
    storeU32(header, 0, frameWord(end - start, isLast ? 'lastFragment' : 'fragment'));
    this.#handedOut = end;
    this.#bytes -= end - start;
    if (isLast) this.#remove(0);
    const inMore = (at: number) => Math.max(0, at - bytes.length);
    const runs = [header, bytes.subarray(start, end), more.subarray(inMore(start), inMore(end))];
    return runs.filter((run) => run.length > 0);
  }

  #remove(bytes: number): void {
    this.#waiting.shift();
    this.#handedOut = 0;
    this.#bytes -= bytes;
  }

  /** Moves the coalesced small frames into a queue item. */
  #seal(): void {
    const bytes = this.#tail.finish();
    if (bytes.length > 0) this.#tail = new ByteWriter();
    this.#push(bytes, false, this.#tailStandsOn);
  }

  #push(bytes: Uint8Array, isLong: boolean, standsOn: number, more = none): void {
    if (bytes.length === 0) return;
    this.#waiting.push({ bytes, more, isLong, standsOn });
    this.#bytes += bytes.length + more.length;
  }
}
