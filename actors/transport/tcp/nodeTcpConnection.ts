/**
 * A framed TCP connection. Frames written in one event-loop tick are coalesced into one `write`.
 * Only a bounded amount goes to the socket at once, so urgent frames can overtake the rest.
 *
 * Until `admit` completes the handshake, outgoing frames are buffered. A connection ends exactly
 * once, and never with an unhandled error.
 */
import type { Socket } from 'node:net';
import type { ServerId } from '../../../machines/entry.js';
import { ByteWriter } from '../../wire/bytes.js';
import {
  beginFrame,
  endFrame,
  type FramePart,
  FrameReader,
  frameBytesMax,
  frameHeaderBytes,
} from '../../wire/frame.js';
import { FragmentAssembler, type MemoryBudget } from '../../wire/frameFragments.js';
import { FrameQueue } from '../../wire/frameQueue.js';
import { WireError } from '../../wire/wireError.js';
import { handshakeBytesMax } from '../handshakeFormat.js';
import { connectionError } from './nodeTcpError.js';

/** Receives the events of a connection. */
export interface ConnectionUser {
  /** A complete message arrived. Throwing a WireError closes the connection. */
  frame(body: Uint8Array): void;
  /** A non-final fragment of a long message arrived. */
  piece?(): void;
  /** All written data has been handed to the operating system. */
  drained?(): void;
  /** The connection ended. `isProtocolError` if the cause was invalid data from the peer. */
  ended(reason: string, isFault: boolean): void;
}

/** Idle time before TCP keepalive probes start, in ms. */
const keepAliveMs = 10_000;

/** Above this many bytes in the socket, frames are queued here, where they can be overtaken. */
const socketBytesMax = 512 * 1024;
/** Limit on queued bytes written per event-loop tick, so that other connections get served. */
const turnBytesMax = 512 * 1024;

/** A socket that carries frames. */
export class Connection {
  /** The current event handler. Replaced once the handshake is done. */
  user: ConnectionUser = { frame: () => {}, ended: () => {} };
  /** The server at the other end. Undefined for clients, and until it is known. */
  peer: ServerId | undefined;
  readonly #socket: Socket;
  readonly #messageBytesMax: number;
  readonly #reader = new FrameReader(handshakeBytesMax);
  readonly #queue = new FrameQueue();
  /** Reassembles incoming long messages. Undefined until the handshake is done. */
  #fragments: FragmentAssembler | undefined;
  #writer = new ByteWriter();
  #frameStart = 0;
  #standsOn = 0;
  #isQueueing = false;
  #isHeld = true;
  #isFlushDue = false;
  /** Whether this tick's write budget is used up. Writing resumes in the next tick. */
  #isTurnOver = false;
  #isEnded = false;
  #lastError: string | undefined;

  /** `messageBytesMax` limits outgoing messages, and incoming ones after `admit`. */
  constructor(socket: Socket, messageBytesMax: number) {
    this.#socket = socket;
    this.#messageBytesMax = messageBytesMax;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, keepAliveMs);
    socket.on('data', (chunk) => this.#take(chunk));
    socket.on('drain', this.#flush);
    socket.on('error', (error: NodeJS.ErrnoException) => {
      this.#lastError = connectionError(error);
    });
    socket.on('close', () => this.#end(this.#lastError ?? 'closed by the other side', false));
  }

  /** The peer's IP address. */
  get remoteHost(): string {
    return this.#socket.remoteAddress ?? 'an unknown address';
  }

  /** Whether the connection has ended. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Bytes written but not yet handed to the operating system. */
  get unsentBytes(): number {
    return this.#writer.length + this.#queue.bytes + this.#socket.writableLength;
  }

  /** The part of `unsentBytes` that an urgent frame cannot overtake. */
  get urgentBytes(): number {
    return this.#writer.length + this.#socket.writableLength;
  }

  /** The tag of the oldest frame that can be overtaken, or Infinity if there is none. */
  get waitingStandsOn(): number {
    return this.#queue.oldestTag;
  }

  /** Starts a frame that overtakes the queued frames, and returns the writer for its body. */
  beginUrgentFrame(): ByteWriter {
    this.#isQueueing = false;
    this.#frameStart = beginFrame(this.#writer);
    return this.#writer;
  }

  /**
   * Starts a frame that stays in order, and returns the writer for its body. Complete it with
   * {@link endFrame}. The caller's `tag` is reported by {@link oldestQueuedTag}.
   */
  beginFrame(standsOn = 0): ByteWriter {
    this.#standsOn = standsOn;
    const isFull = this.#writer.length + this.#socket.writableLength > socketBytesMax;
    if (!isFull && this.#queue.isEmpty) return this.beginUrgentFrame();
    this.#isQueueing = true;
    return this.#queue.beginFrame(standsOn);
  }

  /**
   * Completes the frame, which is sent at the end of this tick or when the socket has capacity.
   * Returns false, and drops the frame, if it exceeds the maximum message size.
   */
  endFrame(): boolean {
    const bytesMax = this.#messageBytesMax;
    const bodyBytes = this.#isQueueing
      ? this.#queue.endFrame(bytesMax)
      : endFrame(this.#writer, this.#frameStart);
    if (!this.#isQueueing && (bodyBytes > frameBytesMax || bodyBytes > bytesMax))
      this.#takeOut(bodyBytes);
    this.#flushSoon();
    return bodyBytes <= bytesMax;
  }

  /**
   * Like `endFrame`, for a message that ends with a large `payload`. The payload is sent without a
   * copy, and must not be modified afterwards.
   */
  endLongFrame(more: Uint8Array): boolean {
    if (!this.#isQueueing) this.#moveToQueue();
    const frameBytes = this.#queue.frameBytes + more.length;
    if (frameBytes > this.#messageBytesMax) {
      this.#queue.dropFrame();
      return false;
    }
    this.#queue.endLongFrame(more);
    this.#flushSoon();
    return true;
  }

  /** Sends a handshake frame immediately, ahead of any buffered frames. */
  writeNow(write: (writer: ByteWriter) => void): void {
    this.#socket.write(frameOf(write));
  }

  /** Sends a final frame and half-closes the socket. */
  endWith(write: (writer: ByteWriter) => void): void {
    this.#socket.end(frameOf(write));
  }

  /**
   * Completes the handshake: accepts full-size frames, and sends the buffered ones. Partially
   * received messages count against `budget`, if one is given.
   */
  admit(allowance?: MemoryBudget): void {
    this.#reader.bodyBytesMax = Math.min(frameBytesMax, this.#messageBytesMax);
    this.#fragments = new FragmentAssembler(this.#messageBytesMax, allowance);
    this.#isHeld = false;
    this.#flush();
  }

  /** Pauses or resumes reading from the socket, for backpressure. */
  read(isReading: boolean): void {
    if (isReading !== this.#socket.isPaused()) return;
    if (isReading) this.#socket.resume();
    else this.#socket.pause();
  }

  /**
   * Closes the connection at once, after handing as much unsent data to the socket as it accepts.
   */
  close(reason: string): void {
    this.#flush();
    this.#empty(Number.POSITIVE_INFINITY);
    this.#end(reason, false);
  }

  /** Closes the connection because the peer violated the protocol. */
  blame(reason: string): void {
    this.#end(reason, true);
  }

  #flushSoon(): void {
    if (this.#isFlushDue || this.#isHeld) return;
    this.#isFlushDue = true;
    queueMicrotask(this.#flush);
  }

  /** Moves the frame being written from the direct buffer to the queue. */
  #moveToQueue(): void {
    const body = this.#writer.finish().slice(this.#frameStart + frameHeaderBytes);
    this.#writer.truncate(this.#frameStart);
    this.#queue.beginFrame(this.#standsOn).bytes(body);
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false;
    if (this.#isEnded || this.#isHeld) return;
    const socket = this.#socket;
    const writer = this.#writer;
    if (writer.length > 0 && socket.writableLength <= socketBytesMax) {
      socket.write(writer.finish());
      // The buffer is not copied, which would cost a third more. It can be reused only if the
      // kernel accepted all of it; otherwise the socket still refers to it.
      if (socket.writableLength === 0) writer.reset();
      else this.#writer = new ByteWriter();
    }
    if (!this.#isTurnOver) this.#empty(turnBytesMax);
    if (this.user.drained !== undefined && this.unsentBytes === 0) this.user.drained();
  };

  /** Writes up to about `bytesMax` of queued data, while the socket has capacity. */
  #empty(bytesMax: number): void {
    if (this.#isEnded || this.#isHeld) return;
    const [socket, queue] = [this.#socket, this.#queue];
    const bytesMin = queue.bytes - bytesMax;
    while (!queue.isEmpty && queue.bytes > bytesMin && socket.writableLength <= socketBytesMax) {
      // Cork, so that the peer is not woken for a frame header alone.
      socket.cork();
      for (const bytes of queue.shift()) socket.write(bytes);
      socket.uncork();
    }
    if (queue.isEmpty || socket.writableLength > socketBytesMax) return;
    this.#isTurnOver = true;
    setImmediate(() => {
      this.#isTurnOver = false;
      this.#flush();
    });
  }

  #take(chunk: Buffer): void {
    if (this.#isEnded) return;
    try {
      // Subarrays of a plain Uint8Array are cheaper than those of a Buffer.
      const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
      this.#reader.push(bytes, this.#onFrame);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.blame(
        `its data cannot be read: ${error.message}; check that both sides run the same version`,
      );
    }
  }

  readonly #onFrame = (body: Uint8Array, part: FramePart): void => {
    if (this.#isEnded) return;
    if (part === 'whole') return this.user.frame(body);
    const fragments = this.#fragments;
    if (fragments === undefined) throw new WireError('a fragment before the handshake is done');
    if (part === 'fragment') {
      fragments.add(body);
      this.user.piece?.();
    } else this.user.frame(fragments.end(body));
  };

  /**
   * Removes an oversized frame from the direct buffer, and queues it for fragmentation unless it
   * exceeds the maximum message size. This is rare, so the copy is acceptable.
   */
  #takeOut(bodyBytes: number): void {
    const all = this.#writer.finish();
    this.#writer = new ByteWriter();
    this.#writer.bytes(all.slice(0, this.#frameStart));
    if (bodyBytes <= this.#messageBytesMax)
      this.#queue.pushMessage(all.subarray(this.#frameStart + frameHeaderBytes), this.#standsOn);
  }

  #end(reason: string, isFault: boolean): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#fragments?.drop();
    this.#socket.destroy();
    this.user.ended(reason, isFault);
  }
}

function frameOf(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  const start = beginFrame(writer);
  write(writer);
  endFrame(writer, start);
  return writer.finish();
}
