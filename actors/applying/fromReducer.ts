/** Builds a state machine from an initial state and a reducer function. */
import { deepCopy } from './deepCopy.js';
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
        state = jsonCodec.decode(concatChunks(chunks)) as S;
      },
    };
  };
}

function concatChunks(chunks: Iterable<Uint8Array>): Uint8Array {
  const parts = [...chunks];
  const result = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    result.set(part, offset);
    offset += part.length;
  }
  return result;
}
