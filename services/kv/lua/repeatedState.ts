/**
 * Proves that a script is endless: it pauses twice in the same state, and has not used anything
 * outside that state in between. This is Brent's cycle detection on a sample of the pauses. It
 * covers what `endlessLoops.ts` cannot see, such as loops with calls, and tail recursion.
 *
 * Limits: objects are compared by identity, and a large state is not compared. The answer decides
 * results, so changing it needs a new feature level.
 */
import { Closure } from './closure.js';
import { Continuation, type Suspension } from './pausing.js';
import { Table } from './values.js';

const pausesPerSample = 16;
/** The most values of a state. It keeps a sample at a few percent of the work between two. */
const valuesMax = 4_096;
/** Comparing this many characters of a string counts as one value. */
const charactersPerValue = 256;

export class RepeatedState {
  #pauseCount = 0;
  #saved: readonly unknown[] | undefined;

  /** Call it at each pause. `roots` returns the script's state outside its frames. */
  isRepeated({ frames, steps }: Suspension, roots: () => readonly unknown[]): boolean {
    // A paused library function holds values that no frame refers to.
    if (steps !== undefined || ++this.#pauseCount % pausesPerSample !== 0) return false;
    const state = flatten([
      roots(),
      ...frames.map(({ owner, point, slots, varargs }) => [owner, point, slots, varargs]),
    ]);
    const saved = this.#saved;
    const isPowerOfTwo = (this.#pauseCount & (this.#pauseCount - 1)) === 0;
    if (isPowerOfTwo) this.#saved = state;
    if (state === undefined || state.length !== saved?.length) return false;
    return state.every((value, index) => Object.is(value, saved[index]));
  }
}

/** Lists all that is reachable from `roots`, or returns undefined if that is too much. */
function flatten(roots: readonly unknown[]): unknown[] | undefined {
  const values: unknown[] = [];
  const seen = new Set<unknown>();
  const lists = [roots];
  let size = 0;
  for (const list of lists) {
    if ((size += list.length) > valuesMax) return undefined;
    values.push(list.length);
    for (const value of list) {
      // Lists are the engine's own, so a script cannot see their identity.
      values.push(Array.isArray(value) ? Array : value);
      if (typeof value === 'string') size += Math.floor(value.length / charactersPerValue);
      else if (Array.isArray(value)) lists.push(value);
      else if (typeof value === 'object' && !seen.has(value)) {
        seen.add(value);
        lists.push(contentsOf(value!));
      }
    }
  }
  return size > valuesMax ? undefined : values;
}

function contentsOf(item: object): readonly unknown[] {
  if (item instanceof Table)
    return item.isReadOnly ? [] : [item.array, item.entries, item.metatable];
  if (item instanceof Closure) return item.upvalues;
  if (item instanceof Continuation) return [item.retained];
  return 'value' in item ? [item.value] : [];
}
