/** Merges sorted runs of pairs as a stream, using a binary heap. */
import { placeInHeap } from '../../../actors/basics/binaryHeap.js';
import type { KeyOrder, KeyValues } from './pairLine.js';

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
