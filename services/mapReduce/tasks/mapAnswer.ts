/** Handles map functions that return their pairs instead of emitting them. */
import type { Emit, Json, MapAnswer } from '../app.js';

/** Emits the pairs that a map function returned, synchronously unless they are asynchronous. */
export function addAnswer(answer: MapAnswer<Json>, emit: Emit<Json>): Promise<void> | undefined {
  if (answer === undefined) return undefined;
  if (Symbol.iterator in answer) {
    for (const [key, value] of answer) emit(key, value);
    return undefined;
  }
  return addLater(answer, emit);
}

async function addLater(
  answer: Exclude<MapAnswer<Json>, Iterable<unknown> | void>,
  emit: Emit<Json>,
): Promise<void> {
  if (Symbol.asyncIterator in answer) for await (const [key, value] of answer) emit(key, value);
  else await addAnswer(await answer, emit);
}
