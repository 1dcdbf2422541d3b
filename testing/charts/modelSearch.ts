/** Turns the options into a search of a model: which events to try, and which states differ. */

import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  EventFromLogic,
  EventObject,
  InputFrom,
  SnapshotFrom,
} from 'xstate';
import { statesIn } from '../../machines/xstate/stateNodes.js';
import {
  activeNodes,
  activeStateNodes,
  parseBuiltInEvent,
} from '../../machines/xstate/xstateInternals.js';
import { type Doubts, type OptionNames, suggestion } from '../../properties/search/doubts.js';
import { eventDescriptorsIn, isDescribed } from '../../properties/search/eventDescriptors.js';
import { type AuditedModel, type AuditedState, bytesOfStep } from './audit/auditedModel.js';
import { InferredEvents } from './audit/inferredEvents.js';
import { zoneKeys } from './audit/zones.js';
import { type ExploredPaths, type ExploreModelOptions, exploreModel } from './explore.js';
import { historyText, stateKeyText } from './formatState.js';
import { toChildType } from './model/actorTreeModel.js';
import { isGeneratedId } from './model/childActors.js';
import { type ChildrenOptions, createModel } from './model/createModel.js';
import { type ModelState, transitionNames } from './model/model.js';
import type { RunOptions, TestEvent } from './systemUnderTest.js';

export interface SearchOptions<
  M extends AnyStateMachine,
  E extends readonly TestEvent<M>[] = readonly EventFromLogic<M>[],
> extends ChildrenOptions,
    RunOptions {
  /**
   * The events to try. An array, or no value, is completed with the chart's events that need no
   * payload. A function returns exactly the events for a state. Timers are tried automatically.
   */
  readonly events?: E | { inState(snapshot: SnapshotFrom<M>): E }['inState'];
  /**
   * Maps a state to a key (default: its value and context). States with the same key count
   * as one. Use this to make the number of states finite if the context has an unbounded counter.
   */
  abstract?(snapshot: SnapshotFrom<M>): string;
  /** Maximum number of states to visit (default 500). */
  readonly limit?: number;
  /** The machine's input. */
  readonly input?: InputFrom<M>;
  /** The state in which the machine and the system start, if not the machine's initial state. */
  readonly from?: SnapshotFrom<M>;
}

type AnySearchOptions = SearchOptions<AnyStateMachine>;

export const searchOptionNames: OptionNames<AnySearchOptions> = {
  events: true,
  abstract: true,
  limit: true,
  input: true,
  from: true,
  children: true,
  signal: true,
};

export interface ModelSearch extends ExploredPaths {
  readonly search: ExploreModelOptions;
  readonly inferred: InferredEvents;
}

/** Explores a machine, and adds doubts for what the search leaves out. A proof passes `audited`. */
export function searchModel(
  machine: AnyStateMachine,
  options: AnySearchOptions & { readonly unreachable?: object },
  doubts: Doubts,
  audited?: AuditedModel,
): ModelSearch {
  const { limit = 500, events: given = [] } = options;
  if (!(Number.isSafeInteger(limit) && limit >= 1))
    throw new RangeError(`limit: ${limit} is not a positive integer`);
  const model = audited ?? createModel(machine, options);
  const inferred = new InferredEvents(model, audited);
  const audit = new EventAudit(machine, doubts);
  // An `always` guard also sees the events that have no transition.
  const takesAnyEvent =
    audited !== undefined &&
    statesIn(machine.root).some(({ always }) => always?.some(({ guard }) => guard !== undefined));
  const listedIn = (snapshot: AnyMachineSnapshot): readonly EventObject[] => {
    options.signal?.throwIfAborted();
    const listed: unknown = typeof given === 'function' ? given.call(options, snapshot) : given;
    if (!Array.isArray(listed))
      throw new TypeError('events must be an array of events, or a function that returns one');
    for (const event of listed) {
      audit.onListed(event, takesAnyEvent);
      inferred.onListed(event);
    }
    return listed;
  };
  if (typeof given !== 'function')
    inferred.addEventsOf(machine, listedIn(model.initialState().snapshot));
  // A function may leave out a result in the states whose transition is listed as unreachable.
  const unreachable = typeof given === 'function' ? Object.keys(options.unreachable ?? {}) : [];
  const waived = [...transitionNames(machine)].filter(([, name]) => unreachable.includes(name));
  for (const name of unreachable)
    if (!waived.some(([, own]) => own === name))
      inferred.exclude(name.replace(/^.*: (.*) line \d+$/u, '$1'));
  const decidedIn = (snapshot: AnyMachineSnapshot, listed: readonly EventObject[]): string[] => [
    ...listed.map(({ type }) => type),
    ...waived
      .filter(([{ source }]) => activeStateNodes(snapshot).includes(source))
      .map(([{ eventType }]) => eventType),
  ];
  const events = (snapshot: AnyMachineSnapshot) => {
    const listed = listedIn(snapshot);
    const unlisted = [...inferred.events];
    if (unlisted.length === 0) return listed;
    const decided = decidedIn(snapshot, listed);
    return [...listed, ...unlisted.filter(({ type }) => !decided.includes(type))];
  };
  const keyOf =
    audited === undefined || options.abstract !== undefined
      ? stateKeyFunction(options)
      : (state: ModelState) => (state as AuditedState).text;
  const variantOf = audited && ((state: ModelState) => (state as AuditedState).identities);
  const search = { model, events, limit, keyOf, variantOf, bytesOf: audited && bytesOfStep };
  const onState = (state: ModelState): void => {
    const listed =
      audited !== undefined && state.pending.length > 0 ? listedIn(state.snapshot) : [];
    inferred.onState(state, decidedIn(state.snapshot, listed));
  };
  // A search that has to start again is dropped first, so that only one is in memory.
  const attempt = (): ExploredPaths | undefined => {
    const [countBefore, hadOverlap] = [inferred.withdrawnCount, audited?.hasOverlap];
    audited?.untriedTypes.clear();
    // Zones tell more states apart, which only a chart with overlapping timers needs.
    const withZone = hadOverlap === true ? zoneKeys() : undefined;
    const found = exploreModel({ ...search, withZone }, onState);
    return inferred.withdrawnCount === countBefore && audited?.hasOverlap === hadOverlap
      ? found
      : undefined;
  };
  let explored = attempt();
  while (explored === undefined) explored = attempt();
  for (const [type, message] of inferred.gaps) doubts.add('needs-payload', message, type);
  for (const edges of explored.graph.values())
    for (const { path } of edges) audit.onSent(path.last!.event);
  audit.finish();
  if (explored.isTruncated)
    doubts.add(
      'limit',
      `the search stopped at ${explored.states} states; raise \`limit\`, or use \`abstract\``,
    );
  return { ...explored, search, inferred };
}

/** Finds a test's events that test nothing: mistyped ones, and those that were never sent. */
export class EventAudit {
  readonly #descriptors: readonly string[];
  readonly #doubts: Doubts;
  readonly #listed = new Set<string>();
  readonly #sent = new Set<string>();

  constructor(machine: AnyStateMachine, doubts: Doubts) {
    this.#descriptors = eventDescriptorsIn(machine.root);
    this.#doubts = doubts;
  }

  onListed(event: EventObject, takesAnyEvent = false): void {
    const type = event?.type;
    if (typeof type !== 'string')
      throw new TypeError(
        `an event must be an object such as { type: 'pay' }, not ${JSON.stringify(event)}`,
      );
    if (this.#listed.has(eventNameOf(event))) return;
    this.#listed.add(eventNameOf(event));
    if (
      takesAnyEvent ||
      type === toChildType ||
      parseBuiltInEvent(type) ||
      isDescribed(type, this.#descriptors)
    )
      return;
    this.#doubts.add(
      'unknown-name',
      `the machine has no transition for the event ${type}${suggestion(type, this.#descriptors)}`,
      type,
    );
  }

  onSent(event: EventObject): void {
    this.#sent.add(eventNameOf(event));
  }

  finish(): void {
    for (const name of this.#listed)
      if (!this.#sent.has(name))
        this.#doubts.add(
          'unreached',
          `${name} was never sent, because no explored state can receive it`,
          name,
        );
  }
}

/** Names an event in a doubt. The events of `toChild` share one type, so it adds the child. */
export function eventNameOf({
  type,
  child,
}: {
  readonly type: string;
  readonly child?: unknown;
}): string {
  return typeof child === 'string' ? `${type} (${child})` : type;
}

/** Returns the function that decides which states count as one. */
function stateKeyFunction(options: AnySearchOptions): (state: ModelState) => string {
  const childText = (child: AnyMachineSnapshot) =>
    options.abstract === undefined ? stateKeyText(child) : JSON.stringify(child.value);
  const ownText = (snapshot: AnyMachineSnapshot): string => {
    const key = options.abstract?.(snapshot);
    if (String(key).includes('[object Object]'))
      throw new TypeError(
        '`abstract` returned "[object Object]", which merges states; use JSON.stringify',
      );
    return key ?? stateKeyText(snapshot);
  };
  // Spawned actors can be unbounded in number, so an abstraction decides whether they count.
  const counts = (id: string, machines: readonly AnyMachineSnapshot[]): boolean =>
    options.abstract === undefined
      ? !isGeneratedId(id)
      : machines.flatMap(activeNodes).some(({ invoke }) => invoke.some((child) => child.id === id));
  return ({ snapshot, children = [], pending }) =>
    [
      ...pending
        .map(({ id }) => id)
        .filter((id) => counts(id, [snapshot, ...children]))
        .sort(),
      snapshot.status === 'error',
      ownText(snapshot),
      historyText(snapshot),
      ...children.map((child) => childText(child) + historyText(child)),
    ].join(' ');
}
