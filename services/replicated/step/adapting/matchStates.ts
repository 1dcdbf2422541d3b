/** Decides which state of a new chart continues which state of the old one. */

import type { AnyStateNode } from 'xstate';
import { statesIn } from '../../../../machines/xstate/stateNodes.js';
import type { PackedMachineState } from '../../model/packing/packedState.js';
import { contains } from '../evaluation/finishedWork.js';
import type { HostedChart } from '../evaluation/hostedLogic.js';

/** Maps the active states of the new chart to those of the old chart. */
export type StateMatches = ReadonlyMap<AnyStateNode, AnyStateNode>;

/**
 * A state continues the one with its id, or with its name in the same parent. A state that the old
 * chart lacks has been nested if only one old state has its name, and renamed if only one is left
 * in its place. Both lists are in document order.
 */
export function matchStates(
  oldNodes: readonly AnyStateNode[],
  nodes: readonly AnyStateNode[],
): StateMatches {
  if (oldNodes.length === 0) return new Map();
  const matches = new Map([[nodes[0]!, oldNodes[0]!]]);
  const sizeOf = (node: AnyStateNode): number =>
    [...oldNodes, ...nodes].filter((it) => contains(node, it)).length;
  const rules: readonly ((old: AnyStateNode, node: AnyStateNode) => boolean)[] = [
    (old, node) => old.id === node.id,
    (old, node) => old.key === node.key && old.parent === matches.get(node.parent!),
    (old, node) =>
      old.key === node.key &&
      !isEntered(node, matches) &&
      oldAnchorOf(old, matches) === matches.get(anchorOf(node, matches)!),
    (old, node) =>
      old.parent === matches.get(node.parent!) &&
      !isEntered(node, matches) &&
      sizeOf(old) === sizeOf(node),
  ];
  // A match can settle the states below it, so the earlier rules get another turn.
  while (rules.some((rule) => pairUnique(oldNodes, nodes, rule, matches)));
  return matches;
}

/** Pairs the remaining items for which `rule` leaves no choice. Returns whether there were any. */
export function pairUnique<T>(
  oldItems: readonly T[],
  items: readonly T[],
  rule: (old: T, next: T) => boolean,
  pairs: Map<T, T>,
): boolean {
  const [olds, news] = unpaired(oldItems, items, pairs);
  const { size } = pairs;
  for (const next of news) {
    const [old, rival] = olds.filter((it) => rule(it, next));
    if (old && !rival && !news.some((it) => it !== next && rule(old, it))) pairs.set(next, old);
  }
  return pairs.size > size;
}

export function unpaired<T>(olds: readonly T[], news: readonly T[], pairs: ReadonlyMap<T, T>) {
  const paired = new Set(pairs.values());
  return [olds.filter((it) => !paired.has(it)), news.filter((it) => !pairs.has(it))] as const;
}

/** Returns the innermost state that continues, of a new state and its ancestors. */
function anchorOf(node: AnyStateNode | undefined, matches: StateMatches): AnyStateNode | undefined {
  return node === undefined || matches.has(node) ? node : anchorOf(node.parent, matches);
}

function oldAnchorOf(old: AnyStateNode, matches: StateMatches): AnyStateNode {
  return [...matches.values()].includes(old) ? old : oldAnchorOf(old.parent!, matches);
}

/** Whether `migrate` has moved to a state that the old chart has too. Its work starts anew. */
export function isEntered(node: AnyStateNode, matches: StateMatches): boolean {
  const anchor = anchorOf(node, matches);
  if (anchor === undefined || anchor === node) return anchor === undefined;
  return stateAt(matches.get(anchor), node.path.slice(anchor.path.length)) !== undefined;
}

/** Whether a new state may be an old one, or one of its ancestors or descendants. */
export function areRelated(old: AnyStateNode, node: AnyStateNode, matches: StateMatches): boolean {
  if (isEntered(node, matches)) return false;
  const [a, b] = [oldAnchorOf(old, matches), matches.get(anchorOf(node, matches)!)!];
  return contains(a, b) || contains(b, a);
}

/** Whether a state value names a state, as opposed to leaving it to `initial` or to its parent. */
export function isNamedIn(value: unknown, { path }: AnyStateNode): boolean {
  const childOf = (parent: any, key: string): unknown => {
    if (typeof parent === 'string') return parent === key ? {} : undefined;
    return parent && Object.hasOwn(parent, key) ? parent[key] : undefined;
  };
  return path.reduce(childOf, value) !== undefined;
}

export function stateAt(from: AnyStateNode | undefined, path: readonly string[]) {
  return path.reduce<AnyStateNode | undefined>((node, key) => node?.states[key], from);
}

/** Gives the values of history states their ids in the new chart. Throws if one would be lost. */
export function adaptHistory<S extends PackedMachineState>(
  state: S,
  oldChart: HostedChart | undefined,
  { machine: { root } }: HostedChart,
): S {
  if (state.history === undefined) return state;
  const [olds, nodes] = [statesIn(oldChart?.machine.root ?? root), statesIn(root)];
  const find = (id: string): AnyStateNode | undefined =>
    nodes.find((it) => it.id === id) ??
    stateAt(root, olds.find((it) => it.id === id)?.path ?? ['']) ??
    nodes.find(({ path }) => [root.id, ...path].join('.') === id);
  const isHistory = (node?: AnyStateNode): boolean => node?.type === 'history';
  const kept = olds.filter(isHistory).map(({ id }) => find(id));
  const added = nodes.filter((it) => isHistory(it) && !kept.includes(it));
  const entries = Object.entries(state.history).flatMap(([id, ids]) => {
    const [own, values] = [find(id), ids.map(find)];
    const holds = ({ parent }: AnyStateNode) => values.every((it) => contains(parent!, it?.parent));
    // A history state that is gone may have another name.
    const [heir, rival] = isHistory(own) ? [own] : added.filter((it) => !values[0] || holds(it));
    if (heir === undefined) return [];
    if (!rival && holds(heir)) return [[heir.id, values.map((it) => it!.id)]];
    const problem = `the history state ${id} cannot return to ${ids.join(', ')} in the new chart`;
    throw new Error(`${problem}; keep these states, or change \`history\` in \`migrate\``);
  });
  return { ...state, history: Object.fromEntries(entries) };
}
