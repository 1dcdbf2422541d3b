/**
 * The record of the work that has finished in the active states of a machine.
 *
 * A finished invocation stays among its parent's children, with its status. This record holds the
 * rest: an `after` that has fired without ending its state, and finished work that a deploy has
 * removed, which a rollback may bring back. An entry lasts until its state is exited. The record is
 * a part of the stored state, and most states have none.
 */
import type { AnyMachineSnapshot, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { activeNodes, activeStateNodes } from '../../../../machines/xstate/xstateInternals.js';
import type { FinishedWork } from '../../model/packing/packedState.js';

export function timerNameOf(delay: number | string): string {
  return `after ${delay}`;
}

/** Adds the `after` that raises this event to a record. Returns undefined if that adds nothing. */
export function withFiredTimer(
  snapshot: AnyMachineSnapshot,
  type: string,
  record: FinishedWork = [],
): FinishedWork | undefined {
  for (const { id, after } of activeNodes(snapshot)) {
    const fired = after.find(({ eventType }) => eventType === type);
    if (fired === undefined) continue;
    const name = timerNameOf(fired.delay);
    if (!record.some((it) => it[0] === id && it[1] === name)) return [...record, [id, name]];
  }
  return undefined;
}

/** Whether a state is active, and none of the transitions has exited it on the way. */
export function hasStayedIn(
  snapshot: AnyMachineSnapshot,
  stateId: string,
  taken: readonly AnyTransitionDefinition[],
): boolean {
  const node = activeStateNodes(snapshot).find(({ id }) => id === stateId);
  return snapshot.status === 'active' && node !== undefined && !taken.some((it) => exits(it, node));
}

/** A transition exits the active states inside its domain, as SCXML defines it. */
function exits({ source, target = [], reenter }: AnyTransitionDefinition, node: AnyStateNode) {
  if (target.length === 0) return false;
  let domain: AnyStateNode | undefined = source;
  if (reenter || !target.every((it) => contains(source, it))) {
    do domain = domain.parent;
    while (domain !== undefined && !target.every((it) => contains(domain!, it.parent)));
  }
  if (domain === undefined) return reenter || node.parent !== undefined;
  return contains(domain, node.parent);
}

/** Whether `node` is `outer` or one of its descendants. */
export function contains(outer: AnyStateNode, node: AnyStateNode | undefined): boolean {
  return node !== undefined && (node === outer || contains(outer, node.parent));
}
