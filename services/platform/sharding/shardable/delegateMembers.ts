/** Lets a wrapper expose the members of the state machine that it wraps. */

/**
 * Returns a plain object with the members of `target`, including inherited ones. Methods are bound
 * to `target`, and other properties are read from it on each access. `{ ...target }` would not
 * work: it omits a class's methods, and other methods would see a stale copy as `this`.
 *
 * Build a wrapper around replicated machines on it. A wrapper that forwards only the documented
 * members makes every server run the machines, which must then be deterministic.
 *
 * @example
 * ```ts
 * import { boundMembers, type StateMachine } from 'raftchart';
 *
 * export function logged<C, R>(inner: StateMachine<C, R>): StateMachine<C, R> {
 *   return {
 *     ...boundMembers(inner),
 *     apply(command, entry) {
 *       console.log(entry.index);
 *       return inner.apply(command, entry);
 *     },
 *   };
 * }
 * ```
 */
export function boundMembers<T extends object>(target: T): T {
  const members: Record<PropertyKey, unknown> = {};
  for (
    let holder: object | null = target;
    holder !== null && holder !== Object.prototype;
    holder = Object.getPrototypeOf(holder) as object | null
  ) {
    for (const key of Reflect.ownKeys(holder)) {
      if (key === 'constructor' || Object.hasOwn(members, key)) continue;
      const value: unknown = Object.getOwnPropertyDescriptor(holder, key)!.value;
      const member: PropertyDescriptor =
        typeof value === 'function'
          ? { value: value.bind(target), writable: true }
          : { get: () => Reflect.get(target, key) };
      Object.defineProperty(members, key, { ...member, enumerable: true, configurable: true });
    }
  }
  return members as T;
}
