/** Handles map functions that return their pairs instead of emitting them. */
import type { Emit, Json, MapAnswer } from '../app.js';

/** Emits the pairs that a map function returned, synchronously unless they are asynchronous. */
export function emitReturnedPairs(
  returned: MapAnswer<Json>,
  emit: Emit<Json>,
): Promise<void> | undefined {
  if (returned === undefined) return undefined;
  if (Symbol.iterator in returned) {
    for (const [key, value] of returned) emit(key, value);
    return undefined;
  }
  return emitAsyncPairs(returned, emit);
}

async function emitAsyncPairs(
  returned: Exclude<MapAnswer<Json>, Iterable<unknown> | void>,
  emit: Emit<Json>,
): Promise<void> {
  if (Symbol.asyncIterator in returned) for await (const [key, value] of returned) emit(key, value);
  else await emitReturnedPairs(await returned, emit);
}
