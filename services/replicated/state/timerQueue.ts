/**
 * A priority queue of the timers of all instances, ordered by deadline and then by sequence number,
 * so the order is the same on every server.
 *
 * It is a binary heap with an index from timer number to position, so a cancelled timer is removed
 * immediately.
 */
import type { Instance, Timer } from './instance.js';

export interface QueuedTimer {
  readonly address: string;
  readonly timer: Timer;
}

export class TimerQueue {
  readonly #heap: QueuedTimer[] = [];
  readonly #positions = new Map<number, number>();

  get length(): number {
    return this.#heap.length;
  }

  get earliest(): QueuedTimer | undefined {
    return this.#heap[0];
  }

  change(before: Instance | undefined, after: Instance | undefined): void {
    const oldTimers = before?.timers ?? [];
    const newTimers = after?.timers ?? [];
    if (oldTimers === newTimers) return;
    for (const timer of oldTimers) if (!newTimers.includes(timer)) this.#remove(timer);
    for (const timer of newTimers) {
      if (!this.#positions.has(timer.number)) this.#add({ address: after!.address, timer });
    }
  }

  #add(entry: QueuedTimer): void {
    this.#heap.push(entry);
    this.#siftUp(entry, this.#heap.length - 1);
  }

  #remove({ number }: Timer): void {
    const position = this.#positions.get(number);
    if (position === undefined) return;
    this.#positions.delete(number);
    const last = this.#heap.pop()!;
    if (last.timer.number === number) return;
    const parent = this.#heap[(position - 1) >> 1];
    if (position > 0 && isBefore(last, parent!)) this.#siftUp(last, position);
    else this.#siftDown(last, position);
  }

  #siftUp(entry: QueuedTimer, from: number): void {
    let position = from;
    while (position > 0) {
      const parentPosition = (position - 1) >> 1;
      const parent = this.#heap[parentPosition]!;
      if (isBefore(parent, entry)) break;
      this.#put(parent, position);
      position = parentPosition;
    }
    this.#put(entry, position);
  }

  #siftDown(entry: QueuedTimer, from: number): void {
    let position = from;
    for (;;) {
      const left = 2 * position + 1;
      const [leftChild, rightChild] = [this.#heap[left], this.#heap[left + 1]];
      if (leftChild === undefined) break;
      const isRight = rightChild !== undefined && isBefore(rightChild, leftChild);
      const child = isRight ? rightChild : leftChild;
      if (isBefore(entry, child)) break;
      this.#put(child, position);
      position = isRight ? left + 1 : left;
    }
    this.#put(entry, position);
  }

  #put(entry: QueuedTimer, position: number): void {
    this.#heap[position] = entry;
    this.#positions.set(entry.timer.number, position);
  }
}

function isBefore({ timer: a }: QueuedTimer, { timer: b }: QueuedTimer): boolean {
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.number < b.number);
}
