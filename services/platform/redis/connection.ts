/**
 * Handles one client connection. It consumes and produces bytes, and does not use the socket
 * itself.
 *
 * Store commands go through the pipeline, which preserves the order of effects and replies.
 * Commands that only concern the connection run as soon as they are parsed, and their replies wait
 * in the same queue. A write with an unknown outcome gets no reply: the earlier replies are sent,
 * and the connection is closed.
 *
 * An unexpected exception in any method or callback closes this connection at once, and is logged.
 * It never reaches the caller, which serves other connections too.
 */

import type { MemoryHolder } from './clientMemory.js';
import type { OnOutcome } from './commandPort.js';
import { runCommand } from './commands/dispatch.js';
import { Pipeline } from './pipeline.js';
import { firstQueryOpcode } from './protocol/commandEncoding.js';
import { errorReply, type Reply } from './protocol/reply.js';
import { deadlockMs, ReadAhead } from './readAhead.js';
import { RequestParser } from './resp.js';
import type { ReplyWriter } from './respReply.js';
import type {
  BlockedCommand,
  BlockingCall,
  ClientState,
  CommandHooks,
  FrontEnd,
  RedisSession,
} from './session.js';
import { locateClient } from './slotMap.js';
import { describeUnexpected } from './unexpectedError.js';

/**
 * After receiving a chunk of at least this size, the server sends any overdue heartbeats. A shorter
 * chunk means that no more data is waiting, so the event loop will run the timers anyway.
 */
const longChunkBytes = 16 * 1024;
/** The memory of a queued request or message, without its bytes. */
const queuedMessageOverheadBytes = 160;

/** The socket operations that a connection needs. */
export interface ConnectionOutput {
  /** Sends bytes. The caller does not modify them afterwards. */
  write(bytes: Uint8Array): void;
  /** Bytes that were written but are still buffered. */
  unsentBytes(): number;
  /** Backpressure: `pause` stops the delivery of received bytes, and `resume` restarts it. */
  pause(): void;
  resume(): void;
  /** Schedules a single call of `flush`, which writes all replies of this event-loop tick. */
  scheduleFlush(): void;
  /** Closes after the buffered bytes have been sent. */
  close(): void;
  /** Closes immediately. */
  kill(): void;
}

export interface RedisConnectionOptions {
  /** The connection's id, which is unique within the front end. */
  readonly id: number;
  /**
   * The `host:port` of the client. `localAddress` is that of the server's end of the connection.
   */
  readonly address: string;
  readonly localAddress: string;
}

export class RedisConnection implements RedisSession, MemoryHolder {
  countedBytes = 0;
  readonly client: ClientState;
  readonly frontEnd: FrontEnd;
  readonly #output: ConnectionOutput;
  readonly #parser: RequestParser;
  readonly #pipeline: Pipeline;
  readonly #readAhead: ReadAhead;
  /** The number of pending commands that `PipelineShares` knows of. */
  #sharedCount = 0;
  #isPaused = false;
  /** Whether parsing is suspended until a pending command completes. */
  #isSuspended = false;
  #isFlushScheduled = false;
  #isInputEnded = false;
  /** Whether the connection reads no more requests, and will close after its pending replies. */
  #isEnding = false;
  #isClosed = false;
  /** Whether the socket is gone. A connection that closes gracefully first sends its bytes. */
  #isReleased = false;
  #isAborted = false;

  constructor(frontEnd: FrontEnd, output: ConnectionOutput, options: RedisConnectionOptions) {
    this.frontEnd = frontEnd;
    this.#output = output;
    this.#parser = new RequestParser(frontEnd.limits);
    const { unansweredBytesMax } = frontEnd.limits;
    this.#pipeline = new Pipeline(
      frontEnd.port,
      frontEnd.service.traits,
      () => this.#scheduleFlush(),
      unansweredBytesMax,
      (error) => this.#abort(error),
      {
        // A closed connection has no room, so that nothing is computed for it.
        bufferLimit: (bytes) => (this.#isClosed ? 0 : frontEnd.clientMemory.bufferLimit(bytes)),
        onGrowth: () => frontEnd.clientMemory.update(this),
      },
      { monotonicMs: () => frontEnd.monotonicMs(), workMs: () => frontEnd.port.workMs?.() ?? 0 },
    );
    this.#readAhead = new ReadAhead(frontEnd, () => this.#runGuarded(() => this.#onStalled()));
    const buffered = () => ({
      requestBytes: this.#unparsedBytes,
      replyBytes: output.unsentBytes(),
    });
    this.client = newClient(frontEnd, options, { buffered, kill: () => this.#kill() });
    frontEnd.clientMemory.add(this);
  }

  heldBytes(): number {
    if (this.#isClosed) return this.#isReleased ? 0 : this.#output.unsentBytes();
    const { transaction, watchedKeys } = this.client;
    const requestBytes = this.#parser.heldBytes + (transaction?.length ?? 0);
    const watchBytes = watchedKeys?.heldBytes ?? 0;
    return requestBytes + this.#readAhead.heldBytes + watchBytes + this.#outputBytes;
  }

  get #unparsedBytes(): number {
    return this.#parser.unparsedBytes + this.#readAhead.heldBytes;
  }

  get #outputBytes(): number {
    const { bytes, count } = this.#pipeline;
    return bytes + count * queuedMessageOverheadBytes + this.#output.unsentBytes();
  }

  get isEvictable(): boolean {
    return !this.client.isNoEvict;
  }

  evict(): void {
    this.#kill();
  }

  /** Receives bytes from the client. The caller must not modify them afterwards. */
  push(chunk: Uint8Array): void {
    if (this.#isEnding) return;
    try {
      this.client.lastActiveMs = this.frontEnd.port.wallMs();
      if (chunk.length >= longChunkBytes) this.frontEnd.port.sendOverdueHeartbeats?.();
      if (!this.#readAhead.tryStore(chunk)) this.#parser.push(chunk);
      this.#processRequests();
      this.frontEnd.clientMemory.update(this);
    } catch (error) {
      this.#abort(error);
    }
  }

  /** Handles a half-close by the client. Its pending requests still get replies. */
  onInputEnd(): void {
    this.#isInputEnded = true;
    this.client.waiter?.onInputEnd();
    this.#runGuarded(() => this.#processRequests());
  }

  /** Writes the replies that are ready, in request order. */
  flush(writer: ReplyWriter): void {
    this.#isFlushScheduled = false;
    if (this.#isClosed) return;
    const pipeline = this.#pipeline;
    try {
      pipeline.writeTo(writer, this.#unsentRoomBytes, this.frontEnd.monotonicMs());
      for (const bytes of writer.take()) this.#output.write(bytes);
      const { waiter } = this.client;
      const shouldClose = pipeline.isEmpty && this.#isEnding && waiter === undefined;
      if (shouldClose) return this.#close();
      if (pipeline.isEmpty) waiter?.start();
      this.#resumeProcessing();
    } catch (error) {
      // All connections share the writer, so a partial reply must not stay in it.
      writer.take();
      this.#abort(error);
    }
  }

  onDrain(): void {
    this.#readAhead.onProgress();
    this.#runGuarded(() => this.#resumeProcessing());
  }

  /**
   * Called when the socket has closed. Requests in flight still take effect; queued ones do not.
   */
  onClose(): void {
    this.#isReleased = true;
    this.frontEnd.clientMemory.remove(this);
    this.#stopServing();
  }

  #stopServing(): void {
    this.#isEnding = true;
    this.#isClosed = true;
    this.#pipeline.clear();
    this.#readAhead.clear();
    this.#updateShare();
    this.client.subscriber?.leave();
    this.client.waiter?.onClose();
  }

  /**
   * Shuts down gracefully. Drops the requests that have not been submitted to the `CommandPort`.
   * Closes the connection once the submitted requests have their replies.
   */
  shutDown(): void {
    this.#pipeline.dropUnsubmitted();
    this.client.waiter?.shutDown();
    this.end();
  }

  end(): void {
    this.#isEnding = true;
    if (this.#pipeline.isEmpty || this.#pipeline.isReady) this.#scheduleFlush();
  }

  reply(reply: Reply): void {
    this.#pipeline.enqueueReply(reply, this.client);
  }

  pushMessage(message: Reply): void {
    if (this.#isEnding) return;
    const [pipeline, { protocol, address }] = [this.#pipeline, this.client];
    const { subscriberBytesMax } = this.frontEnd.limits;
    if (this.#outputBytes <= subscriberBytesMax) {
      pipeline.enqueueReply(message, { protocol, isSilent: false });
      return this.frontEnd.clientMemory.update(this);
    }
    this.frontEnd.report(
      `closed the subscriber ${address}, which was over ${subscriberBytesMax} bytes behind`,
    );
    this.#kill();
  }

  execute(command: Uint8Array, hooks?: CommandHooks): void {
    const bytesMax = this.frontEnd.limits.commandBytesMax;
    if (command.length <= bytesMax) {
      if (!this.#tryRedirect(command, hooks))
        this.#pipeline.enqueueCommand(true, command, this.client, hooks);
      return;
    }
    const message = `the command takes ${command.length} bytes, and ${bytesMax} are allowed`;
    const error = errorReply(`ERR ${message}; nothing was done`);
    this.reply(hooks === undefined ? error : hooks.transformReply(error));
  }

  query(query: Uint8Array, hooks?: CommandHooks): void {
    if (!this.#tryRedirect(query, hooks))
      this.#pipeline.enqueueCommand(false, query, this.client, hooks);
  }

  /**
   * Redirects a cluster-aware client if another process serves the command, and returns whether it
   * did. A command with hooks is part of a larger operation and is never redirected.
   */
  #tryRedirect(command: Uint8Array, hooks?: CommandHooks): boolean {
    const { isClusterAware, readsAnywhere, location } = this.client;
    if (!isClusterAware || hooks !== undefined) return false;
    if (readsAnywhere && command[0]! >= firstQueryOpcode) return false;
    const redirect = this.frontEnd.port.slots?.redirectFor(command, location);
    if (redirect === undefined) return false;
    this.client.counts?.recountAsRejected();
    this.client.counts = undefined;
    this.reply(redirect);
    return true;
  }

  block(call: BlockingCall): void {
    if (this.#tryRedirect(call.command)) return;
    const guard = (callback: OnOutcome): OnOutcome => this.guard(callback);
    const waiter: BlockedCommand = call.createWaiter(guard, (reply) => {
      this.client.waiter = undefined;
      if (waiter.hasBlocked) this.client.commandStartedMs = this.frontEnd.monotonicMs();
      if (reply === undefined) this.end();
      else this.reply(reply);
    });
    this.client.waiter = waiter;
    if (this.#isInputEnded) waiter.onInputEnd();
    if (this.#pipeline.isEmpty) waiter.start();
  }

  suspend(): () => void {
    this.#isSuspended = true;
    return () => {
      this.#isSuspended = false;
    };
  }

  guard<A, B>(callback: (first: A, second?: B) => void): (first: A, second?: B) => void {
    return (first, second) => this.#runGuarded(() => callback(first, second));
  }

  #runGuarded(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#abort(error);
    }
  }

  /** Runs requests until no complete one is left. Pauses the socket if a limit is reached. */
  #processRequests(): void {
    const parser = this.#parser;
    let hasCapacity = this.#hasCapacity();
    let hasRequest = true;
    let isFirst = true;
    while (!this.#isEnding && hasCapacity && hasRequest) {
      parser.isAuthenticated = this.client.user !== undefined;
      hasRequest = this.#parseNext();
      if (hasRequest) {
        if (isFirst) this.client.commandStartedMs = this.frontEnd.monotonicMs();
        isFirst = false;
        this.#beginRequest();
        runCommand(parser, this);
      }
      hasCapacity = this.#hasCapacity();
    }
    this.#updateShare();
    if (this.#isEnding) return;
    if (hasCapacity || this.#unsentRoomBytes > 0) this.#readAhead.onProgress();
    else if (this.client.user !== undefined) this.#readAhead.onOutputFull();
    if (parser.protocolError !== undefined) {
      this.client.counts = undefined;
      this.reply(errorReply(parser.protocolError));
      this.end();
    } else if (!hasRequest && this.#isInputEnded) {
      this.end();
    } else if ((hasCapacity || this.#mustKeepReading()) === this.#isPaused) {
      this.#isPaused = !this.#isPaused;
      if (this.#isPaused) this.#output.pause();
      else this.#output.resume();
    }
  }

  /** Parses the next request, also from stored chunks. Returns false if none is complete. */
  #parseNext(): boolean {
    while (!this.#parser.next()) {
      const chunk = this.#parser.protocolError === undefined ? this.#readAhead.take() : undefined;
      if (chunk === undefined) return false;
      this.#parser.push(chunk);
    }
    return true;
  }

  #onStalled(): void {
    const mustClose = this.#readAhead.isDeadlocked && this.isEvictable && !this.#isInputEnded;
    if (!mustClose) return this.#resumeProcessing();
    this.frontEnd.totals.evictedClients++;
    this.frontEnd.report(
      `closed the connection of ${this.client.address}, which has read no reply for ` +
        `${deadlockMs / 1000} s and whose requests do not fit into memory; ` +
        'send shorter pipelines, or raise --maxmemory-clients',
    );
    this.#kill();
  }

  /**
   * Whether to keep reading although no request can run. A paused socket would deadlock a stalled
   * client, and would hide the disconnect of a blocked one.
   */
  #mustKeepReading(): boolean {
    if (this.#readAhead.wantsInput) return true;
    const { unansweredBytesMax } = this.frontEnd.limits;
    return this.client.waiter !== undefined && this.#unparsedBytes < unansweredBytesMax;
  }

  /** Counts a request, and decides whether it gets a reply. */
  #beginRequest(): void {
    const { client } = this;
    this.frontEnd.totals.commands++;
    client.counts = undefined;
    client.isSilent = client.replyMode !== 'on';
    if (client.replyMode === 'skip') client.replyMode = 'on';
  }

  #updateShare(): void {
    const count = this.#isClosed ? 0 : this.#pipeline.count;
    this.frontEnd.clientMemory.shares.update(this.#sharedCount, count);
    this.#sharedCount = count;
  }

  #hasCapacity(): boolean {
    const { limits, clientMemory } = this.frontEnd;
    return (
      !this.#isSuspended &&
      this.client.waiter === undefined &&
      this.#pipeline.count < Math.min(limits.unansweredMax, clientMemory.shares.countMax) &&
      this.#pipeline.bytes < clientMemory.bufferLimit(limits.unansweredBytesMax) &&
      this.#unsentRoomBytes > 0
    );
  }

  /** How many more bytes the socket may buffer. */
  get #unsentRoomBytes(): number {
    const { limits, clientMemory } = this.frontEnd;
    return clientMemory.bufferLimit(limits.unsentBytesMax) - this.#output.unsentBytes();
  }

  /** Runs the requests that waited for capacity, and schedules the replies that are ready. */
  #resumeProcessing(): void {
    this.#processRequests();
    this.frontEnd.clientMemory.update(this);
    if (this.#pipeline.isReady && this.#unsentRoomBytes > 0) this.#scheduleFlush();
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#isClosed) return;
    this.#isFlushScheduled = true;
    this.#output.scheduleFlush();
  }

  /** Closes the connection without further replies, because its state cannot be trusted. */
  #abort(error: unknown): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    const { address, lastCommand } = this.client;
    const connection = `the connection of ${address} (last command: ${lastCommand || 'none'})`;
    this.frontEnd.report(`closed ${connection} after an ${describeUnexpected(error)}`);
    this.#kill();
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#stopServing();
    this.#output.close();
    this.frontEnd.clientMemory.update(this);
  }

  #kill(): void {
    this.onClose();
    this.#output.kill();
  }
}

function newClient(
  frontEnd: FrontEnd,
  options: RedisConnectionOptions,
  { buffered, kill }: Pick<ClientState, 'buffered' | 'kill'>,
): ClientState {
  const nowMs = frontEnd.port.wallMs();
  // Use no spread: V8 would give each client its own hidden class, which slows down every command.
  return {
    id: options.id,
    address: options.address,
    localAddress: options.localAddress,
    location: locateClient(options.localAddress, frontEnd.announce),
    connectedMs: nowMs,
    lastActiveMs: nowMs,
    name: '',
    libraryName: '',
    libraryVersion: '',
    protocol: 2,
    user: frontEnd.access.anonymousUser,
    wantsOtherDatabase: false,
    replyMode: 'on',
    isSilent: false,
    isNoEvict: false,
    isNoTouch: false,
    lastCommand: '',
    counts: undefined,
    commandStartedMs: 0,
    isClusterAware: frontEnd.isForClusters,
    readsAnywhere: false,
    transaction: undefined,
    watchedKeys: undefined,
    subscriber: undefined,
    waiter: undefined,
    buffered,
    kill,
  };
}
