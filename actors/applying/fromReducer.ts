/** Builds a state machine from an initial state and a reducer function. */
import { copyParts } from '../basics/copyValue.js';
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
  return copyParts(value, (it) => copiedClasses.get(Object.getPrototypeOf(it)), new Map());
}

const copiedClasses = new Map<unknown, string>([
  [null, 'Object'],
  [Map.prototype, 'Map'],
  [Set.prototype, 'Set'],
]);
