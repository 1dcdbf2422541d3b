/** Turns the options into a search of a model: which events to try, and which states differ. */
import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  EventFromLogic,
  EventObject,
  InputFrom,
  SnapshotFrom,
} from 'xstate';
import { parseBuiltInEvent } from '../machines/xstateInternals.js';
import { eventDescriptorsIn, isDescribed } from '../properties/eventDescriptors.js';
import { type OptionNames, suggestion, type Warnings } from '../properties/warnings.js';
import { toChildType } from './actorTreeModel.js';
import { type ChildrenOptions, createModel } from './createModel.js';
import { type ExploredPaths, type ExploreModelOptions, exploreModel } from './explore.js';
import { historyText, stateText } from './formatState.js';
import type { Model, ModelState } from './model.js';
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
   * Maps a state to a key (default: its value and context as JSON). States with the same key count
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
  /** Whether an event of the chart was left out, because it needs a payload. */
  readonly lacksEvents: boolean;
}

/** Explores a machine, and warns of what the search leaves out. */
export function searchModel(
  machine: AnyStateMachine,
  options: AnySearchOptions,
  warnings: Warnings,
): ModelSearch {
  const { limit = 500, events: given = [] } = options;
  if (!(Number.isSafeInteger(limit) && limit >= 1))
    throw new RangeError(`limit: ${limit} is not a positive integer`);
  const model = createModel(machine, options);
  const audit = new EventAudit(machine, warnings);
  const listedIn = (snapshot: AnyMachineSnapshot): readonly EventObject[] => {
    options.signal?.throwIfAborted();
    const listed: unknown = typeof given === 'function' ? given.call(options, snapshot) : given;
    if (!Array.isArray(listed))
      throw new TypeError('events must be an array of events, or a function that returns one');
    for (const event of listed) audit.onListed(event);
    return listed;
  };
  const inferred = new Set(
    typeof given === 'function'
      ? []
      : unlistedEvents(machine, listedIn(model.initialState().snapshot)),
  );
  const candidateCount = inferred.size;
  const events = (snapshot: AnyMachineSnapshot) => [...listedIn(snapshot), ...inferred];
  const search = { model, events, keyOf: stateKeyFunction(options, warnings), limit };
  // An event is dropped as soon as a step reads its payload, and the search then starts again.
  const probingEvents = (state: ModelState): void => {
    for (const event of inferred) {
      if (!readsPayload(model, state, event)) continue;
      inferred.delete(event);
      warnings.add(
        `${event.type} was not tested, because it needs a payload; list examples in \`events\``,
      );
    }
  };
  let explored: ExploredPaths;
  let countBefore: number;
  do {
    countBefore = inferred.size;
    explored = exploreModel(search, probingEvents);
  } while (inferred.size < countBefore);
  for (const edges of explored.graph.values())
    for (const { path } of edges) audit.onSent(path.last!.event);
  audit.finish();
  if (explored.isTruncated)
    warnings.add(`the search stopped at ${limit} states; raise \`limit\`, or use \`abstract\``);
  return { ...explored, search, lacksEvents: inferred.size < candidateCount };
}

/** Returns an event for each type that the chart names, that a test can send, and is not listed. */
function unlistedEvents(machine: AnyStateMachine, listed: readonly EventObject[]): EventObject[] {
  return eventDescriptorsIn(machine.root)
    .filter((type) => !type.endsWith('*') && parseBuiltInEvent(type)?.isOfActor !== false)
    .filter((type) => !listed.some((event) => event.type === type))
    .map((type) => ({ type }));
}

/** Whether a guard or a built-in action reads more of the event than its type. */
function readsPayload(model: Model, state: ModelState, event: EventObject): boolean {
  if (state.snapshot.status !== 'active' || !model.canReceive(state, event)) return false;
  let hasRead = false;
  const spy = new Proxy(event, {
    get(_, name) {
      hasRead ||= typeof name === 'string' && !(name in event);
      return Reflect.get(event, name);
    },
  });
  try {
    model.step(state, spy);
  } catch {
    // If the missing payload is not the cause, the search takes this step and reports the error.
  }
  return hasRead;
}

/** Warns of a test's events that test nothing: mistyped ones, and those that were never sent. */
export class EventAudit {
  readonly #descriptors: readonly string[];
  readonly #warnings: Warnings;
  readonly #listed = new Set<string>();
  readonly #sent = new Set<string>();

  constructor(machine: AnyStateMachine, warnings: Warnings) {
    this.#descriptors = eventDescriptorsIn(machine.root);
    this.#warnings = warnings;
  }

  onListed(event: EventObject): void {
    const type = event?.type;
    if (typeof type !== 'string')
      throw new TypeError(
        `an event must be an object such as { type: 'pay' }, not ${JSON.stringify(event)}`,
      );
    if (this.#listed.has(nameOf(event))) return;
    this.#listed.add(nameOf(event));
    if (type === toChildType || parseBuiltInEvent(type) || isDescribed(type, this.#descriptors))
      return;
    this.#warnings.add(
      `the machine has no transition for the event ${type}${suggestion(type, this.#descriptors)}`,
    );
  }

  onSent(event: EventObject): void {
    this.#sent.add(nameOf(event));
  }

  finish(): void {
    for (const name of this.#listed)
      if (!this.#sent.has(name))
        this.#warnings.add(`${name} was never sent, because no explored state can receive it`);
  }
}

/** Names an event in a warning. The events of `toChild` share one type, so it adds the child. */
function nameOf({ type, child }: { readonly type: string; readonly child?: unknown }): string {
  return typeof child === 'string' ? `${type} (${child})` : type;
}

/** Returns the function that decides which states count as one. */
function stateKeyFunction(
  options: AnySearchOptions,
  warnings: Warnings,
): (state: ModelState) => string {
  const childText = (child: AnyMachineSnapshot) =>
    options.abstract === undefined ? stateText(child) : JSON.stringify(child.value);
  const ownText = (snapshot: AnyMachineSnapshot): string => {
    const key = options.abstract?.(snapshot);
    if (String(key).includes('[object Object]'))
      warnings.add(
        '`abstract` returned "[object Object]", which merges states; use JSON.stringify',
      );
    return key ?? stateText(snapshot);
  };
  return ({ snapshot, children = [] }) =>
    [
      ownText(snapshot),
      historyText(snapshot),
      ...children.map((child) => childText(child) + historyText(child)),
    ].join(' ');
}
