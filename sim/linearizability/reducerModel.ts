/** Turns the reducer of a replicated state machine into its own sequential specification. */
import { deepCopy } from '../../actors/applying/fromReducer.js';
import type { Model } from './model.js';

/** The argument of `fromReducer`, restricted to reducers that ignore the log entry. */
export interface Reducer<S, C, R> {
  readonly initial: S;
  apply(state: S, command: C): { readonly state: S; readonly result: R };
}

/**
 * Returns the model of a reducer. An undefined input is a query, which returns the state. Results
 * are compared as JSON. The reducer receives a copy of the state, which it may mutate.
 */
export function reducerModel<S, C, R>(reducer: Reducer<S, C, R>): Model<S, C | undefined, R | S> {
  const applyCommand = (state: S, command: C | undefined) =>
    command === undefined ? { state, result: state } : reducer.apply(deepCopy(state), command);
  return {
    initial: reducer.initial,
    step(state, command, output) {
      const { state: next, result } = applyCommand(state, command);
      return output === undefined || isSameJson(result, output) ? next : false;
    },
    canonical: (state) => JSON.stringify(state),
    answer: (state, command) => applyCommand(state, command).result,
  };
}

function isSameJson(first: unknown, second: unknown): boolean {
  return JSON.stringify(first) === JSON.stringify(second);
}
