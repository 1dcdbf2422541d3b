/**
 * Infers the transitions of a step from its event and the states before and after it, which is all
 * that a history holds. An arrow counts as taken only if the step has no explanation without it.
 *
 * It is constraint propagation. The candidates are the transitions that the event can select, and
 * those that can follow within a step. Each state that the step entered or exited needs one of
 * them. If only one fits, it was taken, and its source and targets need an explanation in turn.
 *
 * Limit: where guards or computed events allow several routes, the arrows in doubt are left out.
 */
import { matchesEvent } from '../../machines/xstate/stateNodes.js';
import type { HistoryEntry } from '../../services/platform/operations/admin/actorAdmin.js';
import { type ChartOutline } from '../../services/platform/operations/admin/chartOutline.js';
import { isWithin, type TakenArrow } from '../components/chartLayout.js';
import { labelOf } from './columnLayout.js';
import { pathsOf } from './statePaths.js';

type Rule = NonNullable<ChartOutline['rules']>[number];

/** Returns the arrows of each entry. Steps up to the last upgrade belong to another chart. */
export function arrowsOfHistory(
  chart: ChartOutline,
  entries: readonly HistoryEntry[],
): readonly (readonly TakenArrow[])[] {
  const start = entries.findLastIndex(
    ({ cause, error }, n) =>
      n === 0 || (error === undefined && ['start', 'upgrade'].includes(cause)),
  );
  return entries.map(({ cause, event, value, error, isIgnored }, n) => {
    if (n <= start || event === undefined || error !== undefined || isIgnored) return [];
    const [before, after] = [pathsOf(entries[n - 1]!.value), pathsOf(value)];
    // Any other event may have been for a child actor.
    const hasReachedRoot = cause === 'event' || String(before) !== String(after);
    return hasReachedRoot ? takenArrows(chart, before, after, event.type) : [];
  });
}

/** `before` and `after` are the innermost active states. Without a type, any event is possible. */
export function takenArrows(
  chart: ChartOutline,
  before: readonly string[],
  after: readonly string[],
  eventType?: string,
): readonly TakenArrow[] {
  const [was, is] = [new Set(before.flatMap(lineageOf)), new Set(after.flatMap(lineageOf))];
  const { selectable, unguarded } = selectionOf(chart, was, eventType);
  const candidates = candidatesOf(chart, selectable, was, is);
  const taken = new Map<string, TakenArrow>();
  const visited = new Set([...was, ...is]);
  /** Notes what the alternatives have in common. Returns false if there is no alternative. */
  const takeOneOf = (rules: readonly Rule[]): boolean => {
    const arrows = rules.map((rule) => rule.arrows.map((index) => chart.transitions[index]!));
    for (const { from, to } of arrows[0] ?? []) {
      const equals = arrows.map((list) => list.find((it) => it.from === from && it.to === to));
      if (equals.includes(undefined)) continue;
      const labels = [...new Set(equals.map((it) => labelOf(it!)))];
      const arrow = { from, to, ...(labels.length === 1 && { label: labels[0]! }) };
      taken.set(JSON.stringify(arrow), arrow);
      for (const path of [from, to].flatMap(lineageOf)) visited.add(path);
    }
    return rules.length > 0;
  };
  // A transition without a guard is taken, unless a rival is, or one that preempts the rival.
  for (const rule of unguarded) {
    const rivals = new Set([rule]);
    for (const { domain } of rivals)
      for (const other of selectable) if (areNested(other.domain, domain)) rivals.add(other);
    if (!takeOneOf(candidates.filter((it) => rivals.has(it)))) return [];
  }
  for (const path of visited) {
    if (!was.has(path) && !takeOneOf(candidates.filter((it) => mayEnter(chart, it, path))))
      return [];
    if (!is.has(path) && !takeOneOf(candidates.filter((it) => mayExit(chart, it, path)))) return [];
  }
  return [...taken.values()];
}

/** Returns the transitions that an event can select, and those of them that need no guard. */
function selectionOf({ rules = [] }: ChartOutline, active: ReadonlySet<string>, type?: string) {
  const enabled = rules.filter((it) => active.has(it.from));
  if (type === undefined) return { selectable: enabled, unguarded: [] };
  const matching = enabled.filter((it) => matchesEvent(it.type, type));
  const unguarded = matching.filter((it) => !it.isGuarded && it.type === type);
  const shadows = (a: Rule, b: Rule) =>
    a.from === b.from
      ? b.type !== type || matching.indexOf(a) < matching.indexOf(b)
      : contains(b.from, a.from);
  const isSelectable = (rule: Rule) => !unguarded.some((it) => shadows(it, rule));
  return { selectable: matching.filter(isSelectable), unguarded: unguarded.filter(isSelectable) };
}

/** Returns the transitions whose source the step can reach, and whose targets are no dead ends. */
function candidatesOf(
  chart: ChartOutline,
  selectable: readonly Rule[],
  was: ReadonlySet<string>,
  is: ReadonlySet<string>,
): readonly Rule[] {
  let rules = (chart.rules ?? []).filter((it) => it.canFollow || selectable.includes(it));
  for (;;) {
    const reached = new Set(rules.filter(({ from }) => was.has(from)));
    for (const rule of reached)
      for (const next of rules)
        if (!reached.has(next) && mayEnter(chart, rule, next.from)) reached.add(next);
    const followUps = [...reached].filter(({ canFollow }) => canFollow);
    const isPassable = (path: string) =>
      is.has(path) || followUps.some((it) => mayExit(chart, it, path));
    const remaining = [...reached].filter((it) =>
      targetsOf(chart, it).flatMap(lineageOf).every(isPassable),
    );
    if (remaining.length === rules.length) return rules;
    rules = remaining;
  }
}

/** Whether a transition can make an inactive state active. */
function mayEnter(chart: ChartOutline, rule: Rule, path: string): boolean {
  const targets = targetsOf(chart, rule);
  if (targets.length === 0 || !contains(rule.domain, path) || contains(path, rule.from))
    return false;
  if (rule.restoresHistory && targets.some((target) => contains(target, path))) return true;
  return lineageOf(path).every((state) => {
    const parent = parentOf(state);
    if (targets.some((target) => contains(state, target))) return true;
    const initial = initialOf(chart, parent);
    const isBypassed = targets.some((target) => target !== parent && contains(parent, target));
    return initial === undefined || (initial === state && !isBypassed);
  });
}

/** Whether a transition can make an active state inactive. */
function mayExit(chart: ChartOutline, rule: Rule, path: string): boolean {
  const targets = targetsOf(chart, rule);
  if (targets.length === 0 || !contains(rule.domain, path)) return false;
  if (targets.some((target) => contains(path, target))) return false;
  // The source and the state must be active together: nested, or in different regions.
  const ancestor = lineageOf(path).findLast((it) => contains(it, rule.from))!;
  return areNested(path, rule.from) || initialOf(chart, ancestor) === undefined;
}

function targetsOf({ transitions }: ChartOutline, { arrows }: Rule): readonly string[] {
  return arrows.map((index) => transitions[index]!.to);
}

function initialOf({ initial }: ChartOutline, parent: string): string | undefined {
  return initial?.find((path) => parentOf(path) === parent);
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('.')));
}

/** Returns the paths from the root, which is empty, down to a state. */
function lineageOf(path: string): readonly string[] {
  return path === '' ? [''] : [...lineageOf(parentOf(path)), path];
}

function contains(outer: string, inner: string): boolean {
  return outer === '' || isWithin(inner, outer);
}

function areNested(a: string, b: string): boolean {
  return contains(a, b) || contains(b, a);
}
