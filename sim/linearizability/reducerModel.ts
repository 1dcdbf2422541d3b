/** Turns the reducer of a replicated state machine into its own sequential specification. */
import { ownCopy } from '../../actors/applying/ownCopy.js';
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
  const after = (state: S, command: C | undefined) =>
    command === undefined ? { state, result: state } : reducer.apply(ownCopy(state), command);
  return {
    initial: reducer.initial,
    step(state, command, output) {
      const { state: next, result } = after(state, command);
      return output === undefined || isSame(result, output) ? next : false;
    },
    canonical: (state) => JSON.stringify(state),
    answer: (state, command) => after(state, command).result,
  };
}

function isSame(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
