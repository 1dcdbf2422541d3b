/** Turns the reducer of a replicated state machine into its own sequential specification. */

import { deepCopy } from '../../actors/applying/fromReducer.js';
import { resultKey, valueKey } from '../valueKey.js';
import type { Model } from './model.js';

/** The argument of `fromReducer`, restricted to reducers that ignore the log entry. */
export interface ModelReducer<S, C, R> {
  readonly initial: S;
  apply(state: S, command: C): { readonly state: S; readonly result: R };
}

/**
 * Returns the model of a reducer. An undefined input is a query, which returns the state. Results
 * are compared by their data. The reducer receives a copy of the state, which it may mutate.
 */
export function reducerModel<S, C, R>(
  reducer: ModelReducer<S, C, R>,
): Model<S, C | undefined, R | S> {
  const applyCommand = (stored: S, command: C | undefined) => {
    const state = stored === falseState ? (false as S) : stored;
    return command === undefined
      ? { state, result: state }
      : reducer.apply(deepCopy(state), command);
  };
  return {
    initial: reducer.initial,
    step(state, command, output) {
      const { state: next, result } = applyCommand(state, command);
      if (output !== undefined && !isSameResult(result, output)) return false;
      return next === false ? (falseState as S) : next;
    },
    canonical(state) {
      const { text, opaque, references } = valueKey(state);
      const isData = opaque.length === 0 && references.every((item) => typeof item === 'object');
      return isData ? text : state;
    },
    answer: (state, command) => applyCommand(state, command).result,
  };
}

/** Stands for the state `false`, which `step` returns for an impossible result. */
const falseState: unknown = Symbol('false');

/** A client on the server gets a result itself, and a remote client gets it through JSON. */
function isSameResult(expected: unknown, actual: unknown): boolean {
  const key = resultKey(actual);
  if (key === resultKey(expected)) return true;
  try {
    return key === resultKey(JSON.parse(JSON.stringify(expected)));
  } catch {
    return false; // JSON cannot carry the expected result.
  }
}
