/**
 * A fast path for a machine's `transition`. XState works out the exited and entered states anew for
 * every event, which is half the cost of a step. For simple transitions this file does so once.
 *
 * A transition is simple if no parallel state is active, it leads to an atomic state or ends the
 * machine, and it involves no history, `systemId`, eventless transition or immediate `raise`. The
 * same holds for the initial transition of a root. Whether an event takes the fast path is decided
 * before any guard runs, so no user code runs twice.
 */

import {
  type AnyActorLogic,
  type AnyActorScope,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type AnyStateNode,
  type AnyTransitionDefinition,
  assign,
  type EventObject,
} from 'xstate';
import { lineageOf } from '../../../../machines/xstate/stateNodes.js';
import {
  type BuiltInFunction,
  builtInActionTypes,
  finishMachine,
  type HostedSystem,
  hostedActor,
  type Invocation,
  implementationsOf,
  innermostNode,
  type PlannedAction,
  parseBuiltInEvent,
  runBuiltInAction,
  selectTransitions,
  startAction,
  stopAction,
  withActiveStatesOf,
  withContext,
} from '../../../../machines/xstate/xstateInternals.js';
import { childLogicsOf } from '../../model/packing/childLogic.js';
import type { Packed } from '../../model/packing/pack.js';
import { snapshotTemplateOf } from '../../model/packing/packedState.js';

interface Plan {
  /** The exit actions, the transition's own actions and the entry actions, in that order. */
  readonly actions: readonly PlannedAction[];
  /** A snapshot in the target state. Undefined if the active states stay the same. */
  readonly target: AnyMachineSnapshot | undefined;
  /** The target state, if it ends the machine. */
  readonly finalState: AnyStateNode | undefined;
}

/**
 * Maps an event type to a precomputed plan for each of its transitions. An event type is listed
 * only if all its transitions can take the fast path.
 */
type PlansByType = ReadonlyMap<string, ReadonlyMap<AnyTransitionDefinition, Plan>>;

/** Returns logic for a `HostedSystem` that behaves like `machine`, but uses the fast path. */
export function withPlannedTransitions(machine: AnyStateMachine): AnyActorLogic {
  const plansByState = new Map<AnyStateNode, PlansByType>();
  const plansFor = (state: AnyStateNode, type: string) => {
    if (!plansByState.has(state)) plansByState.set(state, planState(state));
    return plansByState.get(state)!.get(type);
  };
  const transition = (snapshot: AnyMachineSnapshot, event: EventObject, scope: AnyActorScope) => {
    const state = innermostNode(snapshot);
    const plans = state && plansFor(state, event.type);
    if (plans === undefined) return machine.transition(snapshot, event, scope);
    const transitions = selectTransitions(snapshot, event);
    (scope.system as unknown as HostedSystem).host.onMicrostep(scope.self, event, transitions);
    if (transitions.length === 0) return snapshot;
    return runPlan(plans.get(transitions[0]!)!, snapshot, event, scope);
  };
  let initial: { readonly plan: Plan | undefined } | undefined;
  const getInitialSnapshot = (scope: AnyActorScope, input: unknown): AnyMachineSnapshot => {
    const { plan } = (initial ??= { plan: planStart(machine) });
    // XState builds the snapshot that a child keeps if its start throws. A root keeps none.
    if (plan === undefined || hostedActor.parentOf(scope.self) !== undefined)
      return machine.getInitialSnapshot(scope, input);
    const event = { type: 'xstate.init', input };
    return runPlan(plan, withContext(plan.target!, {}), event, scope);
  };
  // oxlint-disable-next-line typescript/unbound-method -- a machine binds its own methods
  const { getPersistedSnapshot, start } = machine;
  return { transition, getInitialSnapshot, getPersistedSnapshot, start } as AnyActorLogic;
}

function runPlan(
  { actions, target, finalState }: Plan,
  snapshot: AnyMachineSnapshot,
  event: EventObject,
  scope: AnyActorScope,
): AnyMachineSnapshot {
  let next = snapshot;
  for (const action of actions) next = runBuiltInAction(action, next, event, scope);
  if (target !== undefined) next = withActiveStatesOf(target, next);
  return finalState === undefined ? next : finishMachine(next, finalState, event, scope);
}

/** The machine's `context` must be a function or absent. */
function planStart(machine: AnyStateMachine): Plan | undefined {
  const path: AnyStateNode[] = [machine.root];
  for (let node = path[0]!; node.type === 'compound'; node = path.at(-1)!) {
    const { target, actions } = node.initial;
    if (actions.length > 0 || target[0]?.parent !== node) return undefined;
    path.push(target[0]);
  }
  const target = path.at(-1)!;
  if (path.length === 1 || target.type !== 'atomic' || !hasNoParallelOrAlways(path))
    return undefined;
  const context = machine.config.context as ((args: object) => object) | undefined;
  const actions = context
    ? [assign(({ spawn, event, self }) => context({ spawn, input: event['input'], self }))]
    : [];
  return planOf(machine, { exited: [], actions, entered: path, target });
}

function planState(state: AnyStateNode): PlansByType {
  const active = lineageOf(state);
  const candidates = active.flatMap((node) => [...node.transitions]);
  const plansByType = new Map<string, Map<AnyTransitionDefinition, Plan>>();
  if (!hasNoParallelOrAlways(active) || candidates.some(([type]) => type.endsWith('*')))
    return plansByType;
  const slowPathTypes = new Set<string>();
  for (const [type, transitions] of candidates) {
    // XState gives special treatment to its built-in events and to unhandled error events.
    const kind = parseBuiltInEvent(type)?.kind;
    if (type.startsWith('xstate.') && (kind === undefined || kind === 'error')) continue;
    const plans = plansByType.get(type) ?? new Map<AnyTransitionDefinition, Plan>();
    plansByType.set(type, plans);
    for (const transition of transitions) {
      const plan = planTransition(active, transition);
      if (plan === undefined) slowPathTypes.add(type);
      else plans.set(transition, plan);
    }
  }
  for (const type of slowPathTypes) plansByType.delete(type);
  return plansByType;
}

/** `active` lists the active states from the innermost to the root. */
function planTransition(
  active: readonly AnyStateNode[],
  { source, target: targets = [], reenter, actions }: AnyTransitionDefinition,
): Plan | undefined {
  const { machine } = source;
  const [target] = targets;
  if (target === undefined) return planOf(machine, { exited: [], actions, entered: [] });
  const lineage = lineageOf(target);
  const isPlainTarget = target.type === 'atomic' || isPlainEnd(target);
  if (targets.length > 1 || !isPlainTarget || !hasNoParallelOrAlways(lineage)) return undefined;
  // The transition's domain, as SCXML defines it: the innermost state that it does not exit.
  const domain =
    !reenter && lineage.includes(source)
      ? source
      : lineage.slice(1).find((node) => node !== source && lineageOf(source).includes(node));
  if (domain === undefined) return undefined;
  return planOf(machine, {
    exited: active.slice(0, active.indexOf(domain)),
    actions,
    entered: lineage.slice(0, lineage.indexOf(domain)).toReversed(),
    target: target === active[0] ? undefined : target,
  });
}

/** Whether a state ends its machine, and the machine's `output` is all that runs afterwards. */
function isPlainEnd({ type, parent, output, exit, machine: { root } }: AnyStateNode): boolean {
  return (
    type === 'final' &&
    parent === root &&
    output === undefined &&
    exit.length + root.exit.length === 0
  );
}

/** What a transition does. The states are in the order in which their actions run. */
interface Route {
  readonly exited: readonly AnyStateNode[];
  readonly actions: readonly unknown[];
  readonly entered: readonly AnyStateNode[];
  /** The innermost active state afterwards, unless it stays the same. */
  readonly target?: AnyStateNode | undefined;
}

function planOf(
  machine: AnyStateMachine,
  { exited, actions, entered, target }: Route,
): Plan | undefined {
  const hasHistory = ({ states }: AnyStateNode): boolean =>
    Object.values(states).some(({ type }) => type === 'history');
  const invocations = [...exited, ...entered].flatMap(({ invoke }) => invoke);
  const hasComputedId = invocations.some(({ id }) => typeof id !== 'string');
  if (hasComputedId || exited.some(hasHistory)) return undefined;
  const plan = (action: unknown): PlannedAction | undefined => planAction(machine, action);
  const planInvocation = (invocation: Invocation): PlannedAction | undefined => {
    const logic = childLogicsOf(machine).get(invocation.src as string);
    return invocation.systemId === undefined ? logic && startAction(invocation, logic) : undefined;
  };
  const planned = [
    ...exited.flatMap(({ exit, invoke }) => [...exit.map(plan), ...invoke.map(stopAction)]),
    ...actions.map(plan),
    ...entered.flatMap(({ entry, invoke }) => [...entry.map(plan), ...invoke.map(planInvocation)]),
  ];
  if (!planned.every((action) => action !== undefined)) return undefined;
  const value = target?.path.reduceRight<Packed>(
    (inner, key) => (inner ? { [key]: inner } : key),
    '',
  );
  return {
    actions: planned,
    target: target && snapshotTemplateOf(machine, value!),
    finalState: target?.type === 'final' ? target : undefined,
  };
}

/** Returns undefined for an action that needs XState's own microstep. */
function planAction(machine: AnyStateMachine, action: unknown): PlannedAction | undefined {
  const { actions, delays } = implementationsOf(machine);
  const { type: name, params } = (typeof action === 'object' ? action : { type: action }) as {
    readonly type: string;
    readonly params?: unknown;
  };
  const implementation = typeof action === 'function' ? action : actions[name];
  const { type, delay } = Object(implementation) as BuiltInFunction;
  const isSimple =
    type === builtInActionTypes.raise
      ? typeof (typeof delay === 'string' ? delays[delay] : delay) === 'number'
      : simpleActionTypes.has(type);
  return isSimple ? { implementation, params } : undefined;
}

const simpleActionTypes = new Set<unknown>([
  builtInActionTypes.assign,
  builtInActionTypes.cancel,
  builtInActionTypes.emit,
]);

function hasNoParallelOrAlways(nodes: readonly AnyStateNode[]): boolean {
  return nodes.every(({ type, always }) => type !== 'parallel' && always === undefined);
}
