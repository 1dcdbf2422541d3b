/**
 * Labels the actions that a stored instance may already have passed: those of `entry`, `initial`,
 * `after`, `onDone` and `onError`. A deploy compares the labels to find new and moved actions.
 *
 * A label has the names that the chart spells out, such as `spawnChild(audit)` or `assign(fee)`.
 * It leaves out the text of functions, which varies with the compiler.
 */
import type { AnyStateMachine } from 'xstate';
import { fieldsOf } from '../../../../machines/xstate/computedEvent.js';
import { messageType } from '../../../../machines/xstate/replicatedParts.js';
import { statesIn } from '../../../../machines/xstate/stateNodes.js';
import {
  type BuiltInFunction,
  isBuiltInAction,
  parseBuiltInEvent,
  transitionsByEvent,
} from '../../../../machines/xstate/xstateInternals.js';
import type { ActionLabels } from '../../model/state/storedCharts.js';
import { entryActionsOf, initialActionsOf } from '../evaluation/stateEntry.js';

/** A machine from a skeleton has its stored labels, or undefined if none were stored. */
export const labelsByMachine = new WeakMap<AnyStateMachine, ActionLabels | undefined>();

export function actionLabelsOf(machine: AnyStateMachine): ActionLabels | undefined {
  if (labelsByMachine.has(machine)) return labelsByMachine.get(machine);
  const states = statesIn(machine.root).flatMap((node) => {
    const triggers = new Map([['entry', [...initialActionsOf(node), ...entryActionsOf(node)]]]);
    for (const [type, list] of transitionsByEvent(node))
      if (parseBuiltInEvent(type))
        triggers.set(
          type,
          list.flatMap(({ actions }) => actions),
        );
    const labelled = [...triggers]
      .filter(([, actions]) => actions.length > 0)
      .map(([trigger, actions]) => [trigger, actions.flatMap(labelsOf)]);
    return labelled.length === 0 ? [] : [[node.id, Object.fromEntries(labelled)]];
  });
  const labels: ActionLabels = Object.fromEntries(states);
  labelsByMachine.set(machine, labels);
  return labels;
}

/** An `assign` has a label for each of its fields. */
function labelsOf(action: unknown): string[] {
  if (typeof action !== 'function') return [String(Object(action).type ?? action)];
  if (!isBuiltInAction(action)) return ['a function'];
  const { type, src, to, event, id, sendId, actorRef, assignment } = action as BuiltInFunction;
  const kind = String(type).replace('xstate.', '');
  if (typeof assignment === 'object')
    return Object.keys(assignment ?? {}).map((it) => `${kind}(${it})`);
  const fields = fieldsOf(event);
  if (fields?.type === messageType)
    return [callText('sendToInstance', [fields['machine'], Object(fields['event']).type])];
  return [callText(kind, [src, to, Object(event).type, id, sendId, actorRef])];
}

function callText(name: string, args: readonly unknown[]): string {
  return `${name}(${[...new Set(args)].filter((it) => typeof it === 'string').join(', ')})`;
}

/** Returns the labels that are left if each of `others` cancels one that equals it. */
export function labelsWithout(
  labels: readonly string[] = [],
  others: readonly string[] = [],
): string[] {
  const rest = [...labels];
  for (const label of others) if (rest.includes(label)) rest.splice(rest.indexOf(label), 1);
  return rest;
}
