/** Merges sorted runs of pairs as a stream, using a binary heap, and groups the result by key. */
import { placeInHeap } from '../../../actors/basics/binaryHeap.js';
import type { Json } from '../job/app.js';
import { ValueStream } from './lazyArray.js';
import { type KeyOrder, type KeyValues, valuesOf } from './pairLine.js';

interface RunHead {
  readonly entry: KeyValues;
  /** The run's index. It breaks ties, so that the merge is stable. */
  readonly runIndex: number;
  readonly iterator: Iterator<KeyValues>;
  readonly order: KeyOrder;
}

const isBefore = (a: RunHead, b: RunHead): boolean =>
  (a.order(a.entry.key, b.entry.key) || a.runIndex - b.runIndex) < 0;

/** V8 does not inline the comparison into a generator. */
function place(heap: RunHead[], from: number, head: RunHead): void {
  placeInHeap(heap, from, head, isBefore);
}

/** Merges runs that are sorted by `order`, holding one entry of each in memory. */
export function* mergeRuns(
  runs: readonly Iterable<KeyValues>[],
  order: KeyOrder,
): Generator<KeyValues> {
  const heap: RunHead[] = [];
  const iterators = runs.map((run) => run[Symbol.iterator]());
  try {
    iterators.forEach((iterator, runIndex) => {
      const { done, value } = iterator.next();
      if (done !== true) place(heap, heap.length, { entry: value, runIndex, iterator, order });
    });
    while (heap.length > 0) {
      const { entry, runIndex, iterator } = heap[0]!;
      yield entry;
      const { done, value } = iterator.next();
      const next = done === true ? heap.pop()! : { entry: value, runIndex, iterator, order };
      if (heap.length > 0) place(heap, 0, next);
    }
  } finally {
    // Close all runs, even if the consumer stops early.
    for (const iterator of iterators) iterator.return?.();
  }
}

/** A key and a stream of its values. Values that are not read are skipped. */
export interface KeyGroup {
  readonly key: string;
  readonly values: Iterable<Json>;
}

/** An iterator with one entry of lookahead. */
interface Cursor {
  readonly iterator: Iterator<KeyValues>;
  next: IteratorResult<KeyValues>;
}

/** Groups adjacent entries by key. A group's values are valid until the next group is requested. */
export function* groupPairs(entries: Iterable<KeyValues>): Generator<KeyGroup> {
  const iterator = entries[Symbol.iterator]();
  const cursor: Cursor = { iterator, next: iterator.next() };
  try {
    while (cursor.next.done !== true) {
      const { key } = cursor.next.value;
      yield { key, values: new ValueStream(valuesOfKey(key, cursor)) };
      while (hasKey(key, cursor.next)) cursor.next = iterator.next();
    }
  } finally {
    iterator.return?.();
  }
}

function* valuesOfKey(key: string, cursor: Cursor): Generator<Json> {
  for (; hasKey(key, cursor.next); cursor.next = cursor.iterator.next())
    yield* valuesOf(cursor.next.value);
}

function hasKey(
  key: string,
  next: IteratorResult<KeyValues>,
): next is IteratorYieldResult<KeyValues> {
  return next.done !== true && next.value.key === key;
}
