/** Copies the arguments of a call that is encoded later, and results that skip the encoding. */

const depthMax = 1_000;

/**
 * Returns a deep copy of plain objects, arrays, maps, sets, dates and byte arrays. Objects of other
 * classes are shared, because only a codec knows their state. A circular value is returned as is.
 */
export function copyValue<T>(value: T): T {
  try {
    return copyAt(value, 0) as T;
  } catch (error) {
    if (error instanceof RangeError) return value;
    throw error;
  }
}

function copyAt(value: unknown, depth: number): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (depth > depthMax) throw new RangeError('the value is circular');
  if (Array.isArray(value)) return value.map((item) => copyAt(item, depth + 1));
  const prototype: unknown = Object.getPrototypeOf(value);
  // A plain object may come from another realm.
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null)
    return copyBuiltIn(value, depth);
  const copy = prototype === null ? Object.assign(Object.create(null), value) : { ...value };
  for (const name in copy) {
    if (typeof copy[name] === 'object') copy[name] = copyAt(copy[name], depth + 1);
  }
  return copy;
}

function copyBuiltIn(value: object, depth: number): unknown {
  const items = () => copyAt([...(value as Iterable<unknown>)], depth) as [unknown, unknown][];
  const name = builtInClassOf(value);
  if (name === 'Map') return new Map(items());
  if (name === 'Set') return new Set(items());
  if (name === 'Date') return new Date((value as Date).getTime());
  const isBytes = name === 'Uint8Array' || value instanceof Uint8Array;
  // The `slice` of a Buffer does not copy.
  return isBytes ? Uint8Array.prototype.slice.call(value) : value;
}

/**
 * Returns the name of an object's built-in class, or undefined for a subclass. The class may be
 * that of another realm, as under Jest, or the `Date` of fake timers.
 */
export function builtInClassOf(value: object): string | undefined {
  const name = Object.prototype.toString.call(value).slice('[object '.length, -1);
  const isGlobalDate = Object.getPrototypeOf(value) === Date.prototype;
  return isGlobalDate || value.constructor?.name === name ? name : undefined;
}
