/** An in-process forward stream with the same guarantees as one over TCP. */
import type { Subject } from 'rxjs';
import type { ServerId } from '../../machines/entry.js';
import type { MemoryPost } from './memoryPost.js';
import { answers, PendingAnswers, requestsMaxDefault, type TakeAnswer } from './pendingAnswers.js';
import type { Forwarded, ForwardRequest, ForwardStream } from './transport.js';

/** The transport at one end of a stream. Closing it closes the stream. */
export interface StreamEnd {
  readonly serverId: ServerId;
  readonly isOpen: boolean;
  readonly forwarded$: Subject<Forwarded>;
  keep(stream: MemoryForwardStream): void;
  forget(stream: MemoryForwardStream): void;
}

/** A stream between two transports of one network. */
export class MemoryForwardStream implements ForwardStream {
  readonly #post: MemoryPost;
  readonly #from: StreamEnd;
  readonly #to: StreamEnd | undefined;
  readonly #term: number;
  readonly #pending = new PendingAnswers();
  /** By request id, the callback to run if the stream closes before the response. */
  readonly #whenGone = new Map<number, () => void>();
  #isOpen: boolean;

  /** If `to` is undefined, the stream is closed from the start. */
  constructor(post: MemoryPost, from: StreamEnd, to: StreamEnd | undefined, term: number) {
    this.#post = post;
    this.#from = from;
    this.#to = to;
    this.#term = term;
    this.#isOpen = to !== undefined;
    if (to !== undefined) for (const end of [from, to]) end.keep(this);
  }

  isBetween(one: ServerId, other: ServerId): boolean {
    const ends = [this.#from.serverId, this.#to?.serverId];
    return ends.includes(one) && ends.includes(other);
  }

  request(request: ForwardRequest, answer: TakeAnswer): void {
    if (!this.#isOpen) return this.#post.run(() => answer(answers.notConnected));
    if (this.#pending.size >= requestsMaxDefault)
      return this.#post.run(() => answer(answers.overloaded));
    const id = this.#pending.add(answer);
    this.#post.run(() => this.#deliver(id, request));
  }

  close(): void {
    this.#isOpen = false;
    this.#from.forget(this);
    this.#to?.forget(this);
    const whenGone = [...this.#whenGone.values()];
    this.#whenGone.clear();
    for (const run of whenGone) this.#post.run(run);
    this.#pending.settleAll(answers.streamEnded);
  }

  #deliver(id: number, request: ForwardRequest): void {
    if (!this.#isOpen) return;
    const { forwarded$ } = this.#to!;
    if (!forwarded$.observed) return void this.#pending.settle(id, answers.nobodyListens);
    const { kind, sessionId, sequence, firstUnacknowledged, bytes, answerBytesMax } = request;
    let isAnswered = false;
    forwarded$.next({
      kind,
      sessionId,
      sequence,
      firstUnacknowledged,
      bytes,
      answerBytesMax,
      term: this.#term,
      answer: (answer) => {
        isAnswered = true;
        this.#whenGone.delete(id);
        this.#post.run(() => this.#pending.settle(id, answer));
      },
      whenGone: (run) => {
        if (isAnswered) return;
        if (this.#isOpen) this.#whenGone.set(id, run);
        else this.#post.run(run);
      },
    });
  }
}
