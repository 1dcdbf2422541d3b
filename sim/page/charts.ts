/** The state hierarchy of the server statechart, in which the page highlights the active state. */
import { server } from '../../machines/server.js';

export interface ChartNode {
  readonly name: string;
  readonly inner: readonly ChartNode[];
}

/** The part of XState's state node that is needed here. */
interface StateNode {
  readonly key: string;
  readonly states: Readonly<Record<string, StateNode>>;
}

/** Returns the top-level states, which are the roles, with their substates. */
export function chartNodes(): readonly ChartNode[] {
  return childrenOf(server.root);
}

function childrenOf({ states }: Pick<StateNode, 'states'>): ChartNode[] {
  return Object.values(states).map((node) => ({ name: node.key, inner: childrenOf(node) }));
}
