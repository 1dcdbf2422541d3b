/** Deep copy of plain data. */

/** Deeply copies plain objects, arrays, maps and sets. Functions and instances are shared. */
export function deepCopy<T>(value: T): T {
  return copyValue(value, new Map()) as T;
}

/** `copies` maps each original to its copy, which preserves shared references and cycles. */
function copyValue(value: unknown, copies: Map<object, object>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const existing = copies.get(value);
  if (existing !== undefined) return existing;
  const prototype: unknown = Object.getPrototypeOf(value);
  const register = <C extends object>(copy: C): C => {
    copies.set(value, copy);
    return copy;
  };
  if (prototype === Map.prototype) {
    const copy = register(new Map<unknown, unknown>());
    for (const [key, item] of value as Map<unknown, unknown>)
      copy.set(copyValue(key, copies), copyValue(item, copies));
    return copy;
  }
  if (prototype === Set.prototype) {
    const copy = register(new Set<unknown>());
    for (const item of value as Set<unknown>) copy.add(copyValue(item, copies));
    return copy;
  }
  const isArray = Array.isArray(value);
  if (!isArray && prototype !== Object.prototype && prototype !== null) return value;
  const copy = register(isArray ? [] : (Object.create(prototype as object | null) as object));
  // Use defineProperty, because a key may be __proto__.
  for (const [key, item] of Object.entries(value)) {
    const property = { value: copyValue(item, copies), writable: true, enumerable: true };
    Object.defineProperty(copy, key, { ...property, configurable: true });
  }
  return copy;
}
