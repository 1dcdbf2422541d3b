/** Builds a state machine from an initial state and a reducer function. */
import { concatChunks } from '../wire/bytes.js';
import { type AppliedEntry, jsonCodec, type MakeStateMachine } from './stateMachine.js';

export interface Reducer<S, C, R> {
  /** The initial state, which must be JSON-serializable. Each server gets a deep copy. */
  readonly initial: S;
  /**
   * Returns the next state and the command's result. Must be deterministic, and should not mutate
   * its arguments. Mutating the state works, but also changes the values that earlier queries with
   * `consistency: 'local'` returned.
   */
  apply(state: S, command: C, entry: AppliedEntry): { state: S; result: R };
}

/**
 * Creates a state machine factory for `createServer` and `createCluster`. A query returns the whole
 * state. A snapshot encodes the state eagerly, because the next command may mutate it.
 *
 * @example
 * ```ts
 * import { createCluster, fromReducer } from 'raftchart';
 *
 * const guests = fromReducer({
 *   initial: [] as string[],
 *   apply: (names, name: string) => ({ state: [...names, name], result: names.length + 1 }),
 * });
 * const cluster = await createCluster({ servers: 1, stateMachine: guests });
 * console.log(await cluster.execute('ann')); // 1
 * console.log(await cluster.query()); // ann
 * await cluster.stop();
 * ```
 */
export function fromReducer<S, C, R>(reducer: Reducer<S, C, R>): MakeStateMachine<C, R, void, S> {
  return () => {
    let state = deepCopy(reducer.initial);
    return {
      apply(command, entry) {
        const next = reducer.apply(state, command, entry);
        state = next.state;
        return next.result;
      },
      query: () => state,
      snapshot: () => [jsonCodec.encode(state)],
      restore(chunks) {
        state = jsonCodec.decode(concatChunks([...chunks])) as S;
      },
    };
  };
}

/** Deeply copies plain objects, arrays, maps and sets, but not functions or class instances. */
export function deepCopy<T>(value: T): T {
  return copyValue(value, new Map()) as T;
}

/** `copies` maps each visited object to its copy, to preserve shared references and cycles. */
function copyValue(value: unknown, copies: Map<object, object>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const existingCopy = copies.get(value);
  if (existingCopy !== undefined) return existingCopy;
  const prototype: unknown = Object.getPrototypeOf(value);
  const rememberCopy = <C extends object>(copy: C): C => {
    copies.set(value, copy);
    return copy;
  };
  if (prototype === Map.prototype) {
    const copy = rememberCopy(new Map<unknown, unknown>());
    for (const [key, item] of value as Map<unknown, unknown>)
      copy.set(copyValue(key, copies), copyValue(item, copies));
    return copy;
  }
  if (prototype === Set.prototype) {
    const copy = rememberCopy(new Set<unknown>());
    for (const item of value as Set<unknown>) copy.add(copyValue(item, copies));
    return copy;
  }
  const isArray = Array.isArray(value);
  if (!isArray && prototype !== Object.prototype && prototype !== null) return value;
  const copy = rememberCopy(isArray ? [] : (Object.create(prototype as object | null) as object));
  // Use defineProperty, because assigning to a key named __proto__ would change the prototype.
  for (const [key, item] of Object.entries(value)) {
    const property = { value: copyValue(item, copies), writable: true, enumerable: true };
    Object.defineProperty(copy, key, { ...property, configurable: true });
  }
  return copy;
}
