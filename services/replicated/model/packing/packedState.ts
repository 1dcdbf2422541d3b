/** Converts XState snapshots and errors to and from the JSON that instances store. */

import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import {
  activeNodes,
  hasKnownFields,
  historyStateIds,
  snapshotFromTemplate,
} from '../../../../machines/xstate/xstateInternals.js';
import { limits } from '../limits.js';
import { Rejection } from '../rejection.js';
import { childLogicsOf, isMachine } from './childLogic.js';
import { withErrorData } from './errorData.js';
import { type Extension, type Packed, pack, unpack } from './pack.js';
import { plainDataExtension, withActors, withErrors } from './packExtensions.js';

/** The state of one actor that runs a machine. */
export interface PackedMachineState {
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly value: Packed;
  readonly context: Packed;
  readonly output?: Packed;
  readonly error?: Packed;
  /** For each history state, the ids of the states to return to. */
  readonly history?: { readonly [id: string]: readonly string[] };
  /**
   * The ids of the active states, in the order in which they were entered. XState tries eventless
   * transitions in this order. Present only if the order matters and does not follow from `value`.
   */
  readonly order?: readonly string[];
  /** The id and the actor number of each child, in the order of `snapshot.children`. */
  readonly childIds?: readonly (readonly [id: string, number: number])[];
  /** See `evaluation/finishedWork.ts`. Absent below feature level 8. */
  readonly finishedWork?: FinishedWork;
}

/** Work that the chart lacks has the reach of its old transitions (`adapting/reactions.ts`). */
export type FinishedWork = readonly (readonly [stateId: string, name: string, reach?: number])[];

/** The complete state of an instance, as it is stored and sent to clients. */
export interface PackedState extends PackedMachineState {
  /** The actors other than the root, in the order of their numbers. */
  readonly actors?: readonly PackedActor[];
  /** The highest actor number assigned so far. The root has the number 0. */
  readonly lastActor?: number;
  /** Absent below feature level 10, after the end, and if the machine has nothing to invoke. */
  readonly invocations?: Invocations;
  /** The places of the objects that occur several times. Absent below feature level 10. */
  readonly shared?: SharedPaths;
}

/** For each shared object, the paths that lead to it; see `sharedObjects.ts`. */
export type SharedPaths = readonly (readonly (readonly (string | number)[])[])[];

/** What the keys of an instance's invocations derive from; see `state/invocationKey.ts`. */
export type Invocations = readonly [
  origin: string,
  ...counts: (readonly [source: string, count: number])[],
];

/** The other end of a link between a parent and a child instance; see `messages/links.ts`. */
export interface Link {
  readonly address: string;
  readonly id: string;
  /** Set if the other end is the receiver of an ask, and no child. It needs feature level 10. */
  readonly isAsk?: true;
}

/** An invoked or spawned actor. It is stored while it runs or another actor refers to it. */
export interface PackedActor {
  readonly number: number;
  readonly parent: number;
  readonly id: string;
  /** The name of the actor's logic in its parent's machine; see `childLogic.ts`. */
  readonly src: string;
  readonly systemId?: string | undefined;
  /** Set if the actor sends its snapshots to its parent. */
  readonly isSynced?: true | undefined;
  /** Set if the actor receives no more events. */
  readonly hasEnded?: true | undefined;
  /** Set if the actor stands for a child instance, or for an ask. */
  readonly link?: Link;
  readonly state?: PackedMachineState;
  readonly snapshot?: Packed;
}

export function sessionIdOf(actorNumber: number): string {
  return `x:${actorNumber}`;
}

const templatesMax = 1_000;

const templatesByMachine = new WeakMap<AnyStateMachine, Map<string, AnyMachineSnapshot>>();

/** Returns a snapshot with this state value and no context. Throws for an unknown state. */
export function snapshotTemplateOf(machine: AnyStateMachine, value: Packed): AnyMachineSnapshot {
  let templates = templatesByMachine.get(machine);
  if (templates === undefined) templatesByMachine.set(machine, (templates = new Map()));
  // A plain name is its own key, which V8 need not hash again.
  const key =
    typeof value === 'string' && value[0] !== '{' && value[0] !== '"'
      ? value
      : JSON.stringify(value);
  let template = templates.get(key);
  if (template === undefined) {
    template = machine.resolveState({ value: value as never, context: {} as never });
    // An unknown field may hold something that instances must not share.
    if (templates.size < templatesMax && hasKnownFields(template)) templates.set(key, template);
  }
  return template;
}

/** Converts between actor references and the actor numbers that a stored state contains. */
export interface References {
  readonly extension: Extension;
  readonly referenceTo: (actorNumber: number) => object;
}

/** Builds the XState snapshot of one actor. Throws if the machine has no such state. */
export function resolveMachineState(
  machine: AnyStateMachine,
  state: PackedMachineState,
  { extension, referenceTo }: References,
): AnyMachineSnapshot {
  const template = snapshotTemplateOf(machine, state.value);
  const { childIds, history } = state;
  return snapshotFromTemplate(template, {
    status: template.status === 'done' ? 'done' : state.status,
    context: unpack(state.context, 'context', extension) || {},
    output: unpack(state.output, 'output', extension),
    error: unpack(state.error, 'error', extension),
    children: childIds
      ? Object.fromEntries(childIds.map(([id, number]) => [id, referenceTo(number)]))
      : {},
    history: history ? resolveHistory(machine, history) : {},
    nodes: state.order === undefined ? undefined : orderedNodes(template, state.order),
  });
}

function resolveHistory(machine: AnyStateMachine, history: NonNullable<PackedState['history']>) {
  const nodesOf = (ids: readonly string[]) => ids.map((id) => machine.getStateNodeById(id));
  return Object.fromEntries(Object.entries(history).map(([id, ids]) => [id, nodesOf(ids)]));
}

/** Returns the active state nodes in `order`, or undefined if `order` lists different states. */
function orderedNodes(template: AnyMachineSnapshot, order: readonly string[]) {
  const nodes = activeNodes(template);
  const ordered = order.map((id) => nodes.find((node) => node.id === id));
  return ordered.length === nodes.length && !ordered.includes(undefined) ? ordered : undefined;
}

/** Builds an XState snapshot with read-only children. Throws if the machine lacks the state. */
export function resolveSnapshot(machine: AnyStateMachine, state: PackedState): AnyMachineSnapshot {
  // Most states refer to no actor, so the views of their children are set up on demand.
  let findView: ((number: number) => ChildView) | undefined;
  const referenceTo = (number: number): ChildView =>
    (findView ??= childViewsOf(machine, state, references, () => root))(number);
  const references: References = { extension: withActors(noNumber, referenceTo), referenceTo };
  const root: AnyMachineSnapshot = resolveMachineState(machine, state, references);
  if (state.actors !== undefined) statesByChildren.set(root.children, state);
  return root;
}

const noNumber = () => undefined;

/** Returns a function that gives the same view whenever it gets the same actor number. */
function childViewsOf(
  machine: AnyStateMachine,
  state: PackedState,
  references: References,
  getRoot: () => AnyMachineSnapshot,
): (number: number) => ChildView {
  const actors = new Map(state.actors?.map((actor) => [actor.number, actor]));
  const views = new Map<number, ChildView>();
  const logicOf = (actor: PackedActor | undefined): unknown => {
    if (actor === undefined) return undefined;
    const parent = actor.parent === 0 ? machine : logicOf(actors.get(actor.parent));
    return isMachine(parent) ? childLogicsOf(parent).get(actor.src) : undefined;
  };
  const snapshotOf = (number: number): unknown => {
    if (number === 0) return getRoot();
    const actor = actors.get(number);
    const logic = logicOf(actor);
    if (actor?.state !== undefined && isMachine(logic)) {
      try {
        return resolveMachineState(logic, actor.state, references);
      } catch {
        // The child ended in a state that this version of its machine lacks.
      }
    }
    const packed = actor?.snapshot ?? actor?.state ?? { status: 'stopped' };
    return unpack(packed, 'snapshot', references.extension);
  };
  return (number) => {
    if (!views.has(number))
      views.set(number, new ChildView(number, actors.get(number), snapshotOf));
    return views.get(number)!;
  };
}

/** A child actor as a client sees it: its state at the time of the enclosing snapshot. */
class ChildView {
  readonly id: string;
  readonly sessionId: string;
  readonly src: string | undefined;
  readonly #number: number;
  readonly #resolve: (number: number) => unknown;
  #snapshot: unknown;

  constructor(number: number, actor: PackedActor | undefined, resolve: (n: number) => unknown) {
    this.sessionId = sessionIdOf(number);
    this.id = actor?.id ?? this.sessionId;
    this.src = actor?.src;
    this.#number = number;
    this.#resolve = resolve;
  }

  static numberOf(value: object): number | undefined {
    return #number in value ? value.#number : undefined;
  }

  // The methods are arrow functions, because hooks such as `useSelector` call them unbound.
  readonly getSnapshot = (): unknown => (this.#snapshot ??= this.#resolve(this.#number));

  /** Does nothing, because a view never changes. Each new snapshot has new child views. */
  readonly subscribe = (): { unsubscribe(): void } => ({ unsubscribe() {} });

  readonly send = (): never => {
    const remedy = 'send the event to the instance, and pass it on with sendTo or forwardTo';
    throw new Error(`${this.id} is a child of a replicated instance: ${remedy}`);
  };

  /** The form in which XState serializes a reference. */
  toJSON(): object {
    return { xstate$$type: 1, id: this.id };
  }
}

/** A `pack` extension that encodes the child actors in a snapshot from `resolveSnapshot`. */
export const withChildViews: Extension = withActors(
  (value) => ChildView.numberOf(value),
  () => ({}),
);

const statesByChildren = new WeakMap<object, PackedState>();

export function packedChildrenOf(
  snapshot: AnyMachineSnapshot,
): Pick<PackedState, 'childIds' | 'actors'> {
  const state = statesByChildren.get(snapshot.children);
  return state === undefined ? {} : { childIds: state.childIds ?? [], actors: state.actors! };
}

/** Converts an XState snapshot, without its children, to JSON. Throws if a value is not data. */
export function packSnapshot(
  snapshot: AnyMachineSnapshot,
  extension?: Extension,
): PackedMachineState {
  const { status, value, context, output, error } = snapshot;
  const history = historyStateIds(snapshot);
  const state: { -readonly [Field in keyof PackedMachineState]: PackedMachineState[Field] } = {
    status,
    value: value as Packed,
    context: pack(context, 'context', extension),
  };
  if (output !== undefined) state.output = pack(output, 'output', extension);
  if (error !== undefined) state.error = pack(error, 'error', extension);
  if (Object.keys(history).length > 0) state.history = history;
  return state;
}

/** Serializes a state, unless `text` is given. Throws if the result exceeds `stateLengthMax`. */
export function stringifyState(state: PackedState, text = JSON.stringify(state)): string {
  const { stateLengthMax } = limits;
  if (text.length <= stateLengthMax) return text;
  throw new Rejection(
    'tooLarge',
    `a state of ${text.length} characters: stateLengthMax is ${stateLengthMax}`,
  );
}

export function parseState(text: string): PackedState {
  return JSON.parse(text) as PackedState;
}

/** Returns the actors of a state. They follow its context, which is then not parsed. */
export function actorsIn(text: string): readonly PackedActor[] {
  const from = text.indexOf('"actors":[');
  if (from < 0) return [];
  try {
    return parseState(`{${text.slice(from)}`).actors!;
  } catch {
    // The field belongs to a nested object, so the rest of the text closes too many brackets.
    return parseState(text).actors ?? [];
  }
}

/** Converts a thrown value to JSON: its name, its message, and its code if that is a string. */
export function packError(error: unknown): Packed {
  if (!(error instanceof Error)) {
    const message = typeof error === 'string' ? error : `rejected with ${String(error)}`;
    return { name: 'Error', message };
  }
  const { name, message, code } = error as Error & { readonly code?: unknown };
  return { name, message, ...(typeof code === 'string' ? { code } : {}) };
}

export function unpackError(packed: unknown): Error {
  if (packed instanceof Error) return packed;
  if (typeof packed === 'string') return new Error(packed);
  if (Object(packed).$error !== undefined) return unpack(packed, 'error', withErrors) as Error;
  const { name = 'Error', message = 'unknown', code } = Object(packed) as Partial<NodeError>;
  const error = Object.assign(new Error(message), { name }, code === undefined ? {} : { code });
  return withErrorData(error, Object(packed).dataJson);
}

type NodeError = Error & { readonly code: string };

/** Decodes a stored event to show it to clients. Errors and actors become plain objects. */
export function describeEvent(event: Packed): EventObject {
  const withActorIds = withActors(
    () => undefined,
    (number) => ({ sessionId: sessionIdOf(number) }),
  );
  return unpack(
    pack(unpack(event, 'event', withActorIds), 'event', plainDataExtension),
    'event',
  ) as EventObject;
}
