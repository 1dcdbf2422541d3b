/** The public stream type, built on RxJS. It supports `subscribe`, interop and `for await`. */
import type { Observable } from 'rxjs';
import { RaftError } from '../raftError.js';

export interface Subscription {
  unsubscribe(): void;
}

export interface Observer<T> {
  next?: (value: T) => void;
  error?: (error: unknown) => void;
  complete?: () => void;
}

export interface Stream<T> extends AsyncIterable<T> {
  subscribe(observer: Observer<T> | ((value: T) => void)): Subscription;
}

/** Buffer limit of a `for await` loop. A loop that exceeds it fails with RAFT_SLOW_CONSUMER. */
const bufferedValuesMax = 1_024;

export function toStream<T>(source: Observable<T>): Stream<T> {
  const stream = {
    subscribe: (observer: Observer<T> | ((value: T) => void)) => source.subscribe(observer),
    [Symbol.asyncIterator]: () => iterate(source),
  };
  const observableKey = (Symbol as unknown as { observable?: symbol }).observable ?? '@@observable';
  Object.defineProperty(stream, observableKey, { value: () => stream });
  return stream;
}

function iterate<T>(source: Observable<T>): AsyncIterator<T> {
  const queue = new ValueQueue<T>();
  const subscription = source.subscribe({
    next(value) {
      if (!queue.put(value)) subscription.unsubscribe();
    },
    complete: () => queue.end(),
  });
  return {
    next: () => queue.take(),
    return() {
      subscription.unsubscribe();
      queue.clear();
      return queue.take();
    },
  };
}

/** A bounded queue between a stream and one `for await` loop. */
class ValueQueue<T> {
  readonly #values: T[] = [];
  readonly #waitingReaders: ((result: IteratorResult<T>) => void)[] = [];
  #failure: RaftError | undefined;
  #isEnded = false;

  /** Adds a value. Returns false if the queue is full; the loop then fails after draining it. */
  put(value: T): boolean {
    const reader = this.#waitingReaders.shift();
    if (reader !== undefined) reader({ done: false, value });
    else if (this.#values.length < bufferedValuesMax) this.#values.push(value);
    else {
      const message = `the consumer fell more than ${bufferedValuesMax} values behind`;
      this.#failure = new RaftError('RAFT_SLOW_CONSUMER', 'notDone', message);
      this.#isEnded = true;
    }
    return !this.#isEnded;
  }

  end(): void {
    this.#isEnded = true;
    for (const reader of this.#waitingReaders.splice(0)) reader(endResult);
  }

  clear(): void {
    this.#values.length = 0;
    this.#failure = undefined;
    this.end();
  }

  take(): Promise<IteratorResult<T>> {
    if (this.#values.length > 0) {
      return Promise.resolve({ done: false, value: this.#values.shift()! });
    }
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure !== undefined) return Promise.reject(failure);
    if (this.#isEnded) return Promise.resolve(endResult);
    return new Promise((resolve) => this.#waitingReaders.push(resolve));
  }
}

const endResult: IteratorResult<never> = { done: true, value: undefined };
