/**
 * A framed TCP connection. Frames written in one event-loop tick are coalesced into one `write`.
 * Only a bounded amount goes to the socket at once, so urgent frames can overtake the rest.
 *
 * Until the handshake is complete, outgoing frames are buffered. A connection ends exactly
 * once, and never with an unhandled error.
 */
import type { Socket } from 'node:net';
import type { ServerId } from '../../../machines/state/entry.js';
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
import { describeSocketError } from './nodeTcpError.js';

export interface ConnectionHandler {
  /** A complete message arrived. Throwing a WireError closes the connection. */
  onMessage(body: Uint8Array): void;
  /** Called when a fragment of a long message arrives, except for its last fragment. */
  onFragment?(): void;
  /** All written data has been handed to the operating system. */
  onDrain?(): void;
  /** The connection ended. `isProtocolError` means that the peer sent invalid data. */
  onEnd(reason: string, isProtocolError: boolean): void;
}

/** Idle time before TCP keepalive probes start, in ms. */
const keepAliveMs = 10_000;

/** Once the socket buffers this many bytes, further frames are queued, except urgent ones. */
const socketBytesMax = 512 * 1024;
/** Limit on queued bytes written per event-loop tick, so that other connections get served. */
const tickBytesMax = 512 * 1024;

export class TcpConnection {
  /** The current event handler. Replaced once the handshake is done. */
  handler: ConnectionHandler = { onMessage: () => {}, onEnd: () => {} };
  /** The server at the other end. Undefined for clients, and until it is known. */
  peer: ServerId | undefined;
  /** Set by the listener, which counts the second connections of clients separately. */
  onWitnessPoll: (() => void) | undefined;
  /** Whether the handshake has admitted a peer that did not prove a shared secret. */
  lacksProof = false;
  #socket: Socket;
  readonly #messageBytesMax: number;
  readonly #reader = new FrameReader(handshakeBytesMax);
  readonly #queue = new FrameQueue();
  /** Reassembles incoming long messages. Undefined until the handshake is done. */
  #assembler: FragmentAssembler | undefined;
  #writer = new ByteWriter();
  #frameStart = 0;
  #frameTag = 0;
  #isQueueing = false;
  #isAwaitingHandshake = true;
  #isFlushScheduled = false;
  /** Whether this tick's write budget is used up. Writing resumes in the next tick. */
  #isTickBudgetSpent = false;
  #isEnded = false;
  #lastError: string | undefined;

  /** `messageBytesMax` limits outgoing messages, and incoming ones after the handshake. */
  constructor(socket: Socket, messageBytesMax: number) {
    this.#socket = socket;
    this.#messageBytesMax = messageBytesMax;
    this.#listenTo(socket);
  }

  /** Starts over on another socket after a refused handshake, and keeps the buffered frames. */
  replaceSocket(socket: Socket): void {
    this.#socket.destroy();
    this.#socket = socket;
    this.#listenTo(socket);
  }

  #listenTo(socket: Socket): void {
    socket.setNoDelay(true);
    socket.setKeepAlive(true, keepAliveMs);
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('drain', this.#flush);
    socket.on('error', (error: NodeJS.ErrnoException) => {
      this.#lastError = describeSocketError(error);
    });
    socket.on('close', () => {
      if (socket === this.#socket) this.#end(this.#lastError ?? 'closed by the other side', false);
    });
  }

  /** The peer's IP address. */
  get remoteHost(): string {
    return this.#socket.remoteAddress ?? 'an unknown address';
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Bytes written but not yet handed to the operating system. */
  get unsentBytes(): number {
    return this.#writer.length + this.#queue.bytes + this.#socket.writableLength;
  }

  /** The number of bytes that would be sent before a new urgent frame. */
  get bytesAheadOfUrgentFrame(): number {
    return this.#writer.length + this.#socket.writableLength;
  }

  /** The `tag` of the oldest queued frame (see `beginFrame`); Infinity if none is queued. */
  get oldestQueuedTag(): number {
    return this.#queue.oldestTag;
  }

  /** Starts a frame that overtakes the queued frames, and returns the writer for its body. */
  beginUrgentFrame(): ByteWriter {
    this.#isQueueing = false;
    this.#frameStart = beginFrame(this.#writer);
    return this.#writer;
  }

  /**
   * Starts a frame that does not overtake earlier ones, and returns the writer for its body.
   * Complete it with {@link endFrame}. `tag` is any number, which {@link oldestQueuedTag} reports
   * while this frame is the oldest in the queue.
   */
  beginFrame(tag = 0): ByteWriter {
    this.#frameTag = tag;
    const isFull = this.#writer.length + this.#socket.writableLength > socketBytesMax;
    if (!isFull && this.#queue.isEmpty) return this.beginUrgentFrame();
    this.#isQueueing = true;
    return this.#queue.beginFrame(tag);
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
      this.#extractLongFrame(bodyBytes);
    this.#scheduleFlush();
    return bodyBytes <= bytesMax;
  }

  /** Like `endFrame`, but sends `payload` without a copy. It must not be modified later. */
  endLongFrame(payload: Uint8Array): boolean {
    if (!this.#isQueueing) this.#moveToQueue();
    const frameBytes = this.#queue.frameBytes + payload.length;
    if (frameBytes > this.#messageBytesMax) {
      this.#queue.dropFrame();
      return false;
    }
    this.#queue.endLongFrame(payload);
    this.#scheduleFlush();
    return true;
  }

  /** Sends a handshake frame immediately, ahead of any buffered frames. */
  writeNow(write: (writer: ByteWriter) => void): void {
    this.#socket.write(encodeFrame(write));
  }

  /** Sends a final frame and half-closes the socket. */
  endWith(write: (writer: ByteWriter) => void): void {
    this.#socket.end(encodeFrame(write));
  }

  /**
   * Marks the handshake as complete: from now on, full-size frames are accepted, and the buffered
   * outgoing frames are sent. Partially received messages count against `budget`, if one is given.
   */
  completeHandshake(budget?: MemoryBudget): void {
    this.#reader.bodyBytesMax = Math.min(frameBytesMax, this.#messageBytesMax);
    this.#assembler = new FragmentAssembler(this.#messageBytesMax, budget);
    this.#isAwaitingHandshake = false;
    this.#flush();
  }

  /** Pauses or resumes reading from the socket, for backpressure. */
  setReading(isReading: boolean): void {
    if (isReading !== this.#socket.isPaused()) return;
    if (isReading) this.#socket.resume();
    else this.#socket.pause();
  }

  /** Closes at once, after handing the socket as much unsent data as it accepts. */
  close(reason: string): void {
    this.#flush();
    this.#drainQueue(Number.POSITIVE_INFINITY);
    this.#end(reason, false);
  }

  closeWithProtocolError(reason: string): void {
    this.#end(reason, true);
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#isAwaitingHandshake) return;
    this.#isFlushScheduled = true;
    // Node's `queueMicrotask` creates an async resource for each call.
    void Promise.resolve().then(this.#flush);
  }

  /** Moves the frame that is being written from `#writer` to the queue. */
  #moveToQueue(): void {
    const body = this.#writer.finish().slice(this.#frameStart + frameHeaderBytes);
    this.#writer.truncate(this.#frameStart);
    this.#queue.beginFrame(this.#frameTag).bytes(body);
  }

  readonly #flush = (): void => {
    this.#isFlushScheduled = false;
    if (this.#isEnded || this.#isAwaitingHandshake) return;
    const socket = this.#socket;
    const writer = this.#writer;
    if (writer.length > 0 && socket.writableLength <= socketBytesMax) {
      socket.write(writer.finish());
      // The socket was given the writer's buffer without a copy, since copying would make the write
      // a third more expensive. The buffer can be reused only if the kernel accepted all of its
      // bytes. Otherwise the socket still refers to the buffer.
      if (socket.writableLength === 0) writer.reset();
      else this.#writer = new ByteWriter();
    }
    if (!this.#isTickBudgetSpent) this.#drainQueue(tickBytesMax);
    if (this.handler.onDrain === undefined) return;
    if (this.unsentBytes === 0) return this.handler.onDrain();
    // A handler that has paused reading waits for `onDrain`. The socket emits no `drain` for less
    // than its high-water mark, so an empty write reports when such a remainder has left.
    if (socket.isPaused() && socket.writableLength > 0 && !socket.writableNeedDrain)
      socket.write(new Uint8Array(0), (error) => error ?? this.#flush());
  };

  /** Writes up to about `bytesMax` of queued data, while the socket has capacity. */
  #drainQueue(bytesMax: number): void {
    if (this.#isEnded || this.#isAwaitingHandshake) return;
    const [socket, queue] = [this.#socket, this.#queue];
    const targetQueueBytes = queue.bytes - bytesMax;
    while (
      !queue.isEmpty &&
      queue.bytes > targetQueueBytes &&
      socket.writableLength <= socketBytesMax
    ) {
      // Batch the writes, so that the peer is not woken up for just a frame header.
      socket.cork();
      for (const bytes of queue.shift()) socket.write(bytes);
      socket.uncork();
    }
    if (queue.isEmpty || socket.writableLength > socketBytesMax) return;
    this.#isTickBudgetSpent = true;
    setImmediate(() => {
      this.#isTickBudgetSpent = false;
      this.#flush();
    });
  }

  #onData(chunk: Buffer): void {
    if (this.#isEnded) return;
    try {
      // Subarrays of a plain Uint8Array are cheaper than those of a Buffer.
      const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
      this.#reader.push(bytes, this.#onFrame);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.closeWithProtocolError(
        `its data cannot be read: ${error.message}; check that both sides run the same version`,
      );
    }
  }

  readonly #onFrame = (body: Uint8Array, part: FramePart): void => {
    if (this.#isEnded) return;
    if (part === 'whole') return this.handler.onMessage(body);
    const assembler = this.#assembler;
    if (assembler === undefined) throw new WireError('a fragment before the handshake is done');
    if (part === 'fragment') {
      assembler.add(body);
      this.handler.onFragment?.();
    } else this.handler.onMessage(assembler.end(body));
  };

  /** Moves an oversized frame to the queue, to be fragmented. Drops it if it exceeds the limit. */
  #extractLongFrame(bodyBytes: number): void {
    const buffered = this.#writer.finish();
    this.#writer = new ByteWriter();
    this.#writer.bytes(buffered.slice(0, this.#frameStart));
    if (bodyBytes <= this.#messageBytesMax)
      this.#queue.pushMessage(
        buffered.subarray(this.#frameStart + frameHeaderBytes),
        this.#frameTag,
      );
  }

  #end(reason: string, isProtocolError: boolean): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#assembler?.drop();
    this.#socket.destroy();
    this.handler.onEnd(reason, isProtocolError);
  }
}

function encodeFrame(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  const start = beginFrame(writer);
  write(writer);
  endFrame(writer, start);
  return writer.finish();
}
