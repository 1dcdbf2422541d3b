/**
 * A fast path for a machine's `transition`. XState works out the exited and entered states anew for
 * every event, which is half the cost of a step. For simple transitions this file does so once.
 *
 * A transition is simple if no parallel state is active, it leads to an atomic state, and it
 * involves no history, invocation, eventless transition or immediate `raise`. Whether an event
 * takes the fast path is decided before any guard runs, so no user code runs twice.
 */
import type {
  AnyActorLogic,
  AnyActorScope,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  AnyTransitionDefinition,
  EventObject,
} from 'xstate';
import {
  type BuiltInFunction,
  builtInActionTypes,
  type HostedSystem,
  implementationsOf,
  innermostNode,
  type PlannedAction,
  parseBuiltInEvent,
  runBuiltInAction,
  selectTransitions,
  withActiveStatesOf,
} from '../../../machines/xstateInternals.js';
import type { Packed } from '../packing/pack.js';
import { snapshotTemplateOf } from '../packing/packedState.js';

interface Plan {
  /** The exit actions, the transition's own actions and the entry actions, in that order. */
  readonly actions: readonly PlannedAction[];
  /** A snapshot in the target state. Undefined if the active states stay the same. */
  readonly target: AnyMachineSnapshot | undefined;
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
    const { actions, target } = plans.get(transitions[0]!)!;
    let next = snapshot;
    for (const action of actions) next = runBuiltInAction(action, next, event, scope);
    return target === undefined ? next : withActiveStatesOf(target, next);
  };
  // oxlint-disable-next-line typescript/unbound-method -- a machine binds its own methods
  const { getInitialSnapshot, getPersistedSnapshot, start } = machine;
  return { transition, getInitialSnapshot, getPersistedSnapshot, start } as AnyActorLogic;
}

function planState(state: AnyStateNode): PlansByType {
  const active = selfAndAncestors(state);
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
  if (target === undefined) return planOf(machine, actions, undefined);
  const lineage = selfAndAncestors(target);
  if (targets.length > 1 || target.type !== 'atomic' || !hasNoParallelOrAlways(lineage))
    return undefined;
  // The transition's domain, as SCXML defines it: the innermost state that it does not exit.
  const domain =
    !reenter && lineage.includes(source)
      ? source
      : lineage.slice(1).find((node) => node !== source && selfAndAncestors(source).includes(node));
  if (domain === undefined) return undefined;
  const exitedStates = active.slice(0, active.indexOf(domain));
  const enteredStates = lineage.slice(0, lineage.indexOf(domain)).toReversed();
  const hasHistory = ({ states }: AnyStateNode) =>
    Object.values(states).some(({ type }) => type === 'history');
  if (
    exitedStates.some(hasHistory) ||
    [...exitedStates, ...enteredStates].some(({ invoke }) => invoke.length > 0)
  ) {
    return undefined;
  }
  const actionLists = [
    exitedStates.flatMap(({ exit }) => exit),
    actions,
    enteredStates.flatMap(({ entry }) => entry),
  ];
  const value = target.path.reduceRight<Packed>(
    (inner, key) => (inner ? { [key]: inner } : key),
    '',
  );
  return planOf(
    machine,
    actionLists.flat(),
    target === active[0] ? undefined : snapshotTemplateOf(machine, value),
  );
}

function planOf(machine: AnyStateMachine, actions: readonly unknown[], target: Plan['target']) {
  const implementations = implementationsOf(machine);
  const plannedActions = actions.map((action): PlannedAction => {
    if (typeof action === 'function') return { implementation: action, params: undefined };
    const { type, params } = (typeof action === 'string' ? { type: action } : action) as {
      readonly type: string;
      readonly params?: unknown;
    };
    return { implementation: implementations.actions[type], params };
  });
  const isSimple = ({ implementation }: PlannedAction) => {
    const { type, delay } = Object(implementation) as BuiltInFunction;
    const { assign, cancel, emit, raise } = builtInActionTypes;
    if (type !== raise) return type === assign || type === cancel || type === emit;
    return typeof (typeof delay === 'string' ? implementations.delays[delay] : delay) === 'number';
  };
  return plannedActions.every(isSimple) ? { actions: plannedActions, target } : undefined;
}

function hasNoParallelOrAlways(nodes: readonly AnyStateNode[]): boolean {
  return nodes.every(({ type, always }) => type !== 'parallel' && always === undefined);
}

/** Returns a state and its ancestors, innermost first. */
function selfAndAncestors(node: AnyStateNode): readonly AnyStateNode[] {
  return node.parent === undefined ? [node] : [node, ...selfAndAncestors(node.parent)];
}
