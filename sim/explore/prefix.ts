/**
 * Prints actions as trace lines, and replays such lines as a prefix of the search.
 *
 * A prefix line may be abbreviated: it then selects the first enabled action whose line starts with
 * it. The extra action `DropMessages` drops all messages in flight. A `#` starts a comment, and a
 * leading number is ignored.
 */
import { actionIndexOf, actionNameOf, isMessageAction } from './action.js';
import { describeMessage } from './fact.js';
import type { ClusterState, StateSpace } from './stateSpace.js';

/** A prefix line that matches no enabled action. The message lists the enabled ones. */
export class PrefixError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'PrefixError';
  }
}

/** Returns the state after these lines. Throws a {@link PrefixError} if one cannot be taken. */
export function followPrefix(
  stateSpace: StateSpace,
  initial: ClusterState,
  lines: readonly string[],
): ClusterState {
  let state = initial;
  for (const [i, rawLine] of lines.entries()) {
    const line = rawLine.replace(/#.*/u, '').trim().replace(/^\d+ /u, '');
    if (line === '') continue;
    const location = `line ${i + 1} of the prefix, "${line}"`;
    state =
      line === 'DropMessages'
        ? { ...state, messages: [] }
        : takeLine(stateSpace, state, line, location);
  }
  return state;
}

function takeLine(
  stateSpace: StateSpace,
  state: ClusterState,
  line: string,
  location: string,
): ClusterState {
  const enabled = stateSpace.actionsOf(state);
  const lines = enabled.map((action) => actionLine(stateSpace, state, action));
  const index = lines.includes(line)
    ? lines.indexOf(line)
    : lines.findIndex((candidate) => candidate.startsWith(line));
  if (index < 0) {
    // Every `Receive` also has a duplicate and a drop variant, so those are not listed.
    const enabledText = lines
      .filter((other) => !/^(Duplicate|Drop)Message/u.test(other))
      .join('; ');
    throw new PrefixError(`${location}: no such action is enabled; enabled: ${enabledText}`);
  }
  const successor = stateSpace.successor(state, enabled[index]!);
  if ('state' in successor) return successor.state;
  const { detail } = 'broken' in successor ? successor.broken : { detail: successor.cut };
  throw new PrefixError(`${location}: ${detail}`);
}

function actionLine(stateSpace: StateSpace, { messages }: ClusterState, action: number): string {
  const name = actionNameOf(action);
  const index = actionIndexOf(action);
  if (!isMessageAction(name)) return `${name} ${stateSpace.ids[index]}`;
  const { to, message } = stateSpace.steps.envelopes.values[messages[index]!]!;
  return `${name} ${message.from} -> ${stateSpace.ids[to]} ${describeMessage(message)}`;
}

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
