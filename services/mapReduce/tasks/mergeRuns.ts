/** A streaming k-way merge of sorted runs with a binary heap, and grouping of the result by key. */
import type { Json } from '../app.js';
import { type KeyOrder, type KeyValues, valuesOf } from './pairLine.js';

interface Head {
  readonly entry: KeyValues;
  /** The run's index. It breaks ties, so that the merge is stable. */
  readonly place: number;
  readonly rest: Iterator<KeyValues>;
}

/** Merges runs that are sorted by `order`, holding one entry of each in memory. */
export function* mergeRuns(
  runs: readonly Iterable<KeyValues>[],
  order: KeyOrder,
): Generator<KeyValues> {
  const heap: Head[] = [];
  const all = runs.map((run) => run[Symbol.iterator]());
  try {
    all.forEach((rest, place) => {
      const { done, value } = rest.next();
      if (done !== true) rise(heap, { entry: value, place, rest }, order);
    });
    while (heap.length > 0) {
      const { entry, place, rest } = heap[0]!;
      yield entry;
      const { done, value } = rest.next();
      const next = done === true ? heap.pop()! : { entry: value, place, rest };
      if (heap.length > 0) sink(heap, next, order);
    }
  } finally {
    // Close all runs, even if the consumer stops early.
    for (const rest of all) rest.return?.();
  }
}

function isBefore(one: Head, other: Head, order: KeyOrder): boolean {
  return (order(one.entry.key, other.entry.key) || one.place - other.place) < 0;
}

/** Inserts a run's head into the heap. */
function rise(heap: Head[], head: Head, order: KeyOrder): void {
  let at = heap.length;
  for (; at > 0; ) {
    const above = (at - 1) >> 1;
    if (!isBefore(head, heap[above]!, order)) break;
    heap[at] = heap[above]!;
    at = above;
  }
  heap[at] = head;
}

/** Replaces the heap's root and restores the heap order. */
function sink(heap: Head[], head: Head, order: KeyOrder): void {
  let at = 0;
  for (;;) {
    let below = 2 * at + 1;
    if (below >= heap.length) break;
    if (below + 1 < heap.length && isBefore(heap[below + 1]!, heap[below]!, order)) below++;
    if (!isBefore(heap[below]!, head, order)) break;
    heap[at] = heap[below]!;
    at = below;
  }
  heap[at] = head;
}

/** A key and a stream of its values. Values that are not read are skipped. */
export interface Group {
  readonly key: string;
  readonly values: Iterable<Json>;
}

/** An iterator with one entry of lookahead. */
interface Left {
  readonly rest: Iterator<KeyValues>;
  next: IteratorResult<KeyValues>;
}

/** Groups adjacent entries by key. A group's values are valid until the next group is requested. */
export function* groupPairs(entries: Iterable<KeyValues>): Generator<Group> {
  const rest = entries[Symbol.iterator]();
  const left: Left = { rest, next: rest.next() };
  try {
    while (left.next.done !== true) {
      const { key } = left.next.value;
      yield { key, values: valuesUnder(key, left) };
      while (isUnder(key, left.next)) left.next = rest.next();
    }
  } finally {
    rest.return?.();
  }
}

function* valuesUnder(key: string, left: Left): Generator<Json> {
  for (; isUnder(key, left.next); left.next = left.rest.next()) yield* valuesOf(left.next.value);
}

function isUnder(
  key: string,
  next: IteratorResult<KeyValues>,
): next is IteratorYieldResult<KeyValues> {
  return next.done !== true && next.value.key === key;
}
