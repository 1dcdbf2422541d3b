/** The options of `xstate/graph` and `@xstate/test` 1.0, and what their paths leave out. */

import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
// An older XState lacks some names, and their import would fail before its version is checked.
import * as xstate from 'xstate';
import type { StatePath, TestModelOptions } from 'xstate/graph';
import { withoutLoops } from '../../machines/xstate/loopDetector.js';
import { statesIn } from '../../machines/xstate/stateNodes.js';
import { activeStateNodes } from '../../machines/xstate/xstateInternals.js';

/** The options that only `@xstate/test` has. */
export interface XStateTestOptions<S, E> {
  /** Whether to take an event. Unlike `filterEvents`, it gets the state after the event. */
  readonly filter?: (next: S, event: E) => boolean;
  /** An alias of `stopWhen`. */
  readonly stopCondition?: (state: S) => boolean;
  /** An alias of `limit`. */
  readonly traversalLimit?: number;
}

export type GraphOptions = Partial<TestModelOptions<any, any, unknown>> &
  XStateTestOptions<any, any> & { readonly allowDuplicatePaths?: boolean };

export const graphOptionNames: Readonly<Record<keyof GraphOptions, true>> = {
  events: true,
  filter: true,
  filterEvents: true,
  input: true,
  limit: true,
  traversalLimit: true,
  fromState: true,
  toState: true,
  stopWhen: true,
  stopCondition: true,
  serializeState: true,
  serializeEvent: true,
  serializeTransition: true,
  stateMatcher: true,
  allowDuplicatePaths: true,
  // Neither library ever calls its logger.
  logger: true,
};

/** Merges options, of which later ones win, and gives them the names of `xstate/graph`. */
export function graphOptionsOf(...layers: readonly (GraphOptions | undefined)[]): GraphOptions {
  const renamed = layers.map(({ traversalLimit, stopCondition, ...rest } = {}) => ({
    ...(traversalLimit !== undefined && { limit: traversalLimit }),
    ...(stopCondition !== undefined && { stopWhen: stopCondition }),
    ...rest,
  }));
  const { filter, ...merged } = renamed.reduce((all, layer) => ({ ...all, ...layer }));
  if (filter === undefined) return merged;
  return {
    ...merged,
    filterEvents: (state: AnyMachineSnapshot, event: EventObject) =>
      (merged.filterEvents === undefined || merged.filterEvents(state, event)) &&
      filter(xstate.transition(withoutLoops(state.machine), state, event)[0], event),
  };
}

/** Whether the options ask for only a part of the chart. */
export function isPartial({ fromState, toState, stopWhen, filterEvents }: GraphOptions): boolean {
  return [fromState, toState, stopWhen, filterEvents].some((option) => option !== undefined);
}

/** Returns the names of the states in which no path rests, and through which no step passes. */
export function unreachedStates(
  machine: AnyStateMachine,
  paths: readonly StatePath<any, any>[],
  options: GraphOptions,
): string[] {
  const snapshots = new Set<AnyMachineSnapshot>(
    paths.flatMap(({ steps }) => steps.map(({ state }) => state)),
  );
  const reached = new Set([...snapshots].flatMap(activeStateNodes));
  const unreached = () =>
    statesIn(machine.root).filter(
      (node) => (node.type === 'atomic' || node.type === 'final') && !reached.has(node),
    );
  if (unreached().length === 0) return [];
  const { events = [], input } = options;
  const passed = [...snapshots].flatMap((snapshot) =>
    (typeof events === 'function' ? events(snapshot) : events).flatMap((event) =>
      xstate.getMicrosteps(machine, snapshot, event).slice(0, -1),
    ),
  );
  for (const [snapshot] of [...xstate.getInitialMicrosteps(machine, input), ...passed])
    for (const node of activeStateNodes(snapshot)) reached.add(node);
  return unreached().map(({ path }) => path.join('.'));
}
