/**
 * All access to undocumented XState internals is confined to this file. An incompatible XState
 * release fails `xstateInternals.test.ts`, or the tests in `services/replicated` that compare
 * hosted actors with XState's. In an application, `xstateSelfTest.ts` detects it.
 */
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type AnyStateNode,
  type AnyTransitionDefinition,
  and,
  createActor,
  createEmptyActor,
  createMachine,
  type EventObject,
  type InspectionEvent,
  spawnChild,
  stopChild,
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
  inspect?: (event: InspectionEvent) => void,
): AnyActorScope {
  const self = createActor(machine, { input, inspect });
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

/** Gives a root actor a parent that never runs, so that `sendParent` has a target. Returns it. */
export function giveIdleParent(actor: AnyActorRef): AnyActorRef {
  return (internalsOf(actor)._parent = Object.assign(createEmptyActor(), { isIdleParent: true }));
}

export function isIdleParent(actor: unknown): boolean {
  return Object(actor).isIdleParent === true;
}

/** Lets the steps of an inert scope register a `systemId` again. No actor releases it there. */
export function allowRepeatedSystemIds(
  { system }: AnyActorScope,
  onFound?: (id: string, actor: AnyActorRef) => void,
): void {
  const actors = new Map<string, AnyActorRef>();
  Object.assign(system, {
    _set: (id: string, actor: AnyActorRef) => actors.set(id, actor),
    get(id: string) {
      const actor = actors.get(id);
      if (actor !== undefined) onFound?.(id, actor);
      return actor;
    },
  });
}

/** Subscribes to the transitions that each microstep in `scope` takes, including eventless ones. */
export function onTransitionsTaken(
  { system }: Pick<AnyActorScope, 'system'>,
  listener: (transitions: readonly AnyTransitionDefinition[]) => void,
): void {
  system.inspect((inspectionEvent) => {
    if (inspectionEvent.type === '@xstate.microstep') listener(inspectionEvent._transitions);
  });
}

/** Returns the transitions that an inspection event reports as taken. */
export function transitionsTakenIn(event: InspectionEvent): readonly AnyTransitionDefinition[] {
  return event.type === '@xstate.microstep' ? event._transitions : [];
}

/** The fields of an active state node that this package reads. */
export interface ActiveNode {
  readonly id: string;
  readonly states: object;
  readonly after: readonly { readonly eventType: string; readonly delay: number | string }[];
  readonly invoke: readonly { readonly id: string }[];
}

/** Returns the active state nodes, with their delayed transitions and invocations. */
export function activeNodes(snapshot: object): readonly ActiveNode[] {
  return (snapshot as { readonly _nodes: readonly ActiveNode[] })._nodes;
}

/** Returns the active state nodes in document order. */
export function activeStateNodes(snapshot: object): readonly AnyStateNode[] {
  const nodes = activeNodes(snapshot) as readonly unknown[] as readonly AnyStateNode[];
  return nodes.toSorted((a, b) => a.order - b.order);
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

/** Whether a snapshot has exactly the fields that {@link withContext} copies. */
export function hasKnownFields(snapshot: { readonly context: unknown }): boolean {
  const [own, known] = [snapshot, withContext(snapshot, {})];
  const names = Reflect.ownKeys(own);
  return names.length === Object.keys(known).length && names.every((name) => name in known);
}

/** Returns the state ids that a snapshot has recorded for each history state. */
export function historyStateIds(snapshot: object): Readonly<Record<string, readonly string[]>> {
  const { historyValue } = snapshot as {
    readonly historyValue: Readonly<Record<string, readonly { readonly id: string }[]>>;
  };
  const entries = Object.entries(historyValue);
  if (entries.length === 0) return {};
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

export function implementationsOf(machine: AnyStateMachine): {
  readonly actions: ImplementationsByName;
  readonly guards: ImplementationsByName;
  readonly delays: ImplementationsByName;
  readonly actors: ImplementationsByName;
} {
  return machine.implementations as never;
}

export function withConfigChanges(machine: AnyStateMachine, changes: object): AnyStateMachine {
  const config = { ...machine.config, ...changes };
  return createMachine(config as never, machine.implementations as never);
}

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
  /** The event of a `raise` or `emit` action. */
  readonly event: EventObject;
  /** The id that a `raise` action gives its timer, or that `spawnChild` gives the child. */
  readonly id?: string;
  /** The delay of a `raise`, in ms. Without a delay, the event is handled in the same macrostep. */
  readonly delay?: number;
  /** The receiver of a `sendTo` action. */
  readonly to?: unknown;
  /** The id of the delayed event that a `cancel` action cancels. */
  readonly sendId: string;
  /** The name of the actor logic that a `spawnChild` action starts. */
  readonly src: string;
  readonly input: unknown;
}

/** A built-in action or guard: a function that keeps its creator's arguments as properties. */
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
  /** The function of `enqueueActions`. */
  readonly collect?: unknown;
  /** The operands of `and`, `or` and `not`. */
  readonly guards?: readonly unknown[];
  /** The argument of `stateIn`. */
  readonly stateValue?: unknown;
}

/** Identifies `and`, `or` and `not` by their results, because bundlers rename functions. */
export function guardOperator(guard: unknown): 'and' | 'or' | 'not' {
  const { check } = guard as { readonly check: (...args: readonly object[]) => boolean };
  if (check({}, {}, { guards: [() => false] })) return 'not';
  return check({}, {}, { guards: [() => false, () => true] }) ? 'or' : 'and';
}

/** Evaluates a guard in any of its forms, as `and` does with its operands. */
export function evaluateGuard(
  guard: unknown,
  snapshot: AnyMachineSnapshot,
  event: EventObject,
): boolean {
  const { check } = and([]) as unknown as { readonly check: (...args: object[]) => boolean };
  return check(snapshot, { context: snapshot.context, event }, { guards: [guard] });
}

/** Returns the arguments of a built-in action or guard, or undefined for any other function. */
export function builtInArguments(value: object): readonly unknown[] | undefined {
  if (!('resolve' in value || 'check' in value)) return undefined;
  const machinery = ['type', 'check', 'resolve', 'retryResolve', 'execute'];
  return Object.entries(value).flatMap(([key, item]) => (machinery.includes(key) ? [] : [item]));
}

/** Returns the major version of the XState that created a machine. */
export function majorVersionOf(machine: object): 4 | 5 | 6 {
  if (!('root' in machine)) return 4;
  return 'implementations' in machine ? 5 : 6;
}

/** Makes a compound state start in none of its children, which only XState 4 allows. */
export function removeInitialState(node: AnyStateNode): void {
  Object.defineProperty(node, 'initial', { value: { ...node.initial, target: [] } });
}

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
  const match = builtInEventPattern.exec(type);
  if (match === null) return undefined;
  const { 1: plainKind, 2: completionKind, 3: subjectType, 4: subjectId = '' } = match;
  const kind = (plainKind ?? completionKind) as BuiltInEvent['kind'];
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

/** Returns the `id` of a state's invocation as written, which may equal the generated one. */
export function writtenInvokeId({ config }: AnyStateNode, index: number): string | undefined {
  return ([config.invoke].flat()[index] as { readonly id?: string }).id;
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

/** Whether actor logic comes from `fromCallback`, which alone passes on a `sendBack`. */
export function isCallbackLogic(logic: unknown): boolean {
  return String(Object(logic).start).includes('sendBack');
}

/** Returns an actor's observers. XState rethrows errors globally if one has no error handler. */
export function observersOf(actor: object): Iterable<{ error?: (error: unknown) => void }> {
  return (actor as { readonly observers?: ReturnType<typeof observersOf> }).observers ?? [];
}

/** Passes the actor's further events to `receive`. XState drops those for an ended actor. */
export function divertEvents(actor: object, receive: (event: EventObject) => void): void {
  (actor as Pick<ActorInternals, '_send'>)._send = receive;
}

/** Whether an event that the actor emits would reach a listener. An ended actor has none. */
export function hasListener(actor: object, type: string): boolean {
  const { eventListeners } = actor as { readonly eventListeners?: Map<string, Set<unknown>> };
  return [type, '*'].some((name) => (eventListeners?.get(name)?.size ?? 0) > 0);
}

/** Returns the actions of a state and of its transitions. */
export function actionsOf(node: AnyStateNode): readonly unknown[] {
  return actionsByTrigger(node).flatMap(([, actions]) => actions);
}

/** Returns the same actions with what runs them. No trigger has a delay or the id of a state. */
export function actionsByTrigger(node: AnyStateNode): (readonly [string, readonly unknown[]])[] {
  const transitions = [...transitionsByEvent(node), ['', node.always ?? []] as const].map(
    ([type, list]) =>
      [
        parseBuiltInEvent(type)?.kind ?? `on ${type}`,
        list.flatMap(({ actions }) => actions),
      ] as const,
  );
  return [
    ['entry', node.entry],
    ['exit', node.exit],
    ['initial', node.initial.actions],
    ...transitions,
  ];
}

/** The type of any event that a state's `after` raises. */
export type AfterEventType = `xstate.after.${string}`;

/** Returns the type of the event that a state's `after` raises, which is also the timer's id. */
export function afterEventType(stateId: string, delay: number | string): string {
  return `xstate.after.${delay}.${stateId}`;
}

export function isAfterEventType(type: unknown): boolean {
  return typeof type === 'string' && type.startsWith('xstate.after.');
}

export function doneStateEventType(stateId: string): string {
  return `xstate.done.state.${stateId}`;
}

/** The parts of a machine's snapshot other than its state value. */
export interface SnapshotParts {
  readonly status: string;
  readonly context: unknown;
  readonly output: unknown;
  readonly error: unknown;
  readonly children: object;
  /** For each history state, the states to return to. */
  readonly history: object;
  /** The active state nodes, if their order differs from that in the template snapshot. */
  readonly nodes: readonly unknown[] | undefined;
}

/** Builds a snapshot with the same state value as `template`. */
export function snapshotFromTemplate(
  template: AnyMachineSnapshot,
  parts: SnapshotParts,
): AnyMachineSnapshot {
  return {
    ...template,
    status: parts.status,
    output: parts.output,
    error: parts.error,
    context: parts.context,
    _nodes: parts.nodes ?? template._nodes,
    children: parts.children,
    historyValue: parts.history,
  } as unknown as AnyMachineSnapshot;
}

/** An action, bound to its arguments, as an actor executes it. */
export interface BoundAction extends ExecutedAction {
  readonly info: unknown;
  /** Undefined if the action's name has no implementation. */
  readonly exec: ((info: unknown, params: unknown) => unknown) | undefined;
}

/** The services that XState's actors need from their actor system. */
export interface SystemHost {
  /** Returns the session id of an actor that is being created. */
  nextSessionId(): string;
  /** Called for a new actor, before its initial snapshot is computed. */
  onCreated(actor: AnyActorRef): void;
  /** Called after each microstep, with the transitions that it took. */
  onMicrostep(
    actor: AnyActorRef,
    event: EventObject,
    taken: readonly AnyTransitionDefinition[],
  ): void;
  /** Sends an event. It must not throw, because XState would rethrow the error globally. */
  relay(target: AnyActorRef, event: EventObject): void;
  schedule(timer: ScheduledEvent): void;
  cancel(source: AnyActorRef, id: string): void;
  cancelAll(source: AnyActorRef): void;
}

export interface ScheduledEvent {
  readonly source: AnyActorRef;
  readonly target: AnyActorRef;
  readonly event: EventObject;
  readonly delay: number;
  readonly id: string | undefined;
}

interface HostedActorOptions {
  readonly id: string;
  readonly src: string | AnyActorLogic;
  readonly parent: AnyActorRef | undefined;
  readonly input?: unknown;
  readonly syncSnapshot?: boolean | undefined;
}

export const blankSnapshot = { status: 'active', output: undefined, error: undefined } as const;

/** Placeholder logic for an actor that gets its real logic and snapshot later. */
export const blankLogic: AnyActorLogic = {
  transition: (snapshot) => snapshot,
  getInitialSnapshot: () => blankSnapshot,
  getPersistedSnapshot: (snapshot) => snapshot,
};

let defaultLogger: unknown;

/** Replaces XState's actor system, so that `host` controls ids, event delivery and timers. */
export class HostedSystem {
  readonly host: SystemHost;
  readonly #bySystemId = new Map<string, AnyActorRef>();

  constructor(host: SystemHost) {
    this.host = host;
  }

  createRoot(logic: AnyActorLogic, id: string, input: unknown): AnyActorRef {
    return this.createActor(logic, { id, src: logic, parent: undefined, input });
  }

  createActor(logic: AnyActorLogic, options: HostedActorOptions): AnyActorRef {
    // An actor takes its system from its parent, so a root has this object as its first parent.
    return createActor(logic, { ...options, parent: options.parent ?? this } as never);
  }

  get(systemId: string): AnyActorRef | undefined {
    return this.#bySystemId.get(systemId);
  }

  getAll(): Record<string, AnyActorRef> {
    return Object.fromEntries(this.#bySystemId);
  }

  systemIdOf(actor: AnyActorRef): string | undefined {
    const { systemId } = internalsOf(actor);
    return systemId !== undefined && this.get(systemId) === actor ? systemId : undefined;
  }

  // XState calls the following members.

  get system(): this {
    return this;
  }

  get scheduler(): this {
    return this;
  }

  get _logger(): unknown {
    return (defaultLogger ??= createEmptyActor().system._logger);
  }

  start(): void {}

  schedule(
    source: AnyActorRef,
    target: AnyActorRef,
    event: EventObject,
    delay: number,
    id: string | undefined,
  ): void {
    this.host.schedule({ source, target, event, delay, id });
  }

  cancel(source: AnyActorRef, id: string): void {
    this.host.cancel(source, id);
  }

  cancelAll(source: AnyActorRef): void {
    this.host.cancelAll(source);
  }

  _bookId(): string {
    return this.host.nextSessionId();
  }

  _register(): void {}

  _unregister(actor: AnyActorRef): void {
    const systemId = this.systemIdOf(actor);
    if (systemId !== undefined) this.#bySystemId.delete(systemId);
  }

  _set(systemId: string, actor: AnyActorRef): void {
    if ((this.get(systemId) ?? actor) !== actor) {
      throw new Error(`Actor with system ID '${systemId}' already exists.`);
    }
    this.#bySystemId.set(systemId, actor);
  }

  _relay(_source: unknown, target: AnyActorRef, event: EventObject): void {
    this.host.relay(target, event);
  }

  _sendInspectionEvent(inspected: InspectionEvent): void {
    if (inspected.type === '@xstate.microstep') {
      const { actorRef, event, _transitions } = inspected;
      this.host.onMicrostep(actorRef as AnyActorRef, event, _transitions);
    } else if (inspected.type === '@xstate.actor') {
      const actor = internalsOf(inspected.actorRef as AnyActorRef);
      if (Object.is(actor._parent, this)) actor._parent = undefined;
      this.host.onCreated(inspected.actorRef as AnyActorRef);
    }
  }
}

interface ActorInternals {
  logic: AnyActorLogic;
  _snapshot: unknown;
  _parent: AnyActorRef | undefined;
  _processingStatus: number;
  _syncSnapshot: boolean | undefined;
  readonly systemId: string | undefined;
  readonly _actorScope: {
    actionExecutor: (action: BoundAction) => void;
    emit: (event: EventObject) => void;
  };
  _send(event: EventObject): void;
}

function internalsOf(actor: AnyActorRef): ActorInternals {
  return actor as unknown as ActorInternals;
}

const processingStatus = { running: 1, stopped: 2 } as const;

/** Functions that read and change the internals of an actor in a {@link HostedSystem}. */
export const hostedActor = {
  logicOf: (actor: AnyActorRef): AnyActorLogic => internalsOf(actor).logic,
  parentOf: (actor: AnyActorRef): AnyActorRef | undefined => internalsOf(actor)._parent,
  /** Whether the actor sends its snapshots to its parent. */
  isSynced: (actor: AnyActorRef): boolean => internalsOf(actor)._syncSnapshot === true,
  isRunning: (actor: AnyActorRef): boolean =>
    internalsOf(actor)._processingStatus === processingStatus.running,
  isStopped: (actor: AnyActorRef): boolean =>
    internalsOf(actor)._processingStatus === processingStatus.stopped,
  setLogic(actor: AnyActorRef, logic: AnyActorLogic): void {
    internalsOf(actor).logic = logic;
  },
  setSnapshot(actor: AnyActorRef, snapshot: unknown): void {
    internalsOf(actor)._snapshot = snapshot;
  },
  /** Marks an actor that was never started as stopped, without sending it an event. */
  markStopped(actor: AnyActorRef): void {
    internalsOf(actor)._processingStatus = processingStatus.stopped;
  },
  /** Puts an event into the actor's mailbox. An idle actor processes it at once. */
  enqueue(actor: AnyActorRef, event: EventObject): void {
    internalsOf(actor)._send(event);
  },
  /** Like `enqueue`, but the returned function adds no frame to the stack. */
  mailboxOf: (actor: AnyActorRef): ((event: EventObject) => void) =>
    internalsOf(actor)._send.bind(actor),
  /** Passes the actor's actions through `mapAction`, and its emitted events to `emit`. */
  intercept(
    actor: AnyActorRef,
    mapAction: (action: BoundAction) => BoundAction,
    emit: (event: EventObject) => void,
  ): void {
    const scope = internalsOf(actor)._actorScope;
    const execute = scope.actionExecutor;
    // V8 allocates a function literal that is assigned to a property in the old generation. From
    // there it would keep the whole actor system alive until a full collection.
    const executeMapped = (action: BoundAction): void => execute(mapAction(action));
    scope.actionExecutor = executeMapped;
    scope.emit = emit;
  },
};

/** An action of a chart, with the implementation that its name refers to. */
export interface PlannedAction {
  readonly implementation: unknown;
  /** The `params` of a named action: a value, or a function that computes it. */
  readonly params: unknown;
}

interface BuiltInAction {
  readonly type: string;
  resolve(
    scope: AnyActorScope,
    snapshot: AnyMachineSnapshot,
    info: { readonly context: any; readonly event: EventObject },
    params: unknown,
    action: BuiltInAction,
    extra: object,
  ): readonly [
    next: AnyMachineSnapshot,
    params: unknown,
    enqueued?: readonly unknown[] | undefined,
  ];
  execute?(scope: AnyActorScope, params: unknown): void;
}

/**
 * Copies a built-in action. The copy shows `onResolved` the parameters that it has computed, and
 * passes each action that it enqueues through `mapEnqueued`.
 */
export function observedAction(
  action: object,
  onResolved: (params: { readonly event: EventObject; readonly delay?: unknown }) => void,
  mapEnqueued = (enqueued: unknown): unknown => enqueued,
): unknown {
  const original = action as BuiltInAction;
  const resolve: BuiltInAction['resolve'] = (scope, snapshot, info, given, self, extra) => {
    const [next, params, enqueued] = original.resolve(scope, snapshot, info, given, self, extra);
    onResolved(params as never);
    return [next, params, enqueued?.map(mapEnqueued)];
  };
  return Object.assign(() => {}, action, { resolve });
}

/** Replaces each action of a machine, named or inline. Its configuration stays as it is. */
export function replaceActions(machine: AnyStateMachine, map: (action: unknown) => unknown): void {
  const visit = (node: AnyStateNode): void => {
    Object.assign(node, { entry: node.entry.map(map), exit: node.exit.map(map) });
    const transitions = [...transitionsByEvent(node).values(), node.always ?? []].flat();
    for (const it of [node.initial, ...transitions])
      Object.assign(it, { actions: it.actions.map(map) });
    for (const child of Object.values(node.states)) visit(child);
  };
  visit(machine.root);
  const named = Object.entries(implementationsOf(machine).actions);
  const actions = Object.fromEntries(named.map(([name, action]) => [name, map(action)]));
  Object.assign(machine.implementations, { actions });
}

/**
 * Runs a built-in action as a microstep would, and returns the next snapshot. The action must
 * neither raise an event without a delay, nor enqueue actions, nor address a child by its id.
 */
export function runBuiltInAction(
  { implementation, params }: PlannedAction,
  snapshot: AnyMachineSnapshot,
  event: EventObject,
  scope: AnyActorScope,
): AnyMachineSnapshot {
  const action = implementation as BuiltInAction;
  const { context } = snapshot;
  const info = { context, event, self: scope.self, system: scope.system };
  const actionParams: unknown = typeof params === 'function' ? params({ context, event }) : params;
  if (action.type === builtInActionTypes.assign) {
    // XState would compute the state value and the tags again, although they stay the same.
    const { machine, children } = snapshot;
    const stateless = { machine, context, children, _nodes: [] } as unknown as AnyMachineSnapshot;
    const [assigned] = action.resolve(scope, stateless, info, actionParams, action, {});
    const next = withContext(snapshot, assigned.context);
    return assigned.children === children ? next : withChildren(next, assigned.children);
  }
  const [next, resolved] = action.resolve(scope, snapshot, info, actionParams, action, {});
  if (action.execute === undefined) return next;
  const exec = () => action.execute!(scope, resolved);
  scope.actionExecutor({ type: action.type, info, params: resolved, exec } as never);
  return next;
}

export type Invocation = AnyStateNode['invoke'][number];

/** Returns the action that starts an invocation without a `systemId` in a {@link HostedSystem}. */
export function startAction(invocation: Invocation, logic: AnyActorLogic): PlannedAction {
  const { id, src, input: given } = invocation;
  const syncSnapshot = Boolean(invocation.onSnapshot);
  const resolve: BuiltInAction['resolve'] = ({ self, system }, snapshot, { context, event }) => {
    const input: unknown = typeof given === 'function' ? given({ context, event, self }) : given;
    const options = { id, src, parent: self, input, syncSnapshot };
    const actorRef = (system as unknown as HostedSystem).createActor(logic, options);
    const children = Object.assign({}, snapshot.children);
    children[id] = actorRef;
    return [withChildren(snapshot, children), { id, actorRef, src, input }];
  };
  return { implementation: Object.assign(spawnChild(src), { resolve }), params: undefined };
}

/** Returns the action that stops an invocation. */
export function stopAction({ id }: Invocation): PlannedAction {
  const resolve: BuiltInAction['resolve'] = (_, snapshot) => {
    const child: AnyActorRef | undefined = snapshot.children[id];
    const children: Record<string, unknown> = {};
    for (const other of Object.keys(snapshot.children))
      if (other !== child?.id) children[other] = snapshot.children[other];
    return [withChildren(snapshot, children), child];
  };
  return { implementation: Object.assign(stopChild(id), { resolve }), params: undefined };
}

/** Ends a machine that has entered a top-level final state without an `output` of its own. */
export function finishMachine(
  snapshot: AnyMachineSnapshot,
  finalState: AnyStateNode,
  event: EventObject,
  scope: AnyActorScope,
): AnyMachineSnapshot {
  const { context, children } = snapshot;
  const mapper: unknown = finalState.machine.root.output;
  const doneEvent = { type: doneStateEventType(finalState.id), output: undefined };
  const output: unknown =
    typeof mapper === 'function' ? mapper({ context, event: doneEvent, self: scope.self }) : mapper;
  // As in XState, the stopped children stay in the snapshot.
  for (const child of Object.values<AnyActorRef>(children))
    runBuiltInAction(
      { implementation: stopChild(child), params: undefined },
      snapshot,
      event,
      scope,
    );
  return Object.assign(withContext(snapshot, context), { status: 'done', output });
}

function withChildren(snapshot: AnyMachineSnapshot, children: object): AnyMachineSnapshot {
  const next = withContext(snapshot, snapshot.context);
  next.children = children;
  return next;
}

/** Evaluates guards, and returns the transitions that an event selects. */
export function selectTransitions(
  snapshot: AnyMachineSnapshot,
  event: EventObject,
): readonly AnyTransitionDefinition[] {
  return snapshot.machine.getTransitionData(snapshot, event);
}

/** Returns a copy of a snapshot in which this one event object selects only `transition`. */
export function withSelectedTransition(
  snapshot: AnyMachineSnapshot,
  event: EventObject,
  transition: AnyTransitionDefinition,
): AnyMachineSnapshot {
  const machine: AnyStateMachine = Object.create(snapshot.machine);
  machine.getTransitionData = (current, offered) =>
    offered === event ? [transition] : snapshot.machine.getTransitionData(current, offered);
  return { ...snapshot, machine };
}

export function withActiveStatesOf(
  template: AnyMachineSnapshot,
  { status, context, output, error, children, historyValue: history }: AnyMachineSnapshot,
): AnyMachineSnapshot {
  const parts = { status, context, output, error, children, history, nodes: undefined };
  return snapshotFromTemplate(template, parts);
}
