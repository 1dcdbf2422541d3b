/** A binary min-heap in an array. The children of index `i` are at `2 * i + 1` and `2 * i + 2`. */

/**
 * Puts `item` at the index `from`, and sifts it up or down until the heap is ordered. To add an
 * item, pass the heap's length. To remove one, pop the last item and put it at the other's index.
 * `onMove` receives each item that gets an index.
 *
 * Pass `const` functions on hot paths, so that V8 inlines them into each caller. In a shared class,
 * these calls would be polymorphic, and much slower.
 */
export function placeInHeap<T>(
  heap: T[],
  from: number,
  item: T,
  isBefore: (a: T, b: T) => boolean,
  onMove?: (item: T, index: number) => void,
): void {
  let index = from;
  while (index > 0) {
    const parent = heap[(index - 1) >> 1]!;
    if (!isBefore(item, parent)) break;
    heap[index] = parent;
    onMove?.(parent, index);
    index = (index - 1) >> 1;
  }
  const end = index === from ? heap.length : 0;
  for (let next = 2 * index + 1; next < end; next = 2 * index + 1) {
    if (next + 1 < end && isBefore(heap[next + 1]!, heap[next]!)) next++;
    const child = heap[next]!;
    if (!isBefore(child, item)) break;
    heap[index] = child;
    onMove?.(child, index);
    index = next;
  }
  heap[index] = item;
  onMove?.(item, index);
}
