/** A connection's send queue. Urgent frames can pass between the fragments of long messages. */
import { ByteWriter, storeU32 } from './bytes.js';
import {
  beginFrame,
  encodeFrameHeader,
  endFrame,
  frameBytesMax,
  frameHeaderBytes,
} from './frame.js';

/** Small frames are coalesced into chunks of about this size. */
const coalescedChunkBytes = 64 * 1024;

const noBytes: Uint8Array = new Uint8Array(0);

interface QueueItem {
  /** Either complete encoded frames, or the first part of one long message. */
  readonly bytes: Uint8Array;
  /** The rest of a long message. It is not copied, so several connections can share it. */
  readonly payload: Uint8Array;
  readonly isLong: boolean;
  readonly tag: number;
}

/** A FIFO queue of outgoing frames. Each frame carries a numeric tag chosen by the caller. */
export class FrameQueue {
  readonly #items: QueueItem[] = [];
  /** If the first item is a long message, the number of its bytes already dequeued. */
  #dequeuedBytes = 0;
  #itemByteCount = 0;
  /** Collects the newest small frames, which are sent after all queued items. */
  #tailWriter = new ByteWriter();
  #tailTag = 0;
  #frameStart = 0;
  #frameTag = 0;

  get isEmpty(): boolean {
    return this.#items.length === 0 && this.#tailWriter.length === 0;
  }

  get bytes(): number {
    return this.#itemByteCount + this.#tailWriter.length;
  }

  /** The tag of the oldest queued frame, or Infinity if the queue is empty. */
  get oldestTag(): number {
    if (this.#items.length > 0) return this.#items[0]!.tag;
    return this.#tailWriter.length > 0 ? this.#tailTag : Number.POSITIVE_INFINITY;
  }

  /** Starts a frame and returns the writer for its body. */
  beginFrame(tag: number): ByteWriter {
    this.#frameTag = tag;
    if (this.#tailWriter.length === 0) this.#tailTag = tag;
    this.#frameStart = beginFrame(this.#tailWriter);
    return this.#tailWriter;
  }

  /** Completes the frame and returns its body size. Drops a body larger than `bytesMax`. */
  endFrame(bytesMax: number): number {
    const bodyBytes = endFrame(this.#tailWriter, this.#frameStart);
    if (bodyBytes > frameBytesMax || bodyBytes > bytesMax) {
      const bufferedBytes = this.#tailWriter.finish();
      this.#tailWriter = new ByteWriter();
      this.#push(bufferedBytes.slice(0, this.#frameStart), false, this.#tailTag);
      if (bodyBytes <= bytesMax)
        this.pushMessage(
          bufferedBytes.subarray(this.#frameStart + frameHeaderBytes),
          this.#frameTag,
        );
    } else if (this.#tailWriter.length >= coalescedChunkBytes) this.#flushTail();
    return bodyBytes;
  }

  get frameBytes(): number {
    return this.#tailWriter.length - this.#frameStart - frameHeaderBytes;
  }

  dropFrame(): void {
    this.#tailWriter.truncate(this.#frameStart);
  }

  /** Completes the frame as a long message that ends with `payload`, which must not change. */
  endLongFrame(payload: Uint8Array): void {
    const body = this.#tailWriter.finish().slice(this.#frameStart + frameHeaderBytes);
    this.#tailWriter.truncate(this.#frameStart);
    this.pushMessage(body, this.#frameTag, payload);
  }

  /** Enqueues the body of a message that must be fragmented, and takes ownership of it. */
  pushMessage(body: Uint8Array, tag: number, payload = noBytes): void {
    this.#flushTail();
    this.#push(body, true, tag, payload);
  }

  /** Dequeues the next part of the stream, as up to three buffers. The queue must not be empty. */
  shift(): readonly Uint8Array[] {
    if (this.#items.length === 0) this.#flushTail();
    const firstItem = this.#items[0]!;
    if (!firstItem.isLong) {
      this.#removeFirst(firstItem.bytes.length);
      return [firstItem.bytes];
    }
    const { bytes, payload } = firstItem;
    const length = bytes.length + payload.length;
    const start = this.#dequeuedBytes;
    const end = Math.min(start + frameBytesMax, length);
    const isLast = end === length;
    const header = new Uint8Array(frameHeaderBytes);
    storeU32(header, 0, encodeFrameHeader(end - start, isLast ? 'lastFragment' : 'fragment'));
    this.#dequeuedBytes = end;
    this.#itemByteCount -= end - start;
    if (isLast) this.#removeFirst(0);
    const payloadOffset = (offset: number) => Math.max(0, offset - bytes.length);
    const buffers = [
      header,
      bytes.subarray(start, end),
      payload.subarray(payloadOffset(start), payloadOffset(end)),
    ];
    return buffers.filter((buffer) => buffer.length > 0);
  }

  #removeFirst(bytes: number): void {
    this.#items.shift();
    this.#dequeuedBytes = 0;
    this.#itemByteCount -= bytes;
  }

  #flushTail(): void {
    const bytes = this.#tailWriter.finish();
    if (bytes.length > 0) this.#tailWriter = new ByteWriter();
    this.#push(bytes, false, this.#tailTag);
  }

  #push(bytes: Uint8Array, isLong: boolean, tag: number, payload = noBytes): void {
    if (bytes.length === 0) return;
    this.#items.push({ bytes, payload, isLong, tag });
    this.#itemByteCount += bytes.length + payload.length;
  }
}
