/**
 * All access to undocumented XState internals is confined to this file. `xstateInternals.test.ts`
 * covers each internal, so an incompatible XState release fails those tests first.
 */
import {
  type AnyActorScope,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type AnyStateNode,
  type AnyTransitionDefinition,
  createActor,
  createMachine,
  type EventObject,
} from 'xstate';

/** An action as XState passes it to the action executor. */
export interface ExecutedAction {
  readonly type: string;
  readonly params?: unknown;
}

/**
 * Creates the minimal actor scope that `transition` needs. A machine that runs in this scope starts
 * no actors, sends no events and logs nothing. Its actions are passed to `perform` instead.
 */
export function inertScope(
  machine: AnyStateMachine,
  input: unknown,
  perform: (action: ExecutedAction) => void,
): AnyActorScope {
  const self = createActor(machine, { input });
  const scope: Partial<AnyActorScope> = {
    self,
    id: '',
    sessionId: '',
    system: self.system,
    logger: () => {},
    defer: () => {},
    emit: () => {},
    stopChild: () => {},
    actionExecutor: perform as AnyActorScope['actionExecutor'],
  };
  return scope as AnyActorScope;
}

/** Reports the transitions of every microstep in a scope, including eventless ones. */
export function onTransitionsTaken(
  { system }: Pick<AnyActorScope, 'system'>,
  listener: (transitions: readonly AnyTransitionDefinition[]) => void,
): void {
  system.inspect((inspectionEvent) => {
    if (inspectionEvent.type === '@xstate.microstep') listener(inspectionEvent._transitions);
  });
}

/** The fields of an active state node that this package reads. */
export interface ActiveNode {
  readonly after: readonly { readonly eventType: string; readonly delay: number | string }[];
  readonly invoke: readonly { readonly id: string }[];
}

/** Returns the active state nodes, with their delayed transitions and invocations. */
export function activeNodes(snapshot: object): readonly ActiveNode[] {
  return (snapshot as { readonly _nodes: readonly ActiveNode[] })._nodes;
}

/** Returns the active atomic state, or undefined if a parallel state is active. */
export function innermostNode(snapshot: object): AnyStateNode | undefined {
  let innermost: AnyStateNode | undefined;
  for (const node of activeNodes(snapshot) as readonly unknown[] as readonly AnyStateNode[]) {
    if (node.type === 'parallel') return undefined;
    if (node.type === 'atomic') innermost = node;
  }
  return innermost;
}

/**
 * Returns a copy of a snapshot with another context. The copy can share the snapshot's methods,
 * because the methods use `this`. The properties are listed explicitly for speed: see `patch.ts`.
 */
export function withContext<S extends { readonly context: unknown }>(
  snapshot: S,
  context: S['context'],
): S {
  const source = snapshot as Readonly<Record<keyof AnyMachineSnapshot, unknown>> & S;
  return {
    status: source.status,
    output: source.output,
    error: source.error,
    machine: source.machine,
    context,
    _nodes: source._nodes,
    value: source.value,
    tags: source.tags,
    children: source.children,
    historyValue: source.historyValue,
    matches: source.matches,
    hasTag: source.hasTag,
    can: source.can,
    getMeta: source.getMeta,
    toJSON: source.toJSON,
  } as unknown as S;
}

/** Returns the state ids that a snapshot has recorded for each history state. */
export function historyStateIds(snapshot: object): Readonly<Record<string, readonly string[]>> {
  const { historyValue } = snapshot as {
    readonly historyValue: Readonly<Record<string, readonly { readonly id: string }[]>>;
  };
  const entries = Object.entries(historyValue);
  return Object.fromEntries(entries.map(([id, nodes]) => [id, nodes.map((node) => node.id)]));
}

/** A transition as XState stores it. */
export interface TransitionDefinition {
  readonly eventType: string;
  readonly target: readonly AnyStateNode[] | undefined;
  readonly actions: readonly unknown[];
  readonly guard?: unknown;
  readonly reenter: boolean;
  readonly delay?: number | string;
  readonly description?: string | undefined;
  readonly meta?: unknown;
}

/** Returns a state's transitions by event type. May throw, as XState resolves targets lazily. */
export function transitionsByEvent({
  transitions,
}: AnyStateNode): ReadonlyMap<string, readonly TransitionDefinition[]> {
  return transitions as ReadonlyMap<string, readonly TransitionDefinition[]>;
}

type ImplementationsByName = Readonly<Record<string, unknown>>;

/** Returns a machine's named implementations. */
export function implementationsOf(machine: AnyStateMachine): {
  readonly actions: ImplementationsByName;
  readonly guards: ImplementationsByName;
  readonly delays: ImplementationsByName;
  readonly actors: ImplementationsByName;
} {
  return machine.implementations as never;
}

/** Returns a copy of a machine with `changes` merged into its config. */
export function reconfigured(machine: AnyStateMachine, changes: object): AnyStateMachine {
  const config = { ...machine.config, ...changes };
  return createMachine(config as never, machine.implementations as never);
}

/** The type strings of XState's built-in actions. */
export const builtInActionTypes = {
  assign: 'xstate.assign',
  cancel: 'xstate.cancel',
  emit: 'xstate.emit',
  enqueueActions: 'xstate.enqueueActions',
  log: 'xstate.log',
  raise: 'xstate.raise',
  sendTo: 'xstate.sendTo',
  spawnChild: 'xstate.spawnChild',
  stopChild: 'xstate.stopChild',
} as const;

/** The parameters that built-in actions are executed with. Each action uses a subset. */
export interface BuiltInActionParams {
  /** Used by `raise` and `emit`. */
  readonly event: EventObject;
  /** Used by `raise` and `spawnChild`. */
  readonly id?: string;
  /** The delay of a `raise`, in ms. Without a delay, the event is handled in the same macrostep. */
  readonly delay?: number;
  /** Used by `cancel`. */
  readonly sendId: string;
  /** Used by `spawnChild`. */
  readonly src: string;
  readonly input: unknown;
}

/** A built-in action or guard: a function whose properties hold the arguments of its creation. */
export interface BuiltInFunction {
  readonly type?: unknown;
  readonly name?: unknown;
  readonly event?: unknown;
  readonly delay?: unknown;
  readonly id?: unknown;
  readonly sendId?: unknown;
  readonly to?: unknown;
  readonly src?: unknown;
  readonly actorRef?: unknown;
  readonly value?: unknown;
  readonly label?: unknown;
  readonly params?: unknown;
  readonly assignment?: unknown;
  readonly input?: unknown;
  /** The operands of `and`, `or` and `not`. The function's name identifies the operator. */
  readonly guards?: readonly unknown[];
  /** The argument of `stateIn`. */
  readonly stateValue?: unknown;
}

/** Whether an action is built into XState rather than a user's function. */
export function isBuiltInAction(action: unknown): boolean {
  return (action as { readonly resolve?: unknown }).resolve !== undefined;
}

/** An event that XState generates: an elapsed delay, or an update from an actor or state. */
export interface BuiltInEvent {
  readonly kind: 'after' | 'done' | 'error' | 'snapshot';
  /**
   * The id of the actor or state that the event concerns. For an elapsed delay, the value is the
   * delay followed by the state's id, such as `1000.order.placed`.
   */
  readonly about: string;
  readonly isOfActor: boolean;
}

const builtInEventPattern = /^xstate\.(?:(after|snapshot)|(done|error)\.(actor|state))\.(.+)$/su;

/** Parses the type of a built-in event. Returns undefined for user events. */
export function parseBuiltInEvent(type: string): BuiltInEvent | undefined {
  const [, plainKind, completionKind, subjectType, subjectId = ''] =
    builtInEventPattern.exec(type) ?? [];
  const kind = (plainKind ?? completionKind) as BuiltInEvent['kind'] | undefined;
  if (kind === undefined) return undefined;
  return { kind, about: subjectId, isOfActor: kind === 'snapshot' || subjectType === 'actor' };
}

/** Whether invoked logic is defined inline, in which case XState generates its name. */
export function isInline(source: unknown): boolean {
  return typeof source !== 'string' || source.startsWith('xstate.invoke.');
}

/** Returns the id that XState generates for a state's unnamed invocation at `index`. */
export function defaultInvokeId(stateId: string, index: number): string {
  return `${index}.${stateId}`;
}

/** Returns the `src` of each invocation of a state, as written: logic or a name. */
export function invokedSources({ config }: AnyStateNode): readonly unknown[] {
  const { invoke = [] } = config as { readonly invoke?: InvokeConfig | readonly InvokeConfig[] };
  return [invoke].flat().map(({ src }) => src);
}

interface InvokeConfig {
  readonly src: unknown;
}

/**
 * Whether actor logic comes from `fromPromise`. XState does not mark such logic, so this checks
 * whether the logic finishes when it gets the event for a resolved promise.
 */
export function isPromiseLogic(logic: unknown): boolean {
  const { transition } = Object(logic) as { transition?: (...args: readonly unknown[]) => unknown };
  if (transition === undefined) return false;
  try {
    const resolved = { type: 'xstate.promise.resolve', data: undefined };
    const nextSnapshot = transition({ status: 'active' }, resolved, {}) as {
      readonly status?: unknown;
    };
    return nextSnapshot.status === 'done';
  } catch {
    return false;
  }
}

/** Returns an actor's observers. If one lacks an error handler, XState throws errors globally. */
export function observersOf(actor: object): Iterable<{ error?: (error: unknown) => void }> {
  return (actor as { readonly observers?: ReturnType<typeof observersOf> }).observers ?? [];
}
