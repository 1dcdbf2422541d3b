/** How an upgrade matches states and work at earlier feature levels. */

import type { AnyStateNode } from 'xstate';
import { statesIn } from '../../../../machines/xstate/stateNodes.js';
import { defaultInvokeId, isInline } from '../../../../machines/xstate/xstateInternals.js';
import { reach } from '../../model/state/storedCharts.js';
import { areRelated, pairUnique, unpaired } from '../../step/adapting/matchStates.js';
import {
  assertTimersDistinct,
  type Delayed,
  type Invoked,
  type Matcher,
  matchByNames,
  pairChangedDelays,
  replacedChildError,
} from '../../step/adapting/matchWork.js';
import { alwaysExits } from '../../step/adapting/reactions.js';

/** At feature levels 6 to 8, changed delays keep their order, whatever their transitions are. */
export const level8Matcher: Matcher = {
  ...matchByNames,
  timers(olds, news, states) {
    const pairs = new Map<Delayed, Delayed>();
    const pairBy = (rule: Rule<Delayed>): boolean => pairUnique(olds, news, rule, pairs);
    const stays: Rule<Delayed> = (old, next) => states.get(next.node) === old.node;
    pairBy((old, next) => stays(old, next) && old.delay === next.delay);
    pairBy((old, next) => stays(old, next) && old.delayMs === (next.delayMs ?? -1));
    for (const reachMax of [reach.stays, reach.exits])
      pairChangedDelays({ olds, news, states, pairs }, (it) => it.reach <= reachMax);
    pairBy((old, next) => areRelated(old.node, next.node, states) && old.delay === next.delay);
    assertTimersDistinct({ olds, news, states, pairs });
    return pairs;
  },
};

/**
 * Below feature level 6, every server runs an upgrade, also in a replay, so its results must never
 * change. Where names do not decide, positions do.
 */
export const legacyMatcher: Matcher = {
  states(olds, nodes) {
    const matches = new Map<AnyStateNode, AnyStateNode>();
    const isSibling = (old: AnyStateNode, { parent }: AnyStateNode): boolean =>
      parent !== undefined && old.parent !== undefined && matches.get(parent) === old.parent;
    const isMoved = (node: AnyStateNode): boolean =>
      node.path.reduce((it, key) => it?.states[key], olds[0]) === undefined &&
      !nodes.some((other) => other !== node && other.key === node.key);
    return pairInOrder(olds, nodes, matches, [
      (old, node) => old.parent === undefined && node.parent === undefined,
      (old, node) => old.id === node.id || (old.key === node.key && isSibling(old, node)),
      (old, node) => old.key === node.key && isMoved(node),
      (old, node) => old.key === node.key && isSibling(old, node),
      (old, node) =>
        isSibling(old, node) &&
        (old.key === node.key || !Object.hasOwn(old.parent!.states, node.key)),
    ]);
  },

  invocations(olds, news, states) {
    const hasSrc: Rule<Invoked> = (old, next) => !isInline(next.src) && old.src === next.src;
    const areInline: Rule<Invoked> = (old, next) => isInline(old.src) && isInline(next.src);
    const stays: Rule<Invoked> = (old, next) => states.get(next.node) === old.node;
    const mayMove: Rule<Invoked> = (old, { node }) =>
      states.has(node) || !statesIn(old.node.machine.root).some(({ id }) => id === node.id);
    const hasId: Rule<Invoked> = ({ node, definition }, next) =>
      definition.id === next.definition.id &&
      definition.id !== defaultInvokeId(node.id, node.invoke.indexOf(definition));
    const countOf = ({ node }: Invoked) => node.invoke.filter(({ src }) => isInline(src)).length;
    const pairs = pairInOrder(olds, news, new Map<Invoked, Invoked>(), [
      (old, next) =>
        hasId(old, next) && (hasSrc(old, next) || areInline(old, next)) && mayMove(old, next),
      (old, next) => stays(old, next) && hasSrc(old, next),
      (old, next) => stays(old, next) && areInline(old, next) && countOf(old) === countOf(next),
      (old, next) => hasSrc(old, next) && mayMove(old, next),
    ]);
    const [removed, added] = unpaired(olds, news, pairs);
    for (const old of removed) {
      const next = added.find((it) => stays(old, it));
      if (next === undefined || old.child === undefined || old.child.hasEnded) continue;
      const advice = 'first deploy an edit that only gives an `id` to the inline logic; or ';
      throw replacedChildError(old.child, next, areInline(old, next) ? advice : '');
    }
    return pairs;
  },

  /** An `after` that has fired is set again if it is due later, or always exits its state. */
  timers(olds, news, states, isDueLater) {
    const pairs = new Map<Delayed, Delayed>();
    for (const [node, oldNode] of states) {
      const before = olds.filter((it) => it.node === oldNode);
      const after = news.filter((it) => it.node === node);
      const removed = before.filter((old) => !after.some(({ delay }) => delay === old.delay));
      const [pending, fired] = [
        removed.filter((it) => it.timer),
        removed.filter((it) => !it.timer),
      ];
      for (const next of after) {
        const transitions = node.after.filter(({ delay }) => delay === next.delay);
        let old = before.find(({ delay }) => delay === next.delay);
        if (!old?.timer && (isDueLater(next) || alwaysExits(node, transitions as never)))
          old = undefined;
        else if (transitions.every(({ target }) => target === undefined)) old ??= fired.shift();
        old ??= pending.shift();
        if (old !== undefined) pairs.set(next, old);
      }
    }
    return pairs;
  },
};

type Rule<T> = (old: T, next: T) => boolean;

function pairInOrder<T>(
  olds: readonly T[],
  news: readonly T[],
  pairs: Map<T, T>,
  rules: Rule<T>[],
) {
  const unmatched = new Set(olds);
  for (const rule of rules) {
    for (const next of news) {
      const old = pairs.has(next) ? undefined : [...unmatched].find((it) => rule(it, next));
      if (old !== undefined && unmatched.delete(old)) pairs.set(next, old);
    }
  }
  return pairs;
}
