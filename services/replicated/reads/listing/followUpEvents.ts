/** Finds the events that a machine may handle within the step of another event. */

import type { AnyStateNode } from 'xstate';
import { matchesEvent, statesIn } from '../../../../machines/xstate/stateNodes.js';
import {
  actionsOf,
  builtInActionTypes,
  implementationsOf,
  invokedSources,
  parseBuiltInEvent,
} from '../../../../machines/xstate/xstateInternals.js';

/** The properties of XState's built-in actions, and of a reference to a named action. */
interface Action {
  readonly type?: string;
  readonly event?: { readonly type?: string };
  readonly delay?: unknown;
  readonly assignment?: object;
}

const { enqueueActions, raise, sendTo, spawnChild } = builtInActionTypes;
const sendingActions = new Set<string>([enqueueActions, sendTo, spawnChild]);

/**
 * Returns a test for the event type of a transition. Where code or a child actor decides which
 * event is sent, every event of the application passes.
 */
export function followUpEventsOf(root: AnyStateNode): (descriptor: string) => boolean {
  const { actions: named, actors } = implementationsOf(root.machine);
  const nodes = statesIn(root);
  const actions = nodes.flatMap(actionsOf).map((action): Action => {
    if (typeof action === 'function') return action as Action;
    return (named[typeof action === 'string' ? action : (action as Action).type!] ?? {}) as Action;
  });
  const raised = actions
    .filter(({ type, delay }) => type === raise && typeof delay !== 'number')
    .map(({ event }) => event?.type);
  const hasChildMachine = [...Object.values(actors), ...nodes.flatMap(invokedSources)].some(
    (logic) => 'root' in Object(logic),
  );
  const maySendAny = hasChildMachine || raised.includes(undefined) || actions.some(maySend);
  return (descriptor) => {
    if (/^(?:$|\*|xstate\.(?:done\.state|snapshot|.*\*$))/u.test(descriptor)) return true;
    if (parseBuiltInEvent(descriptor)?.kind === 'after') return false;
    if (descriptor.startsWith('xstate.')) return hasChildMachine;
    return maySendAny || raised.some((type) => matchesEvent(descriptor, type!));
  };
}

/** Whether an action sends events, or its code mentions the means to. */
function maySend(action: Action): boolean {
  const { type = '', assignment = {} } = action;
  const code = [action, assignment, ...Object.values(assignment)].filter(
    (it) => typeof it === 'function',
  );
  return sendingActions.has(type) || /\b(?:self|system|spawn)\b/u.test(code.join());
}
