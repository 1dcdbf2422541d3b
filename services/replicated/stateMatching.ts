/** Matches each active state after a migration with its counterpart in the old chart. */
import type { AnyStateNode } from 'xstate';

/**
 * Maps the active states of the new chart to those of the old chart. States are matched by id, or
 * else by name. A state that the old chart lacks entirely is assumed to be renamed, and matches the
 * old state in the same position. Any other state counts as newly entered. Both lists must be in
 * the order in which the chart defines the states.
 */
export function matchStates(
  oldNodes: readonly AnyStateNode[],
  newNodes: readonly AnyStateNode[],
): ReadonlyMap<AnyStateNode, AnyStateNode> {
  const matches = new Map<AnyStateNode, AnyStateNode>();
  const unmatched = new Set(oldNodes);
  const matchBy = (isMatch: (old: AnyStateNode, node: AnyStateNode) => boolean) => {
    for (const node of newNodes) {
      const old = matches.has(node)
        ? undefined
        : [...unmatched].find((candidate) => isMatch(candidate, node));
      if (old === undefined) continue;
      matches.set(node, old);
      unmatched.delete(old);
    }
  };
  const isSibling = (old: AnyStateNode, node: AnyStateNode) =>
    node.parent !== undefined &&
    old.parent !== undefined &&
    matches.get(node.parent) === old.parent;
  const isNew = (node: AnyStateNode) => !hasPath(oldNodes[0]!, node.path);
  matchBy((old, node) => old.parent === undefined && node.parent === undefined);
  matchBy((old, node) => old.id === node.id || (old.key === node.key && isSibling(old, node)));
  // Match the remaining states by name, in case they were moved or their parent was renamed.
  matchBy((old, node) => old.key === node.key && isNew(node) && !isAmbiguous(node, newNodes));
  matchBy((old, node) => old.key === node.key && isSibling(old, node));
  matchBy(
    (old, node) =>
      isSibling(old, node) &&
      (old.key === node.key || !Object.hasOwn(old.parent!.states, node.key)),
  );
  return matches;
}

function hasPath(root: AnyStateNode, path: readonly string[]): boolean {
  let node: AnyStateNode | undefined = root;
  for (const key of path) node = node?.states[key];
  return node !== undefined;
}

function isAmbiguous(node: AnyStateNode, nodes: readonly AnyStateNode[]): boolean {
  return nodes.some((other) => other !== node && other.key === node.key);
}
