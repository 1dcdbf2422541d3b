/** Deep copies of the values of users: arguments, results and initial states. */

const depthMax = 1_000;

/**
 * Returns a deep copy of plain objects, arrays, maps, sets, dates and byte arrays. Objects of other
 * classes are shared, because only a codec knows their state. A circular value is returned as is.
 */
export function copyValue<T>(value: T): T {
  try {
    return copyParts(value, valueClassOf);
  } catch (error) {
    if (error instanceof RangeError) return value;
    throw error;
  }
}

function valueClassOf(value: object): string | undefined {
  const prototype: unknown = Object.getPrototypeOf(value);
  // A plain object may come from another realm.
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return 'Object';
  const name = value instanceof Uint8Array ? 'Uint8Array' : builtInClassOf(value);
  return name === 'Object' ? undefined : name;
}

/**
 * Deeply copies arrays and plain objects. Another object is copied if `classOf` calls it an
 * `Object`, `Map`, `Set`, `Date` or `Uint8Array`, and is shared otherwise.
 *
 * With `copies`, which maps each visited collection to its copy, shared references and cycles are
 * preserved. Without it, a cycle throws a `RangeError`.
 */
export function copyParts<T>(
  value: T,
  classOf: (value: object) => string | undefined,
  copies?: Map<object, unknown>,
  depth = 0,
): T {
  if (typeof value !== 'object' || value === null) return value;
  if (copies?.has(value)) return copies.get(value) as T;
  if (depth > depthMax && copies === undefined) throw new RangeError('the value is circular');
  if (Array.isArray(value)) {
    const copy = value.slice();
    copies?.set(value, copy);
    for (let i = 0; i < copy.length; i++)
      if (typeof copy[i] === 'object') copy[i] = copyParts(copy[i], classOf, copies, depth + 1);
    return copy as T;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  // Raw JSON is frozen, and a copy would be an ordinary object.
  if (prototype === null && JSON.isRawJSON(value)) return value;
  const name = prototype === Object.prototype ? 'Object' : classOf(value);
  if (name === 'Object') {
    const copy = prototype === null ? Object.assign(Object.create(null), value) : { ...value };
    copies?.set(value, copy);
    for (const key in copy)
      if (typeof copy[key] === 'object')
        copy[key] = copyParts(copy[key], classOf, copies, depth + 1);
    return copy;
  }
  if (name === 'Date') return new Date((value as unknown as Date).getTime()) as T;
  // The `slice` of a Buffer does not copy.
  if (name === 'Uint8Array') return Uint8Array.prototype.slice.call(value) as T;
  if (name !== 'Map' && name !== 'Set') return value;
  const copy = name === 'Map' ? new Map() : new Set();
  copies?.set(value, copy);
  for (const item of copyParts([...(value as unknown as unknown[][])], classOf, copies, depth)) {
    if (copy instanceof Map) copy.set(item[0], item[1]);
    else copy.add(item);
  }
  return copy as T;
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
