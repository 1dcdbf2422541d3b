/** Prints actions as trace lines. */
import { actionIndexOf, actionNameOf, isMessageAction } from './action.js';
import { describeMessage } from './fact.js';
import type { ClusterState, StateSpace } from './worlds.js';

/** Formats an action: its name, its servers, and the contents of its message. */
export function actionLine(
  stateSpace: StateSpace,
  { messages }: ClusterState,
  action: number,
): string {
  const name = actionNameOf(action);
  const index = actionIndexOf(action);
  if (!isMessageAction(name)) return `${name} ${stateSpace.ids[index]}`;
  const { to, message } = stateSpace.steps.envelopes.values[messages[index]!]!;
  return `${name} ${message.from} -> ${stateSpace.ids[to]} ${describeMessage(message)}`;
}

/** Formats a path of actions that starts at `initial`. */
export function traceOf(
  stateSpace: StateSpace,
  initial: ClusterState,
  path: readonly number[],
): string[] {
  let state = initial;
  return path.map((action) => {
    const line = actionLine(stateSpace, state, action);
    const successor = stateSpace.successor(state, action);
    if ('state' in successor) ({ state } = successor);
    return line;
  });
}
