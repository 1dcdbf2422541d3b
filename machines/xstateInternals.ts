/**
 * What this package knows of the inside of XState, beyond its types and documents: all of it, so
 * that no other file has to. `xstateInternals.test.ts` names each piece: a release of XState that
 * changes one fails there first.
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

/** What a machine wants to be done. */
export interface Performed {
  readonly type: string;
  readonly params?: unknown;
}

/**
 * An actor's scope without an actor: what `transition` needs of one, and no more. A machine that
 * steps in it starts, sends and logs nothing; `perform` is told what is to be done.
 */
export function inertScope(
  machine: AnyStateMachine,
  input: unknown,
  perform: (action: Performed) => void,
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

/** Tells of the lines of each step that is made in a scope, also of those without an event. */
export function onLinesTaken(
  { system }: Pick<AnyActorScope, 'system'>,
  take: (lines: readonly AnyTransitionDefinition[]) => void,
): void {
  system.inspect((told) => {
    if (told.type === '@xstate.microstep') take(told._transitions);
  });
}

/** A state that a machine is in, as far as it is looked at here. */
export interface ActiveNode {
  readonly after: readonly { readonly eventType: string; readonly delay: number | string }[];
  readonly invoke: readonly { readonly id: string }[];
}

/** The states that a machine is in, each with its timers and what it invokes. */
export function activeNodes(snapshot: object): readonly ActiveNode[] {
  return (snapshot as { readonly _nodes: readonly ActiveNode[] })._nodes;
}

/** The innermost state that a machine is in; undefined where it is in several side by side. */
export function innermostNode(snapshot: object): AnyStateNode | undefined {
  let innermost: AnyStateNode | undefined;
  for (const node of activeNodes(snapshot) as readonly unknown[] as readonly AnyStateNode[]) {
    if (node.type === 'parallel') return undefined;
    if (node.type === 'atomic') innermost = node;
  }
  return innermost;
}

/**
 * The same snapshot with another context: what a snapshot can do goes by what it holds. Its names
 * are written out for the reason that `changing.ts` gives.
 */
export function withContext<S extends { readonly context: unknown }>(
  snapshot: S,
  context: S['context'],
): S {
  const of = snapshot as Readonly<Record<keyof AnyMachineSnapshot, unknown>> & S;
  return {
    status: of.status,
    output: of.output,
    error: of.error,
    machine: of.machine,
    context,
    _nodes: of._nodes,
    value: of.value,
    tags: of.tags,
    children: of.children,
    historyValue: of.historyValue,
    matches: of.matches,
    hasTag: of.hasTag,
    can: of.can,
    getMeta: of.getMeta,
    toJSON: of.toJSON,
  } as unknown as S;
}

/** By history state, the ids of the states that a snapshot remembers. */
export function remembered(snapshot: object): Readonly<Record<string, readonly string[]>> {
  const { historyValue } = snapshot as {
    readonly historyValue: Readonly<Record<string, readonly { readonly id: string }[]>>;
  };
  const entries = Object.entries(historyValue);
  return Object.fromEntries(entries.map(([id, nodes]) => [id, nodes.map((node) => node.id)]));
}

/** A line of a state's table as XState keeps it. */
export interface Line {
  readonly eventType: string;
  readonly target: readonly AnyStateNode[] | undefined;
  readonly actions: readonly unknown[];
  readonly guard?: unknown;
  readonly reenter: boolean;
  readonly delay?: number | string;
  readonly description?: string | undefined;
  readonly meta?: unknown;
}

/** The lines of a state by their events; XState looks for their targets now, and may throw. */
export function linesByEvent({ transitions }: AnyStateNode): ReadonlyMap<string, readonly Line[]> {
  return transitions as ReadonlyMap<string, readonly Line[]>;
}

type Named = Readonly<Record<string, unknown>>;

/** What a machine was given by name. */
export function implementationsOf(machine: AnyStateMachine): {
  readonly actions: Named;
  readonly guards: Named;
  readonly delays: Named;
  readonly actors: Named;
} {
  return machine.implementations as never;
}

/** The same machine with something else in its configuration. */
export function reconfigured(machine: AnyStateMachine, changes: object): AnyStateMachine {
  const config = { ...machine.config, ...changes };
  return createMachine(config as never, machine.implementations as never);
}

/** The types of XState's own actions, in a machine and when they are performed. */
export const ownActions = {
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

/** What the own actions are performed with, each with what is its. */
export interface OwnParams {
  /** Of `raise` and `emit`. */
  readonly event: EventObject;
  /** Of `raise` and `spawnChild`. */
  readonly id?: string;
  /** Of `raise`, in ms; one without is done within the step. */
  readonly delay?: number;
  /** Of `cancel`. */
  readonly sendId: string;
  /** Of `spawnChild`. */
  readonly src: string;
  readonly input: unknown;
}

/** What an own action or guard was made of: it is a function that carries its parts. */
export interface Made {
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
  /** Of `and`, `or` and `not`, whose name is theirs. */
  readonly guards?: readonly unknown[];
  /** Of `stateIn`. */
  readonly stateValue?: unknown;
}

/** Whether an action is an own one, and no function of the user's. */
export function isOwnAction(action: unknown): boolean {
  return (action as { readonly resolve?: unknown }).resolve !== undefined;
}

/** An event that XState itself sends: a delay is over, or something has become of an actor. */
export interface OwnEvent {
  readonly kind: 'after' | 'done' | 'error' | 'snapshot';
  /** The id of an actor or a state; of a delay, both: `1000.order.placed`. */
  readonly about: string;
  readonly isOfActor: boolean;
}

const ownEventType = /^xstate\.(?:(after|snapshot)|(done|error)\.(actor|state))\.(.+)$/su;

/** What an event of this type tells; undefined for those of users. */
export function ownEvent(type: string): OwnEvent | undefined {
  const [, early, ended, whose, about = ''] = ownEventType.exec(type) ?? [];
  const kind = (early ?? ended) as OwnEvent['kind'] | undefined;
  if (kind === undefined) return undefined;
  return { kind, about, isOfActor: kind === 'snapshot' || whose === 'actor' };
}

/** Whether logic was written where it is invoked: XState makes up a name for it then. */
export function isInline(source: unknown): boolean {
  return typeof source !== 'string' || source.startsWith('xstate.invoke.');
}

/** The id of what a state invokes in this place without giving it one. */
export function idByPlace(stateId: string, place: number): string {
  return `${place}.${stateId}`;
}

/** The logic of each actor that a state invokes: itself, or its name, as the source has it. */
export function invokedBy({ config }: AnyStateNode): readonly unknown[] {
  const { invoke = [] } = config as { readonly invoke?: Invoked | readonly Invoked[] };
  return [invoke].flat().map(({ src }) => src);
}

interface Invoked {
  readonly src: unknown;
}

/**
 * Whether actor logic is one of `fromPromise`, which ends with one outcome. Nothing marks it; but
 * it alone is done once its promise is resolved.
 */
export function isPromiseLogic(logic: unknown): boolean {
  const { transition } = Object(logic) as { transition?: (...of: readonly unknown[]) => unknown };
  if (transition === undefined) return false;
  try {
    const resolved = { type: 'xstate.promise.resolve', data: undefined };
    const after = transition({ status: 'active' }, resolved, {}) as { readonly status?: unknown };
    return after.status === 'done';
  } catch {
    return false;
  }
}

/** Those who observe an actor. One that takes no errors has XState throw them at the process. */
export function observersOf(actor: object): Iterable<{ error?: (error: unknown) => void }> {
  return (actor as { readonly observers?: ReturnType<typeof observersOf> }).observers ?? [];
}
