/**
 * Labels the actions that a stored instance may already have passed. A deploy compares the labels
 * to find new and moved actions. Each state has them under these keys:
 *
 * - `entry`: its entry actions, and those of the `initial` transition that leads to it.
 * - `from STATE EVENT`: the actions of the transitions into it, with the exit actions on their way.
 * - The type of a built-in event: the actions of an `after`, `onDone` or `onError`.
 * - `on`: its exit actions, and those of its other transitions.
 * - `code EVENT`: a hash of the transitions of an `after`, in whichever form they are written.
 * - `code delay EVENT`, in the root: hashes of the functions that compute an event's delay.
 *
 * A label has the names that the chart spells out, such as `spawnChild(audit)` or `assign(fee)`.
 * A hash of the action's text follows, which varies with the compiler: on a second line for an
 * inline action, and after a tab for a named one.
 */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { fieldsOf } from '../../../../machines/xstate/computedEvent.js';
import { messageType } from '../../../../machines/xstate/replicatedParts.js';
import { statesIn } from '../../../../machines/xstate/stateNodes.js';
import {
  actionsByTrigger,
  type BuiltInFunction,
  implementationsOf,
  isBuiltInAction,
  parseBuiltInEvent,
  type TransitionDefinition,
  transitionsByEvent,
} from '../../../../machines/xstate/xstateInternals.js';
import { childLogicsOf, isMachine } from '../../model/packing/childLogic.js';
import type { ActionLabels } from '../../model/state/storedCharts.js';
import { writtenGuard } from '../evaluation/checkedGuards.js';
import { contains } from '../evaluation/finishedWork.js';
import { entryActionsOf, initialActionsOf } from '../evaluation/stateEntry.js';
import { hashOfConfig, hashOfLogic } from './inlineLogic.js';

/** A machine from a skeleton has its stored labels, or undefined if none were stored. */
export const labelsByMachine = new WeakMap<AnyStateMachine, ActionLabels | undefined>();

export function actionLabelsOf(machine: AnyStateMachine): ActionLabels | undefined {
  if (labelsByMachine.has(machine)) return labelsByMachine.get(machine);
  const states = new Map<string, Record<string, string[]>>();
  const add = ({ id }: AnyStateNode, trigger: string, added: readonly string[]): void => {
    if (added.length === 0) return;
    if (!states.has(id)) states.set(id, {});
    for (const label of added) (states.get(id)![trigger] ??= []).push(label);
  };
  const toLabels = (action: unknown) => labelsOf(action, implementationsOf(machine).actions);
  for (const node of statesIn(machine.root)) {
    add(node, 'entry', [...initialActionsOf(node), ...entryActionsOf(node)].flatMap(toLabels));
    add(node, 'on', [node.config.exit ?? []].flat().flatMap(toLabels));
    for (const [type, list] of [...transitionsByEvent(node), ['', node.always ?? []] as const]) {
      const kind = parseBuiltInEvent(type)?.kind;
      if (kind === 'after') add(node, `code ${type}`, [hashOfTransitions(list)]);
      for (const { actions, target = [] } of list) {
        const own = actions.flatMap(toLabels);
        add(node, kind ? type : 'on', own);
        for (const to of target) {
          const exits = statesApart(node, to).flatMap(({ config }) => config.exit ?? []);
          const passed = [...exits.flatMap(toLabels), ...own];
          for (const entered of new Set([to, ...statesApart(to, node)]))
            add(entered, `from ${node.path.join('.')} ${kind ?? type}`, passed);
        }
      }
    }
  }
  for (const [type, code] of delayFunctionsOf(machine)) add(machine.root, delayKey(type), [code]);
  const labels: ActionLabels = Object.fromEntries(states);
  labelsByMachine.set(machine, labels);
  return labels;
}

export const delayKey = (eventType: string): string => `code delay ${eventType}`;

/** Yields the type of each event whose delay a function computes, and a hash of that function. */
function* delayFunctionsOf(machine: AnyStateMachine): Iterable<readonly [string, string]> {
  const { actions, delays } = implementationsOf(machine);
  const written = statesIn(machine.root).flatMap((it) =>
    actionsByTrigger(it).flatMap(([, a]) => a),
  );
  for (const action of [...Object.values(actions), ...written]) {
    if (typeof action !== 'function' || !isBuiltInAction(action)) continue;
    const { event, delay } = action as BuiltInFunction;
    const [{ type }, compute] = [Object(event), typeof delay === 'string' ? delays[delay] : delay];
    if (typeof type === 'string' && typeof compute === 'function')
      yield [type, hashOfPart(compute)];
  }
}

const allLabelsByMachine = new WeakMap<AnyStateMachine, readonly string[]>();

/** Returns one label for each action that is written in a machine or in its child machines. */
export function allLabelsOf(root: AnyStateMachine): readonly string[] {
  if (allLabelsByMachine.has(root)) return allLabelsByMachine.get(root)!;
  const labelsIn = (machine: AnyStateMachine, ancestors: readonly unknown[]): string[] => {
    const path = [...ancestors, machine];
    const own = Object.values(actionLabelsOf(machine) ?? {})
      .flatMap((triggers) => Object.entries(triggers))
      .flatMap(([trigger, labels]) => (/^(?:from|code) /u.test(trigger) ? [] : labels));
    const children = [...childLogicsOf(machine).values()].flatMap((logic) =>
      logic !== undefined && isMachine(logic) && !path.includes(logic) ? labelsIn(logic, path) : [],
    );
    return [...own, ...children];
  };
  allLabelsByMachine.set(root, labelsIn(root, []));
  return allLabelsByMachine.get(root)!;
}

/** Returns those of a state and its ancestors that do not contain `other`. */
function statesApart(node: AnyStateNode, other: AnyStateNode): AnyStateNode[] {
  return contains(node, other) ? [] : [node, ...statesApart(node.parent!, other)];
}

/** A target counts by its key, so that the hash outlasts a new parent of the states. */
function hashOfTransitions(list: readonly TransitionDefinition[]): string {
  return hashOfConfig(
    list.map(({ target, guard, reenter, actions }) => [
      target?.map(({ key }) => key),
      hashOfPart(writtenGuard(guard)),
      reenter,
      actions.flatMap((action) => labelsOf(action, {})),
    ]),
  );
}

/** Whether the actions under this key run when their state becomes active. */
export const isArrival = (trigger: string): boolean =>
  trigger === 'entry' || trigger.startsWith('from ');

/** Returns a label without its hash. */
export const nameInLabel = (label: string): string => label.split(/[\n\t]/u)[0]!;

const plainFunction = 'a function';

/** Closures of one function have the same text, and a minifier can give one to two functions. */
export function mayBeConfused(a: string, b: string): boolean {
  return (a === b && a.includes('\n')) || [a, b].every((it) => nameInLabel(it) === plainFunction);
}

/** An `assign` has a label for each of its fields. A named action's hash covers its `params`. */
function labelsOf(action: unknown, implementations: Readonly<Record<string, unknown>>): string[] {
  if (typeof action !== 'function') {
    const { type: name = action, params } = Object(action);
    return [`${name}\t${hashOfPart(params)}${hashOfPart(implementations[name])}`];
  }
  const inline = (name: string, code: unknown): string => `${name}\n${hashOfPart(code)}`;
  if (!isBuiltInAction(action)) return [inline(plainFunction, action)];
  const { src, ...parts } = action as BuiltInFunction;
  const { type, to, event, id, sendId, actorRef, assignment } = parts;
  const kind = String(type).replace('xstate.', '');
  if (typeof assignment === 'object')
    return Object.entries(assignment ?? {}).map(([field, it]) => inline(`${kind}(${field})`, it));
  const fields = fieldsOf(event);
  const name =
    fields?.type === messageType
      ? callText('sendToInstance', [fields['machine'], Object(fields['event']).type])
      : callText(kind, [src, to, Object(event).type, id, sendId, actorRef]);
  return [
    inline(name, {
      ...parts,
      ...fields,
      ...(typeof src === 'object' && { src: hashOfLogic(src as never) }),
    }),
  ];
}

/** The most fields that the hash of one action or guard reads at any depth. */
const hashedFieldsMax = 10_000;

const hashOfPart = (value: unknown): string => hashOfConfig(outlineOf(value, hashedFieldsMax));

/**
 * Copies a value without its getters and its large parts, because `params` may hold a file or the
 * client of a service. Fields share the limit equally, so a large one does not hide its siblings.
 */
function outlineOf(value: unknown, fieldsMax: number): unknown {
  if (Object(value) !== value) return value;
  // A callable proxy, such as an RPC client, would take `toString` for a remote method.
  if (typeof value === 'function' && !('resolve' in value))
    return Function.prototype.toString.call(value);
  // Listing the keys of a long buffer would be slow.
  const isLong = ArrayBuffer.isView(value) && value.byteLength > fieldsMax;
  const names = isLong ? undefined : Object.keys(value as object);
  if (names === undefined || names.length > fieldsMax) return {};
  const share = fieldsMax / (names.length + 1);
  return Object.fromEntries(
    names.map((name) => [
      name,
      outlineOf(Object.getOwnPropertyDescriptor(value, name)?.value, share),
    ]),
  );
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
