/** Walks the state nodes of a chart, and matches their event descriptors. */
import type { AnyStateNode } from 'xstate';

/** Returns a state and its descendants, in chart order. */
export function statesIn(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values<AnyStateNode>(node.states).flatMap(statesIn)];
}

/** Returns a state and its ancestors, innermost first. */
export function lineageOf(node: AnyStateNode): AnyStateNode[] {
  return node.parent === undefined ? [node] : [node, ...lineageOf(node.parent)];
}

/** Whether a descriptor, which is an event type or a wildcard such as `key.*`, covers a type. */
export function matchesEvent(descriptor: string, type: string): boolean {
  if (descriptor === type || descriptor === '*') return true;
  return descriptor.endsWith('.*') && `${type}.`.startsWith(descriptor.slice(0, -1));
}

/** The most levels of nested states. Work on a far deeper chart would overflow a stack. */
export const stateDepthMax = 100;

export const tooDeepText = `states are nested over ${stateDepthMax} deep, or contain themselves`;

/** Whether a state has descendants more than `depthMax` levels below it. */
export function isTooDeep({ states }: AnyStateNode, depthMax = stateDepthMax): boolean {
  return Object.values<AnyStateNode>(states).some(
    (it) => depthMax === 0 || isTooDeep(it, depthMax - 1),
  );
}
