/**
 * The queue of a connection's pending requests. Replies leave in request order, and effects appear
 * to happen in that order too, except that a write with an unknown outcome may take effect later.
 *
 * - Consecutive reads are in flight together. A write waits until earlier reads have completed.
 * - Consecutive writes are in flight together, since the log preserves their order.
 * - A short read behind writes joins them in the log as a no-op entry, which saves a round trip.
 *   A long run of reads waits instead, because plain reads cost no disk writes.
 * - With several groups, reads of the whole keyspace between writes form a run (`CommandRuns`).
 * - A logged command whose reply may be long waits for capacity before it is submitted, since
 *   the log offers no backpressure.
 * - Only a window of logged commands is in flight, so connections take turns (`writeWindow.ts`).
 */

import { isOverloadRefusal, overloadRefusal } from '../../../machines/state/outcome.js';
import type { CommandPort, PortOutcome } from './commandPort.js';
import type { CommandCounts } from './commandStats.js';
import { transactionOpcodes } from './protocol/commandEncoding.js';
import { clusterDown, unknownOutcome } from './protocol/errors.js';
import type { Reply } from './protocol/reply.js';
import { type OrderedRead, ReadOrder } from './readOrder.js';
import { ReplyWindow } from './replyWindow.js';
import { isLongAggregate, type ReplyWriter, type RespVersion } from './respReply.js';
import type { CommandHooks, CommandTraits } from './session.js';
import { type WorkClock, WriteWindow, windowSizeMin } from './writeWindow.js';

/**
 * Maximum number of consecutive reads that are sent through the log to keep them in order behind a
 * write in flight.
 */
const loggedReadsMax = 16;

/** The most commands in one batch of writes and keyspace-wide reads (`CommandRuns`). */
const batchSizeMax = 128;

/**
 * KEYS and long SCANs are batched with writes only if this process holds at most this many keys.
 * Every server executes the batch, so a larger scan would cost more than the round trip it saves.
 */
const batchKeysMax = 4_096;

/** A reply of at least this many bytes is counted at once, not only by the next flush. */
const countedReplyBytesMin = 4_096;

/** The memory that a pipeline shares with those of other connections. */
export interface SharedMemory {
  /** Returns the size at which the queue is full at the moment, given its usual limit. */
  bufferLimit(usualBytes: number): number;
  /** Called after a long reply has arrived. It may clear the pipeline. */
  onGrowth(): void;
}

const unsharedMemory: SharedMemory = { bufferLimit: (usualBytes) => usualBytes, onGrowth() {} };
const stoppedClock: WorkClock = { monotonicMs: () => 0, workMs: () => 0 };

export class Pipeline {
  readonly #port: CommandPort;
  readonly #traits: CommandTraits;
  readonly #onReady: () => void;
  readonly #onError: (error: unknown) => void;
  /** The oldest and the newest request whose reply has not been written. */
  #head: PendingRequest | undefined = undefined;
  #tail: PendingRequest | undefined = undefined;
  /** The oldest request that has not been submitted to the port. */
  #nextToSubmit: PendingRequest | undefined = undefined;
  /** The iterator that writes the rest of the oldest reply, if it is only partly written. */
  #unwrittenParts: Iterator<undefined> | undefined;
  #inFlightCount = 0;
  /** Whether the requests in flight go through the log, as writes and the reads behind them do. */
  #isWriting = false;
  /** Whether the request in flight must complete before any other is submitted. */
  #isExclusive = false;
  /** Number of reads submitted since the last write. */
  #loggedReadCount = 0;
  #isSubmitting = false;
  #requestCount = 0;
  #byteCount = 0;
  readonly #bytesMax: number;
  readonly #memory: SharedMemory;
  /** The number of reads whose replies will only be computed once the queue has room for them. */
  #deferredCount = 0;
  readonly #readOrder = new ReadOrder<PendingRequest>({
    submit: (request) =>
      this.#port.query(
        request.query!,
        (outcome) => {
          try {
            this.#readOrder.complete(request, outcome);
            this.#reportGrowth(outcome);
          } catch (error) {
            this.#onError(error);
          }
        },
        (produceReply) => this.produceWhenWritable(request, produceReply),
      ),
    defaultLogName: () => this.#port.defaultLogName,
    accept: (request, outcome) => this.#settle(request, outcome),
    onHeldBytes: (change) => {
      this.#byteCount += change;
    },
  });
  readonly #replyWindow: ReplyWindow;
  /** The window of logged reads, and of writes such as SET. Most are cheap, so it starts open. */
  readonly #plainWindow: WriteWindow;
  /** The window of scripts, transactions and other writes whose replies may be long. */
  readonly #costlyWindow: WriteWindow;
  readonly #watchPlacement: ReturnType<Required<CommandTraits>['watchPlacement']> | undefined;
  /** The number of WATCH commands that were sent through the log and have not completed. */
  #loggedWatchCount = 0;

  /**
   * `onReady` is called when `isReady` may have become true. While the queue holds `bytesMax` bytes
   * or more, only the oldest request may produce a long reply. `onError` receives the exceptions
   * of the callbacks that the port calls.
   */
  constructor(
    port: CommandPort,
    traits: CommandTraits,
    onReady: () => void,
    bytesMax = Number.POSITIVE_INFINITY,
    onError: (error: unknown) => void = rethrow,
    memory = unsharedMemory,
    clock = stoppedClock,
  ) {
    this.#memory = memory;
    this.#onError = onError;
    this.#port = port;
    this.#traits = traits;
    this.#onReady = onReady;
    this.#bytesMax = bytesMax;
    this.#replyWindow = new ReplyWindow(bytesMax);
    this.#plainWindow = new WriteWindow(clock, Number.POSITIVE_INFINITY);
    this.#costlyWindow = new WriteWindow(clock, windowSizeMin);
    this.#watchPlacement = traits.watchPlacement?.(port);
  }

  /** Number of requests whose replies have not been written. */
  get count(): number {
    return this.#requestCount;
  }

  get bytes(): number {
    return this.#byteCount;
  }

  get isEmpty(): boolean {
    return this.#head === undefined;
  }

  /** Whether the oldest request has a reply. */
  get isReady(): boolean {
    return this.#head?.reply !== undefined;
  }

  /** Queues a reply that is already known. */
  enqueueReply(reply: Reply, format: ReplyFormat): void {
    this.#append(false, undefined, reply, format);
    if (this.isReady) this.#onReady();
  }

  /** Queues a request for the port. */
  enqueueCommand(
    isWrite: boolean,
    command: Uint8Array,
    format: ReplyFormat,
    hooks?: CommandHooks,
  ): void {
    const request = this.#append(isWrite, command, undefined, format);
    request.hooks = hooks;
    this.#nextToSubmit ??= request;
    this.#submitQueued();
  }

  /**
   * Writes ready replies in order, until the writer holds at least `bytesMax` bytes. A long
   * aggregate takes several calls, which must pass the same writer. `nowMs` is monotonic time.
   */
  writeTo(writer: ReplyWriter, bytesMax: number, nowMs = 0): void {
    let request = this.#head;
    while (request?.reply !== undefined && writer.length < bytesMax) {
      if (!request.isSilent && !this.#writeReply(writer, request.reply, request.version)) break;
      request.counts?.addReply(request.reply, 0, nowMs - request.startedMs);
      this.#requestCount--;
      this.#byteCount -= request.size;
      const { next }: PendingRequest = request;
      // Unlink the request. As garbage in V8's old generation, it would keep later requests alive.
      request.next = undefined;
      request = next;
    }
    this.#head = request;
    if (request === undefined) this.#tail = undefined;
    this.#produceDeferredReplies();
    this.#submitQueued();
  }

  /** Writes a reply or its next part. Returns whether the reply is complete. */
  #writeReply(writer: ReplyWriter, reply: Reply, version: RespVersion): boolean {
    if (!isLongAggregate(reply)) {
      writer.write(reply, version);
      return true;
    }
    this.#unwrittenParts ??= writer.writeInParts(reply, version);
    if (this.#unwrittenParts.next().done !== true) return false;
    this.#unwrittenParts = undefined;
    return true;
  }

  /** Drops the first request not yet submitted to the port, and all requests after it. */
  dropUnsubmitted(): void {
    if (this.#nextToSubmit !== undefined) this.#truncateFrom(this.#nextToSubmit);
  }

  /** Drops all requests. Those in flight still take effect. */
  clear(): void {
    this.#head = undefined;
    this.#tail = undefined;
    this.#nextToSubmit = undefined;
    this.#unwrittenParts = undefined;
    this.#requestCount = 0;
    this.#byteCount = 0;
    this.#deferredCount = 0;
  }

  #append(
    isWrite: boolean,
    command: Uint8Array | undefined,
    reply: Reply | undefined,
    format: ReplyFormat,
  ): PendingRequest {
    const request: PendingRequest = {
      isWrite,
      command,
      query: undefined,
      submittedAt: 0,
      completedAt: 0,
      retryCount: 0,
      heldOutcome: undefined,
      nextRead: undefined,
      reply,
      produceReply: undefined,
      mayHaveLongReply: false,
      isLoggedWatch: false,
      size: (command ?? reply)!.length,
      version: format.protocol,
      isSilent: format.isSilent,
      counts: format.counts,
      startedMs: format.commandStartedMs ?? 0,
      hooks: undefined,
      next: undefined,
    };
    if (this.#tail === undefined) this.#head = request;
    else this.#tail.next = request;
    this.#tail = request;
    this.#requestCount++;
    this.#byteCount += request.size;
    return request;
  }

  /**
   * Submits queued requests until one has to wait. If the port completes a request synchronously,
   * `#settle` re-enters this method.
   */
  #submitQueued(): void {
    if (this.#isSubmitting) return;
    this.#isSubmitting = true;
    while (this.#nextToSubmit !== undefined) {
      const request: PendingRequest = this.#nextToSubmit;
      const { command } = request;
      if (command !== undefined && this.#mustWait(request, command)) break;
      if (command !== undefined && !request.isWrite && this.#trySubmitBatch(request)) continue;
      this.#nextToSubmit = request.next;
      if (command !== undefined) this.#submit(request, command);
    }
    this.#isSubmitting = false;
  }

  #mustWait(request: PendingRequest, command: Uint8Array): boolean {
    const { isWrite } = request;
    const isLogged = isWrite || (this.#isWriting && this.#inFlightCount > 0);
    if (isLogged && !this.#hasRoomInFlight(request, command)) return true;
    if (this.#inFlightCount === 0) return false;
    if (this.#isExclusive || this.#traits.isExclusive(command)) return true;
    // Hold back EXEC until the pending WATCH commands have returned their key versions.
    if (this.#loggedWatchCount > 0 && request.hooks?.beforeSubmit !== undefined) return true;
    if (isWrite === this.#isWriting) return false;
    if (isWrite || this.#loggedReadCount >= loggedReadsMax) return true;
    if (command[0] !== transactionOpcodes.watch)
      return !this.#traits.mayBeLogged(command, this.#port.isSharded !== true);
    return !this.#watchPlacement?.mayBeLogged(command);
  }

  #hasRoomInFlight(request: PendingRequest, command: Uint8Array): boolean {
    if (!this.#traits.mayHaveLongReply(command)) return this.#plainWindow.isOpen;
    const writeWindow = request.isWrite ? this.#costlyWindow : this.#plainWindow;
    return writeWindow.isOpen && this.#replyWindow.isOpen && this.#hasCapacityFor(request);
  }

  #submit(request: PendingRequest, command: Uint8Array): void {
    request.command = undefined;
    this.#isExclusive = this.#traits.isExclusive(command);
    this.#isWriting = request.isWrite || (this.#isWriting && this.#inFlightCount > 0);
    this.#loggedReadCount = request.isWrite ? 0 : this.#loggedReadCount + 1;
    this.#inFlightCount++;
    request.hooks?.beforeSubmit?.();
    if (!this.#isWriting) {
      request.query = command;
      return this.#readOrder.add(request);
    }
    if (request.isWrite) this.#watchPlacement?.onWrite(command);
    request.isLoggedWatch = command[0] === transactionOpcodes.watch;
    if (request.isLoggedWatch) this.#loggedWatchCount++;
    request.mayHaveLongReply = this.#traits.mayHaveLongReply(command);
    if (request.mayHaveLongReply) this.#replyWindow.onSubmit();
    const writeWindow =
      request.isWrite && request.mayHaveLongReply ? this.#costlyWindow : this.#plainWindow;
    const probe = writeWindow.onSubmit();
    const done = (outcome: PortOutcome): void => {
      try {
        writeWindow.onOutcome(probe, outcome.type === 'done');
        this.#settle(request, outcome);
        this.#reportGrowth(outcome);
      } catch (error) {
        this.#onError(error);
      }
    };
    this.#port.execute(command, done, this);
  }

  /** Submits a batch that starts at `first`, if `first` is a keyspace-wide read before a write. */
  #trySubmitBatch(first: PendingRequest): boolean {
    const runs = this.#inFlightCount === 0 && first.next !== undefined && this.#port.runs;
    if (!runs || runs.roleOf(first.command!) !== 'keyspaceRead' || !this.#hasCapacityFor(first))
      return false;
    const batch: PendingRequest[] = [];
    let readCount = 0;
    let keyCount: number | undefined;
    for (let next: PendingRequest | undefined = first; next !== undefined; next = next.next) {
      const { command, isWrite, hooks }: PendingRequest = next;
      if (command === undefined) continue;
      readCount = isWrite ? 0 : readCount + 1;
      if (readCount > loggedReadsMax || batch.length === batchSizeMax) break;
      if (hooks?.beforeSubmit !== undefined || runs.roleOf(command) === 'none') break;
      if (this.#traits.examinesManyKeys(command))
        keyCount ??= Number(this.#port.status().keys ?? 0);
      if (keyCount !== undefined && keyCount > batchKeysMax) break;
      batch.push(next);
    }
    if (!batch.some(({ isWrite }) => isWrite)) return false;
    const commands = batch.map(({ command }) => command!);
    for (const request of batch) {
      if (request.isWrite) this.#watchPlacement?.onWrite(request.command!);
      request.command = undefined;
    }
    this.#nextToSubmit = batch.at(-1)!.next;
    this.#inFlightCount = batch.length;
    this.#isExclusive = true;
    this.#isWriting = true;
    runs.execute(commands, (position, outcome) => {
      try {
        this.#settle(batch[position]!, outcome);
        this.#reportGrowth(outcome);
      } catch (error) {
        this.#onError(error);
      }
    });
    return true;
  }

  /**
   * Whether the queue has room for the reply to `request`. Always true for the oldest request,
   * since the pipeline would otherwise deadlock.
   */
  #hasCapacityFor(request: PendingRequest): boolean {
    return request === this.#head || this.#byteCount < this.#memory.bufferLimit(this.#bytesMax);
  }

  produceWhenWritable(request: PendingRequest, produceReply: () => void): void {
    if (this.#hasCapacityFor(request)) return produceReply();
    request.produceReply = produceReply;
    this.#deferredCount++;
  }

  #produceDeferredReplies(): void {
    let request = this.#head;
    while (request !== undefined && this.#deferredCount > 0 && this.#hasCapacityFor(request)) {
      const { produceReply }: PendingRequest = request;
      if (produceReply !== undefined) {
        request.produceReply = undefined;
        this.#deferredCount--;
        produceReply();
      }
      request = request.next;
    }
  }

  #settle(request: PendingRequest, outcome: PortOutcome): void {
    if (--this.#inFlightCount === 0) this.#watchPlacement?.onIdle();
    if (request.isLoggedWatch) this.#loggedWatchCount--;
    if (outcome.type === 'done') {
      request.reply = outcome.value;
    } else if (outcome.error !== undefined) {
      return this.#onError(outcome.error);
    } else if (outcome.type === 'notDone' || !request.isWrite) {
      // A read has no effect, so an unknown outcome is reported as a failure.
      request.reply = isOverloadRefusal(outcome) ? overloadReply : clusterDown(outcome.reason);
    } else {
      request.reply = unknownOutcome(outcome.reason);
    }
    if (request.hooks !== undefined) {
      request.reply = request.hooks.transformReply(request.reply, request.isLoggedWatch);
    }
    const replyBytes = request.reply.length;
    if (request.mayHaveLongReply) this.#replyWindow.onReply(replyBytes);
    request.size += replyBytes;
    this.#byteCount += replyBytes;
    if (request === this.#head) this.#onReady();
    if (this.#inFlightCount === 0 || request.mayHaveLongReply || request.isLoggedWatch)
      this.#submitQueued();
  }

  #reportGrowth(outcome: PortOutcome): void {
    if (outcome.type === 'done' && outcome.value.length >= countedReplyBytesMin)
      this.#memory.onGrowth();
  }

  #truncateFrom(first: PendingRequest): void {
    this.#nextToSubmit = undefined;
    let last: PendingRequest | undefined;
    for (
      let request = this.#head;
      request !== undefined && request !== first;
      request = request.next
    )
      last = request;
    if (last === undefined) {
      this.clear();
    } else {
      last.next = undefined;
      this.#tail = last;
    }
  }
}

/** Encoding this reply for each refusal would cost as much as a short write. */
const overloadReply = clusterDown(overloadRefusal.reason);

function rethrow(error: unknown): never {
  throw error;
}

/** A request whose reply has not been written yet. */
interface PendingRequest extends OrderedRead<PendingRequest> {
  readonly isWrite: boolean;
  /** The command to submit. Undefined once submitted, or if the reply was known from the start. */
  command: Uint8Array | undefined;
  /** The query of a read, kept in case it must be retried. */
  query: Uint8Array | undefined;
  reply: Reply | undefined;
  /** Produces the reply of a read that backpressure has deferred. */
  produceReply: (() => void) | undefined;
  /** Whether the request went through the log and may have a long reply. */
  mayHaveLongReply: boolean;
  isLoggedWatch: boolean;
  /** Bytes held by the command and its reply. */
  size: number;
  readonly version: RespVersion;
  readonly isSilent: boolean;
  readonly counts: CommandCounts | undefined;
  readonly startedMs: number;
  hooks: CommandHooks | undefined;
  next: PendingRequest | undefined;
}

/** The connection's settings that determine how a request's reply is written and counted. */
export interface ReplyFormat {
  readonly protocol: RespVersion;
  readonly isSilent: boolean;
  readonly counts?: CommandCounts | undefined;
  readonly commandStartedMs?: number;
}
