/** Snapshots for a client that lacks the chart of a state, or has only the types of a machine. */
import { type AnyMachineSnapshot, type AnyStateMachine, createMachine } from 'xstate';
import { type PackedState, resolveSnapshot } from '../model/packing/packedState.js';

let placeholder: AnyStateMachine | undefined;
const noValue = {};
const withoutTransitions = { can: (): boolean => false };
const withoutChart = { can: needsChart, hasTag: needsChart };

/** Returns the machine that takes the place of a missing chart. It has no states. */
export function placeholderChart(): AnyStateMachine {
  return (placeholder ??= createMachine({}));
}

/**
 * Returns a snapshot with any state value. If the client has a chart that lacks the state, the
 * state has no tags or transitions. Without any chart, the methods that would need one throw.
 */
export function chartlessSnapshot(state: PackedState, hasChart: boolean): AnyMachineSnapshot {
  const bare = { ...state, value: noValue };
  if (state.history ?? state.order) Object.assign(bare, { history: undefined, order: undefined });
  const snapshot = resolveSnapshot(placeholderChart(), bare);
  Object.assign(snapshot, hasChart ? withoutTransitions : withoutChart);
  return Object.assign(snapshot, { value: state.value, tags: new Set() });
}

function needsChart(): never {
  throw new Error('can and hasTag need the statechart: use machines.actor(client, machine, key)');
}
