/**
 * Monotonic reads within a connection: no read sees an older state of a slot than an earlier read.
 *
 * Reads are in flight together, and may be evaluated in any order. A long reply is computed late,
 * a read across groups takes several steps, and a redirected read starts over. So results are
 * accepted in request order, and a result that may be older than an accepted one is read again.
 *
 * A read that was submitted after all earlier reads had completed is always accepted, because reads
 * are linearizable. Each read is therefore repeated a bounded number of times.
 */
import type { PortOutcome, PortSuccess, ReadState } from './commandPort.js';

/** The state that `ReadOrder` keeps for a read. Times are logical: they count completed reads. */
export interface OrderedRead<T> {
  submittedAt: number;
  completedAt: number;
  retryCount: number;
  /** The read's outcome, which is held here until all earlier reads have been accepted. */
  heldOutcome: PortOutcome | undefined;
  nextRead: T | undefined;
}

export interface ReadOrderOptions<T> {
  /** Sends a read to the port. The caller passes its outcome to `complete`. */
  readonly submit: (read: T) => void;
  /** Returns the group that served an outcome without a `logName`. */
  readonly defaultLogName?: () => string | undefined;
  readonly accept: (read: T, outcome: PortOutcome) => void;
  /** Reports a change in the size of the held outcomes, in bytes. */
  readonly onHeldBytes: (change: number) => void;
}

/** From this many retries on, a read is not retried until all earlier reads have been accepted. */
const earlyRetriesMax = 2;

export class ReadOrder<T extends OrderedRead<T>> {
  readonly #options: ReadOrderOptions<T>;
  /** The oldest and the newest read that has not been accepted. */
  #head: T | undefined = undefined;
  #tail: T | undefined = undefined;
  #completedCount = 0;
  /** The latest completion time among the accepted reads. */
  #acceptedAt = 0;
  /** The latest completion time among the accepted reads that were redirected. */
  #redirectedAt = 0;
  /** The latest submission time among the accepted reads that were retried. */
  #retriedAt = 0;
  /** The groups that served the accepted retries. Null stands for a read across groups. */
  readonly #retriedGroups = new Set<string | undefined | null>();
  /** For each group, the highest log index that an accepted read has seen. */
  readonly #seenIndexes = new Map<string | undefined, number>();
  #isAccepting = false;

  constructor(options: ReadOrderOptions<T>) {
    this.#options = options;
  }

  /** Submits a read, and orders it after all reads that were added before. */
  add(read: T): void {
    if (this.#tail === undefined) this.#head = read;
    else this.#tail.nextRead = read;
    this.#tail = read;
    this.#submit(read);
  }

  complete(read: T, outcome: PortOutcome): void {
    read.completedAt = ++this.#completedCount;
    read.heldOutcome = outcome;
    const isNext = read === this.#head && !this.#isAccepting;
    const isAcceptable = isNext && !this.#isStale(read);
    if (isAcceptable) read.heldOutcome = undefined;
    else this.#options.onHeldBytes(bytesOf(outcome));
    if (!isNext) return;
    this.#isAccepting = true;
    if (isAcceptable) this.#accept(read, outcome);
    for (let head = this.#head; head?.heldOutcome !== undefined; head = this.#head) {
      if (this.#isStale(head)) this.#retryFrom(head);
      else this.#accept(head, this.#takeOutcome(head));
    }
    this.#isAccepting = false;
  }

  #submit(read: T): void {
    read.submittedAt = this.#completedCount;
    this.#options.submit(read);
  }

  #takeOutcome(read: T): PortOutcome {
    const outcome = read.heldOutcome!;
    read.heldOutcome = undefined;
    this.#options.onHeldBytes(-bytesOf(outcome));
    return outcome;
  }

  /** Whether a completed read may have seen an older state than an accepted read. */
  #isStale({ submittedAt, heldOutcome: outcome }: T): boolean {
    if (submittedAt >= this.#acceptedAt || !hasSeenState(outcome)) return false;
    // A slot may have moved: an accepted read was redirected while this read was in flight.
    if (submittedAt < this.#redirectedAt) return true;
    const { index, readStates, wasRedirected } = outcome;
    const logName = outcome.logName ?? this.#options.defaultLogName?.();
    // A retried read can reach a slot's new group without a redirect, and overtake this read.
    if (submittedAt < this.#retriedAt) {
      const isSameGroup =
        index > 0 && this.#retriedGroups.size === 1 && this.#retriedGroups.has(logName);
      if (!isSameGroup) return true;
    }
    if (readStates !== undefined)
      return readStates.some((state) => state.lastIndex < this.#seenIndexOf(state.logName));
    return index === 0 ? wasRedirected === true : index < this.#seenIndexOf(logName);
  }

  /** Retries the oldest read, and the later reads that are already known to be stale. */
  #retryFrom(head: T): void {
    for (let read: T | undefined = head; read !== undefined; read = read.nextRead) {
      if (read !== head && (read.retryCount >= earlyRetriesMax || !this.#isStale(read))) continue;
      read.retryCount++;
      this.#takeOutcome(read);
      this.#submit(read);
    }
  }

  #accept(read: T, outcome: PortOutcome): void {
    this.#head = read.nextRead;
    read.nextRead = undefined;
    if (this.#head === undefined) this.#tail = undefined;
    if (hasSeenState(outcome)) {
      const { index, readStates, wasRedirected } = outcome;
      const logName = outcome.logName ?? this.#options.defaultLogName?.();
      this.#acceptedAt = Math.max(this.#acceptedAt, read.completedAt);
      if (wasRedirected === true)
        this.#redirectedAt = Math.max(this.#redirectedAt, read.completedAt);
      if (read.retryCount > 0) {
        this.#retriedAt = Math.max(this.#retriedAt, read.submittedAt);
        this.#retriedGroups.add(index > 0 ? logName : null);
      }
      // Do not take the maximum: the index decreases only if the group was recovered or recreated.
      if (index > 0) this.#seenIndexes.set(logName, index);
      else for (const state of readStates ?? []) this.#recordState(state);
    }
    this.#options.accept(read, outcome);
  }

  #recordState({ logName, firstIndex }: ReadState): void {
    if (firstIndex > this.#seenIndexOf(logName)) this.#seenIndexes.set(logName, firstIndex);
  }

  #seenIndexOf(logName: string | undefined): number {
    return this.#seenIndexes.get(logName) ?? 0;
  }
}

const bytesOf = (outcome: PortOutcome) => (outcome.type === 'done' ? outcome.value.length : 0);

/** Whether a read's outcome reveals any state. An error reply such as WRONGTYPE does. */
function hasSeenState(outcome: PortOutcome | undefined): outcome is PortSuccess {
  return outcome?.type === 'done';
}
