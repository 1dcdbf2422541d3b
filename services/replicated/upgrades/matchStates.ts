/** Decides which state of a new chart continues which active state of the old one. */
import type { AnyStateNode } from 'xstate';
import { isInline } from '../../../machines/xstateInternals.js';

/**
 * Maps the active states of the new chart to those of the old chart. States are matched by id, or
 * else by name. A state that the old chart lacks entirely is assumed to be renamed, and matches the
 * old state in the same position. Any other state counts as newly entered. Both lists must be in
 * the order in which the chart defines the states.
 */
export function matchStates(
  oldNodes: readonly AnyStateNode[],
  newNodes: readonly AnyStateNode[],
  isLogged: boolean,
): ReadonlyMap<AnyStateNode, AnyStateNode> {
  const matches = new Map<AnyStateNode, AnyStateNode>();
  const isSibling = (old: AnyStateNode, node: AnyStateNode) =>
    node.parent !== undefined &&
    old.parent !== undefined &&
    matches.get(node.parent) === old.parent;
  const isNew = (node: AnyStateNode) => !hasPath(oldNodes[0]!, node.path);
  /** Returns the counterpart of the nearest ancestor that has one. */
  const anchorOf = ({ parent }: AnyStateNode): AnyStateNode | undefined =>
    parent && (matches.get(parent) ?? anchorOf(parent));
  const oldAnchorOf = ({ parent }: AnyStateNode): AnyStateNode | undefined =>
    parent && ([...matches.values()].includes(parent) ? parent : oldAnchorOf(parent));
  const isNestedInPlace = (old: AnyStateNode, node: AnyStateNode): boolean => {
    const anchor = anchorOf(node);
    if (!isNew(node) || oldAnchorOf(old) !== anchor) return false;
    const oldRivals = oldNodes.filter((it) => it.key === old.key && oldAnchorOf(it) === anchor);
    const newRivals = newNodes.filter((it) => it.key === old.key && anchorOf(it) === anchor);
    return oldRivals.length === 1 && newRivals.length === 1;
  };
  const hasOwnWork = (old: AnyStateNode, node: AnyStateNode): boolean => {
    const work = workOf(node);
    const isAlike = (it: AnyStateNode) => it.key === node.key && workOf(it) === work;
    const isOnly = isAlike(old) && oldNodes.filter(isAlike).length === 1;
    return work !== '' && isOnly && newNodes.filter(isAlike).length === 1;
  };
  const rules: readonly ((old: AnyStateNode, node: AnyStateNode) => boolean)[] = [
    (old, node) => old.parent === undefined && node.parent === undefined,
    (old, node) => old.id === node.id || (old.key === node.key && isSibling(old, node)),
    // Match the remaining states by name, in case they were moved or their parent was renamed.
    (old, node) =>
      old.key === node.key &&
      isNew(node) &&
      !isAmbiguous(node, newNodes) &&
      !(isLogged && isAmbiguous(old, oldNodes)),
    // A namesake in another region is no rival for a state that has only gained or lost parents.
    (old, node) =>
      old.key === node.key && (isSibling(old, node) || (isLogged && isNestedInPlace(old, node))),
    // Of several namesakes, take the only one with the same timers and invocations.
    (old, node) => isLogged && old.key === node.key && isNew(node) && hasOwnWork(old, node),
    (old, node) =>
      isSibling(old, node) &&
      (old.key === node.key || !Object.hasOwn(old.parent!.states, node.key)),
  ];
  return matchByRules(oldNodes, newNodes, rules, matches);
}

/** Describes the delays and the invoked logic of a state. The text is empty if it has none. */
function workOf({ after, invoke }: AnyStateNode): string {
  const sources = invoke.map(({ src }) => (isInline(src) ? 'inline' : (src as string)));
  return [...new Set(after.map(({ delay }) => String(delay))), ...sources].toSorted().join();
}

/**
 * Returns the states that only their position has matched, and their parts: renamed regions, and
 * edited states whose counterpart contains a namesake.
 */
export function guessedStates(
  oldNodes: readonly AnyStateNode[],
  nodes: readonly AnyStateNode[],
  matches: ReadonlyMap<AnyStateNode, AnyStateNode>,
): ReadonlySet<AnyStateNode> {
  const guessed = new Set<AnyStateNode>();
  const hasSeveralOwn = (a: AnyStateNode, b: AnyStateNode): boolean =>
    a.type === 'parallel' &&
    Object.keys(a.states).filter((key) => !Object.hasOwn(b.states, key)).length > 1;
  for (const node of nodes) {
    const [old, { parent }] = [matches.get(node), node];
    if (parent === undefined || old?.id === node.id) continue;
    if (old?.key === node.key && !isAmbiguous(node, nodes) && !isAmbiguous(old, oldNodes)) continue;
    const oldParent = old?.key === node.key ? undefined : matches.get(parent);
    const hasRivals =
      oldParent && (hasSeveralOwn(parent, oldParent) || hasSeveralOwn(oldParent, parent));
    const mayBeInner =
      old !== undefined &&
      old.key !== node.key &&
      workOf(old) !== workOf(node) &&
      isAmbiguous(old, within(old, oldNodes));
    if (guessed.has(parent) || hasRivals || mayBeInner) guessed.add(node);
  }
  return guessed;
}

function within({ path }: AnyStateNode, nodes: readonly AnyStateNode[]): AnyStateNode[] {
  return nodes.filter((node) => path.every((key, depth) => node.path[depth] === key));
}

function hasPath(root: AnyStateNode, path: readonly string[]): boolean {
  let node: AnyStateNode | undefined = root;
  for (const key of path) node = node?.states[key];
  return node !== undefined;
}

function isAmbiguous(node: AnyStateNode, nodes: readonly AnyStateNode[]): boolean {
  return nodes.some((other) => other !== node && other.key === node.key);
}

/** Maps new items to old items, one rule after another. Each item is matched at most once. */
export function matchByRules<T>(
  oldItems: readonly T[],
  newItems: readonly T[],
  rules: readonly ((old: T, next: T) => boolean)[],
  matches = new Map<T, T>(),
): ReadonlyMap<T, T> {
  const unmatched = new Set(oldItems);
  for (const isMatch of rules) {
    for (const next of newItems) {
      if (matches.has(next)) continue;
      const old = [...unmatched].find((candidate) => isMatch(candidate, next));
      if (old === undefined) continue;
      matches.set(next, old);
      unmatched.delete(old);
    }
  }
  return matches;
}
