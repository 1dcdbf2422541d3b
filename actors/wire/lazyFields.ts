/**
 * Fields that are computed when they are read, on objects that are otherwise plain.
 *
 * All objects share one getter for each name. V8 allocates a getter's record in the old generation,
 * so a closure for each object would keep everything that it captures until a full collection.
 */

type ReadField = (name: string) => unknown;

/** The key is a string and is not enumerable, so that encoders neither see nor reject it. */
const readerKey = '_readLazyField';
const descriptors = new Map<string, PropertyDescriptor>();

/** Adds enumerable fields whose values `read` returns. Call it at most once for an object. */
export function withLazyFields<T>(
  target: Partial<T>,
  names: readonly string[],
  read: ReadField,
): T {
  Object.defineProperty(target, readerKey, { value: read });
  for (const name of names) Object.defineProperty(target, name, descriptorOf(name));
  return target as T;
}

function descriptorOf(name: string): PropertyDescriptor {
  let descriptor = descriptors.get(name);
  if (descriptor !== undefined) return descriptor;
  descriptor = {
    get(this: { readonly [readerKey]: ReadField }): unknown {
      return this[readerKey](name);
    },
    set(value: unknown): void {
      Object.defineProperty(this, name, { value, writable: true });
    },
    enumerable: true,
    configurable: true,
  };
  descriptors.set(name, descriptor);
  return descriptor;
}
