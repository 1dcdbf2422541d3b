/** Deep copy of plain data. */

/**
 * Recursively copies plain objects, arrays, maps and sets. Functions and class instances are shared
 * with the original.
 */
export function ownCopy<T>(value: T): T {
  return copied(value, new Map()) as T;
}

/** `copies` maps each original to its copy, which preserves shared references and cycles. */
function copied(value: unknown, copies: Map<object, object>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const known = copies.get(value);
  if (known !== undefined) return known;
  const prototype: unknown = Object.getPrototypeOf(value);
  const noted = <C extends object>(copy: C): C => {
    copies.set(value, copy);
    return copy;
  };
  if (prototype === Map.prototype) {
    const copy = noted(new Map<unknown, unknown>());
    for (const [key, of] of value as Map<unknown, unknown>)
      copy.set(copied(key, copies), copied(of, copies));
    return copy;
  }
  if (prototype === Set.prototype) {
    const copy = noted(new Set<unknown>());
    for (const one of value as Set<unknown>) copy.add(copied(one, copies));
    return copy;
  }
  const isArray = Array.isArray(value);
  if (!isArray && prototype !== Object.prototype && prototype !== null) return value;
  const copy = noted(isArray ? [] : (Object.create(prototype as object | null) as object));
  // Use defineProperty, because a key may be __proto__.
  for (const [key, of] of Object.entries(value)) {
    const property = { value: copied(of, copies), writable: true, enumerable: true };
    Object.defineProperty(copy, key, { ...property, configurable: true });
  }
  return copy;
}
