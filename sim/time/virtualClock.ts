/** Virtual time: a discrete-event queue whose clock jumps from one event to the next. */
import { placeInHeap } from '../../actors/basics/binaryHeap.js';

export interface ScheduledEvent {
  /** Due time, in virtual ms. */
  at: number;
  /** Sequence number. Events with the same due time run in FIFO order. */
  number: number;
  /** The number of the trace event that caused this event to be scheduled. */
  readonly origin: number;
  /** @internal For a timer, the local clock that it follows. */
  owner: object | undefined;
  run: (() => void) | undefined;
}

/** Thrown if events keep scheduling further events without virtual time advancing. */
export class LivelockError extends Error {}

export class VirtualClock {
  /** The number of the trace event that caused the current work. Scheduled events inherit it. */
  origin = 0;
  #nowMs = 0;
  #scheduledCount = 0;
  readonly #heap: ScheduledEvent[] = [];
  readonly #eventsPerMsMax: number;
  /** The whole millisecond in which the latest event ran, and the number of events in it. */
  #countedMs = 0;
  #eventsInMs = 0;

  /** The clock throws {@link LivelockError} if more than `eventsPerMsMax` events run in one ms. */
  constructor(eventsPerMsMax = Number.POSITIVE_INFINITY) {
    this.#eventsPerMsMax = eventsPerMsMax;
  }

  /** The current time, in virtual ms since the start. */
  get nowMs(): number {
    return this.#nowMs;
  }

  get scheduled(): number {
    return this.#scheduledCount;
  }

  /** The due time of the next event, if any. */
  get nextMs(): number | undefined {
    this.#dropCancelled();
    return this.#heap[0]?.at;
  }

  /** Whether an event is due at or before the time `ms`. */
  hasEventBy(ms: number): boolean {
    const { nextMs } = this;
    return nextMs !== undefined && nextMs <= ms;
  }

  /** Schedules `run` after `ms`. To cancel, set `run` of the returned event to undefined. */
  schedule(ms: number, run: () => void, origin = this.origin): ScheduledEvent {
    const dueMs = this.#nowMs + Math.max(0, ms);
    const event = { at: dueMs, number: ++this.#scheduledCount, origin, owner: undefined, run };
    placeInHeap(this.#heap, this.#heap.length, event, isBefore);
    return event;
  }

  /** @internal Makes the events of `owner` due up to `ms` earlier. They keep their order. */
  bringForward(owner: object, ms: number): void {
    const compare = (a: ScheduledEvent, b: ScheduledEvent): number => (isBefore(a, b) ? -1 : 1);
    for (const event of this.#heap.filter((it) => it.owner === owner).sort(compare)) {
      event.at = Math.max(this.#nowMs, event.at - ms);
      event.number = ++this.#scheduledCount;
    }
    // A sorted array is a heap.
    this.#heap.sort(compare);
  }

  /** Runs the next event. Returns false if there is none. */
  step(): boolean {
    this.#dropCancelled();
    const next = this.#pop();
    if (next === undefined) return false;
    this.#nowMs = next.at;
    this.origin = next.origin;
    this.#countEvent();
    next.run!();
    return true;
  }

  /** Runs all events that are due by `ms`, and advances the clock to `ms`. */
  runUntil(ms: number): void {
    while (this.hasEventBy(ms)) this.step();
    this.#nowMs = Math.max(this.#nowMs, ms);
  }

  #countEvent(): void {
    const ms = Math.floor(this.#nowMs);
    this.#eventsInMs = ms === this.#countedMs ? this.#eventsInMs + 1 : 1;
    this.#countedMs = ms;
    if (this.#eventsInMs > this.#eventsPerMsMax)
      throw new LivelockError(`more than ${this.#eventsPerMsMax} events ran in one virtual ms`);
  }

  #dropCancelled(): void {
    while (this.#heap.length > 0 && this.#heap[0]!.run === undefined) this.#pop();
  }

  #pop(): ScheduledEvent | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (heap.length > 0) placeInHeap(heap, 0, last!, isBefore);
    return first;
  }
}

const isBefore = (a: ScheduledEvent, b: ScheduledEvent): boolean =>
  a.at < b.at || (a.at === b.at && a.number < b.number);
