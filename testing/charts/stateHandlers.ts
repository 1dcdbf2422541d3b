/** A system under test in the form of `xstate/graph`: a function for each state and each event. */

import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  EventFromLogic,
  EventObject,
  SnapshotFrom,
} from 'xstate';
import { activeStateNodes, parseBuiltInEvent } from '../../machines/xstate/xstateInternals.js';
import { forConditions, hasState, stateNamesOf } from '../../properties/search/conditions.js';
import { type Doubts, suggestion } from '../../properties/search/doubts.js';
import { eventDescriptorsIn, isDescribed } from '../../properties/search/eventDescriptors.js';

export interface Handlers<M extends AnyStateMachine> {
  /** The checks by state, such as `cart.empty` or `#id`. `*` checks a state that has no other. */
  readonly states?: Readonly<Record<string, (snapshot: SnapshotFrom<M>) => unknown>>;
  /** Performs each type of event. `state` is the machine's state after the event. */
  readonly events?: {
    readonly [E in EventFromLogic<M> as E['type']]?: (step: {
      event: E;
      state: SnapshotFrom<M>;
    }) => unknown;
  } & {
    readonly [type: `xstate.${string}`]: (step: { event: any; state: SnapshotFrom<M> }) => unknown;
  };
  /** Advances the system's clock. Without it, deadlines are not tested. */
  wait?(ms: number): unknown;
  /** If set, the `meta.test` of each active state is called with this value and the snapshot. */
  readonly testContext?: unknown;
  /** Called at the end of each path, whether it passed or failed. */
  stop?(): unknown;
}

export type AnyHandlers = Handlers<AnyStateMachine>;

export type StateMatcher = (snapshot: AnyMachineSnapshot, key: string) => boolean;

/** A comparison of the system with one state. */
export type Check = readonly [name: string, run: () => unknown];

const matchesState: StateMatcher = (snapshot, key) =>
  key.startsWith('#')
    ? activeStateNodes(snapshot).includes(snapshot.machine.getStateNodeById(key))
    : snapshot.matches(key);

/** Returns the calls of `meta.test` for a state, or adds the doubt that they are ignored. */
export function metaChecks(
  system: { readonly testContext?: unknown },
  snapshot: AnyMachineSnapshot,
  doubts: Doubts,
): Check[] {
  const states = activeStateNodes(snapshot).filter(({ meta }) => typeof meta?.test === 'function');
  if (system.testContext !== undefined)
    return states.map(({ id, meta }) => [
      `meta.test of ${id}`,
      () => meta.test(system.testContext, forConditions(snapshot)),
    ]);
  if (states.length > 0)
    doubts.add(
      'unchecked',
      'meta.test is ignored; to run it, give the system under test a `testContext`',
      'meta.test',
    );
  return [];
}

/** Returns the checks of a state, and adds a doubt if there is none. */
export function checksOf(
  handlers: AnyHandlers,
  snapshot: AnyMachineSnapshot,
  doubts: Doubts,
  matches = matchesState,
): Check[] {
  const { states = {} } = handlers;
  const keys = Object.keys(states).filter((key) => matches(snapshot, key));
  if (keys.length === 0 && '*' in states) keys.push('*');
  const checks = [
    ...keys.map(
      (key): Check => [`the check of ${key}`, () => states[key]!(forConditions(snapshot))],
    ),
    ...metaChecks(handlers, snapshot, doubts),
  ];
  if (checks.length === 0)
    doubts.add(
      'no-handler',
      `nothing in \`states\` checks the state ${JSON.stringify(snapshot.value)}`,
      'states',
    );
  return checks;
}

/** Calls the handler of an event, and adds a doubt if there is none. */
export function perform(
  handlers: AnyHandlers,
  step: { event: EventObject; state: AnyMachineSnapshot },
  doubts: Doubts,
): unknown {
  const { type } = step.event;
  const events = (handlers.events ?? {}) as Record<string, ((step: object) => unknown) | undefined>;
  if (events[type] !== undefined) return events[type](step);
  const isElapsedTime = handlers.wait !== undefined && parseBuiltInEvent(type)?.kind === 'after';
  if (type !== 'xstate.init' && !isElapsedTime)
    doubts.add('no-handler', `nothing in \`events\` performs the event ${type}`, type);
  return undefined;
}

/** Adds a doubt for each handler that can never be called. */
export function auditHandlers(
  machine: AnyStateMachine,
  { states = {}, events = {} }: AnyHandlers,
  doubts: Doubts,
): void {
  for (const key of Object.keys(states))
    if (key !== '*' && !key.startsWith('#') && !hasState(machine, key))
      doubts.add(
        'unknown-name',
        `\`states\` names ${key}, which is not a state${suggestion(key, stateNamesOf(machine))}`,
        key,
      );
  const types = eventDescriptorsIn(machine.root);
  for (const type of Object.keys(events))
    if (!type.startsWith('xstate.') && !isDescribed(type, types))
      doubts.add(
        'unknown-name',
        `\`events\` names ${type}, which is not an event${suggestion(type, types)}`,
        type,
      );
}
