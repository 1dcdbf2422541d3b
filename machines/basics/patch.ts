/**
 * Creates a fast function that copies an object and overrides some of its properties. Use it for
 * objects that change on every message. `copy` must list every property explicitly.
 *
 * `{ ...object, ...patch }` is equivalent but ten times slower, because V8 gives each copy of a
 * copy its own hidden class. That costs about 0.3 µs for 24 properties. An explicit object literal
 * always has the same hidden class.
 */
export function createPatcher<T extends object>(
  copy: (source: T) => T,
): (original: T, patch: Partial<T>) => T {
  return (source, patch) => {
    const next = copy(source);
    for (const name in patch) next[name] = patch[name] as T[typeof name];
    return next;
  };
}
