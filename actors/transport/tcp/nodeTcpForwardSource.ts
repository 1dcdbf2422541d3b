/**
 * The receiving end of a TCP request stream, for forwarding servers and for clients: decodes
 * requests, sends responses, and applies backpressure.
 */
import type { Subject } from 'rxjs';
import type { ServerId } from '../../../machines/entry.js';
import { WireError } from '../../wire/wireError.js';
import type { Keeper } from '../bufferRetention.js';
import { decodeRequest, encodeAnswer, type ForwardedRequest, mayStay } from '../forwardFormat.js';
import { answers } from '../pendingAnswers.js';
import type { ForwardAnswer, Forwarded, ForwardRequest } from '../transport.js';
import type { Connection, ConnectionUser } from './nodeTcpConnection.js';
import { type StreamLimits, tooManyWatches } from './nodeTcpForwardStream.js';

/** Options shared by all incoming streams of one connection kind. */
export interface SourceOptions {
  readonly kind: 'forward' | 'client';
  readonly limits: StreamLimits;
  readonly keeper: Keeper;
  readonly requests$: Subject<Forwarded>;
  readonly pieces$: Subject<ServerId>;
}

/** Emits the requests of one connection, and sends their responses back on it. */
export class TcpForwardSource implements ConnectionUser {
  readonly #connection: Connection;
  readonly #options: SourceOptions;
  readonly #complain: (reason: string) => void;
  readonly #unanswered: Tally = { count: 0, bytes: 0 };
  /** Watches are counted separately, so that long polls do not block other requests. */
  readonly #watches: Tally = { count: 0, bytes: 0 };
  /** By pending request, the callback to run if the connection ends first. */
  readonly #whenGone = new Map<TcpForwarded, () => void>();
  /** Work that waits until the peer has read the earlier responses. */
  #whenRoom: (() => void)[] = [];

  constructor(connection: Connection, options: SourceOptions, complain: (reason: string) => void) {
    this.#connection = connection;
    this.#options = options;
    this.#complain = complain;
  }

  frame(body: Uint8Array): void {
    const { kind, keeper, requests$ } = this.#options;
    const request = decodeRequest(mayStay(body) ? body.slice() : keeper.keep(body));
    if ((request.term === 0) !== (kind === 'client'))
      throw new WireError(`a request for term ${request.term} on a ${kind} connection`);
    const tally = this.#tallyOf(request);
    tally.count++;
    tally.bytes += request.bytes.length;
    const forwarded = new TcpForwarded(this, request);
    const refusal = this.#refusal(request);
    if (refusal !== undefined) forwarded.answer(refusal);
    else if (!requests$.observed) forwarded.answer(answers.nobodyListens);
    else requests$.next(forwarded);
    this.#pace();
  }

  piece(): void {
    this.#options.pieces$.next('');
  }

  drained(): void {
    const waiting = this.#whenRoom;
    this.#whenRoom = [];
    for (const run of waiting) this.whenRoom(run);
    this.#pace();
  }

  /**
   * Backpressure: calls `run` once the send buffer has capacity, or never if the connection ends.
   */
  whenRoom(run: () => void): void {
    if (this.#connection.isEnded) return;
    if (this.#hasRoom && this.#whenRoom.length === 0) run();
    else this.#whenRoom.push(run);
  }

  ended(reason: string, isFault: boolean): void {
    if (isFault) this.#complain(reason);
    const whenGone = [...this.#whenGone.values()];
    this.#whenGone.clear();
    this.#whenRoom = [];
    for (const run of whenGone) run();
  }

  /** Calls `run` when the connection ends, unless `forwarded` gets its response first. */
  whenGone(forwarded: TcpForwarded, run: () => void): void {
    if (this.#connection.isEnded) run();
    else this.#whenGone.set(forwarded, run);
  }

  /**
   * Sends a response, once the send buffer has capacity. A watch result is not queued but replaced
   * by *overloaded*: the client can repeat the watch without missing anything.
   */
  answer(forwarded: TcpForwarded, answer: ForwardAnswer): void {
    if (forwarded.kind === 'watch') {
      this.#send(forwarded, this.#hasRoom ? answer : answers.overloaded);
    } else this.whenRoom(() => this.#send(forwarded, answer));
  }

  get #hasRoom(): boolean {
    return this.#connection.unsentBytes <= this.#options.limits.queueBytesMax;
  }

  #send(forwarded: TcpForwarded, answer: ForwardAnswer): void {
    const { id } = forwarded;
    const tally = this.#tallyOf(forwarded);
    tally.count--;
    tally.bytes -= forwarded.bytes.length;
    this.#whenGone.delete(forwarded);
    const connection = this.#connection;
    if (connection.isEnded) return;
    encodeAnswer(connection.beginFrame(), id, answer);
    if (!connection.endFrame()) {
      const { messageBytesMax } = this.#options.limits;
      const reason = `the response exceeds the message limit of ${messageBytesMax} bytes`;
      encodeAnswer(connection.beginFrame(), id, { type: 'unknown', reason });
      connection.endFrame();
    }
    this.#pace();
  }

  #tallyOf({ kind }: ForwardRequest): Tally {
    return kind === 'watch' ? this.#watches : this.#unanswered;
  }

  #refusal({ kind }: ForwardRequest): ForwardAnswer | undefined {
    const { limits } = this.#options;
    if (kind !== 'watch') {
      return this.#unanswered.count > limits.requestsMax ? answers.overloaded : undefined;
    }
    const { count, bytes } = this.#watches;
    const isTooMuch = count > limits.watchesMax || bytes > limits.queueBytesMax;
    return isTooMuch ? tooManyWatches(limits) : undefined;
  }

  /** Pauses reading while the peer has unread responses or too many pending request bytes. */
  #pace(): void {
    const connection = this.#connection;
    if (connection.isEnded) return;
    const { queueBytesMax } = this.#options.limits;
    const isTaken = this.#hasRoom && this.#whenRoom.length === 0;
    connection.read(isTaken && this.#unanswered.bytes <= queueBytesMax);
  }
}

/** Number and total size of pending requests. */
interface Tally {
  count: number;
  bytes: number;
}

class TcpForwarded implements Forwarded {
  readonly kind: Forwarded['kind'];
  readonly sessionId: number;
  readonly sequence: number;
  readonly firstUnacknowledged: number;
  readonly bytes: Uint8Array;
  readonly answerBytesMax: number | undefined;
  readonly term: number | undefined;
  readonly id: number;
  #source: TcpForwardSource | undefined;

  constructor(source: TcpForwardSource, request: ForwardedRequest) {
    this.kind = request.kind;
    this.sessionId = request.sessionId;
    this.sequence = request.sequence;
    this.firstUnacknowledged = request.firstUnacknowledged;
    this.bytes = request.bytes;
    this.answerBytesMax = request.answerBytesMax;
    this.term = request.term === 0 ? undefined : request.term;
    this.#source = source;
    this.id = request.id;
  }

  answer(answer: ForwardAnswer): void {
    const source = this.#source;
    this.#source = undefined;
    source?.answer(this, answer);
  }

  whenGone(run: () => void): void {
    this.#source?.whenGone(this, run);
  }

  whenRoom(run: () => void): void {
    this.#source?.whenRoom(run);
  }
}
