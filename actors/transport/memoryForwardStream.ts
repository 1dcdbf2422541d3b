/** An in-process forward stream with the same guarantees as one over TCP. */
import type { Subject } from 'rxjs';
import type { ServerId } from '../../machines/entry.js';
import type { DeliveryQueue } from './memoryPost.js';
import { answers, PendingAnswers, requestsMaxDefault, type TakeAnswer } from './pendingAnswers.js';
import type { Forwarded, ForwardRequest, ForwardStream } from './transport.js';

/** The transport at one end of a stream. Closing it closes the stream. */
export interface StreamEnd {
  readonly serverId: ServerId;
  readonly isOpen: boolean;
  readonly forwarded$: Subject<Forwarded>;
  addStream(stream: MemoryForwardStream): void;
  removeStream(stream: MemoryForwardStream): void;
}

/** A stream between two transports of one network. */
export class MemoryForwardStream implements ForwardStream {
  readonly #queue: DeliveryQueue;
  readonly #from: StreamEnd;
  readonly #to: StreamEnd | undefined;
  readonly #term: number;
  readonly #pending = new PendingAnswers();
  /** By request id, the callback to run if the stream closes before the response. */
  readonly #disconnectCallbacks = new Map<number, () => void>();
  #isOpen: boolean;

  /** If `to` is undefined, the stream is closed from the start. */
  constructor(queue: DeliveryQueue, from: StreamEnd, to: StreamEnd | undefined, term: number) {
    this.#queue = queue;
    this.#from = from;
    this.#to = to;
    this.#term = term;
    this.#isOpen = to !== undefined;
    if (to !== undefined) for (const end of [from, to]) end.addStream(this);
  }

  isBetween(serverA: ServerId, serverB: ServerId): boolean {
    const ends = [this.#from.serverId, this.#to?.serverId];
    return ends.includes(serverA) && ends.includes(serverB);
  }

  request(request: ForwardRequest, onResponse: TakeAnswer): void {
    if (!this.#isOpen) return this.#queue.run(() => onResponse(answers.notConnected));
    if (this.#pending.size >= requestsMaxDefault)
      return this.#queue.run(() => onResponse(answers.overloaded));
    const id = this.#pending.add(onResponse);
    this.#queue.run(() => this.#deliver(id, request));
  }

  close(): void {
    this.#isOpen = false;
    this.#from.removeStream(this);
    this.#to?.removeStream(this);
    const callbacks = [...this.#disconnectCallbacks.values()];
    this.#disconnectCallbacks.clear();
    for (const run of callbacks) this.#queue.run(run);
    this.#pending.settleAll(answers.streamEnded);
  }

  #deliver(id: number, request: ForwardRequest): void {
    if (!this.#isOpen) return;
    const { forwarded$ } = this.#to!;
    if (!forwarded$.observed) return void this.#pending.settle(id, answers.nobodyListens);
    const { kind, sessionId, sequence, firstUnacknowledged, bytes, answerBytesMax } = request;
    let hasResponded = false;
    forwarded$.next({
      kind,
      sessionId,
      sequence,
      firstUnacknowledged,
      bytes,
      answerBytesMax,
      term: this.#term,
      answer: (response) => {
        hasResponded = true;
        this.#disconnectCallbacks.delete(id);
        this.#queue.run(() => this.#pending.settle(id, response));
      },
      whenGone: (run) => {
        if (hasResponded) return;
        if (this.#isOpen) this.#disconnectCallbacks.set(id, run);
        else this.#queue.run(run);
      },
    });
  }
}
