/**
 * Decides which timer or child of a new chart continues which of the old one. Names identify work:
 * its state, and its `id`, `src` or delay. Siblings of one name keep their places. The text of a
 * function varies with the compiler, so a difference in it can only raise a doubt. A fired timer
 * covers one of another name only if their transitions have the same text.
 *
 * Limits:
 * - Unnamed siblings are ambiguous if their number changes, or if the text of one appears in the
 *   place of another, which a minifier can cause. A swap goes unnoticed if their texts are equal,
 *   or all change. So does a spawn that loses its id and replaces an unnamed one of equal input.
 * - Inline logic needs an `id` to follow a move to another state, a rename of several regions, or a
 *   rename that also changes its state's parents or children. Pending timers follow if their delays
 *   stay, and else start anew. Equal delays and complete states are ambiguous there.
 * - A spawned child needs an `id` to outlive a new name of the event or state that started it. It
 *   is ambiguous if two places have shared its logic, and only one of them changes.
 * - A finished invocation that keeps its `id` stays finished under another `src`, unless `migrate`
 *   removes the child. Removed work that a later deploy adds under another name is new work.
 */
import type { AnyStateNode } from 'xstate';
import { type Invocation, isInline } from '../../../../machines/xstate/xstateInternals.js';
import type { PackedActor } from '../../model/packing/packedState.js';
import type { Timer } from '../../model/state/instance.js';
import {
  areRelated,
  isEntered,
  matchStates,
  pairUnique,
  type StateMatches,
  unpaired,
} from './matchStates.js';

interface Sibling {
  /** The id, if the chart gives one. */
  readonly id?: string | undefined;
  /** A hash of its text, if that is known. */
  readonly code?: string | undefined;
  /** Hashes of its logic alone, and of its input and transitions. A minifier may spare either. */
  readonly logic?: string | undefined;
  readonly use?: string | undefined;
}

/** An `after` or an `invoke` of an active state. Only old work has a timer or a child. */
export interface Work extends Sibling {
  readonly node: AnyStateNode;
  /** Its name in the record of finished work. */
  readonly name: string;
  /** The reach of the transitions for its success; see `reactions.ts`. */
  readonly reach: number;
}

export interface Delayed extends Work {
  readonly delay: number | string;
  readonly delayMs: number | undefined;
  readonly timer?: Timer | undefined;
  /** Whether the delay comes from `at`. It then has no `delayMs`. */
  readonly isDeadline?: boolean;
}

export interface Invoked extends Work {
  readonly definition: Invocation;
  /** `migrate` may have given the child another `src` than its definition has. */
  readonly src: string;
  readonly child?: PackedActor | undefined;
}

/** The functions map new items to old ones, and throw if they are in doubt. */
export interface Matcher {
  readonly states: typeof matchStates;
  readonly invocations: typeof pairInvocations;
  readonly timers: (
    ...args: [...Parameters<typeof pairTimers>, isDueLater: (next: Delayed) => boolean]
  ) => Map<Delayed, Delayed>;
}

export const matchByNames: Matcher = {
  states: matchStates,
  invocations: pairInvocations,
  timers: pairTimers,
};

const keepRemedy = 'keep its delay or its transitions (name the action first if its text varies)';
const splitRemedy = 'remove the old work in a deploy of its own';
export const childRemedy = 'change or remove the child in `migrate`';

/** Returns the sibling in the place of `old`, unless the number or texts suggest another order. */
export function inPlaceOf<T extends Sibling>(old: T, olds: readonly T[], news: readonly T[]) {
  const unnamed = (items: readonly T[]): T[] => items.filter(({ id }) => id === undefined);
  // Named siblings may come and go, if the texts can show that no unnamed one has got such a name.
  const isRenaming = olds.length === news.length && unnamed(olds).length !== unnamed(news).length;
  const skipsNamed = old.id === undefined && !isRenaming && (old.code || news.length === 1);
  const [before, after] = skipsNamed ? [unnamed(olds), unnamed(news)] : [olds, news];
  const next = after[before.indexOf(old)];
  if (before.length !== after.length || (old.id && (next!.id ?? old.id) !== old.id))
    return undefined;
  const parts = ['code', 'logic', 'use'] as const;
  // A named sibling that seems removed may only have lost its id, as in a rollback.
  const mayBeNext = (it: T): boolean =>
    parts.some((part) => it[part] && it[part] === next![part] && it[part] !== old[part]);
  if (olds.some((it) => !before.includes(it) && mayBeNext(it))) return undefined;
  const hasMoved = (sibling: T, place: number): boolean =>
    parts.some((part) => {
      const hasText = (it?: T): boolean => it?.[part] === sibling[part];
      const hasGained = (it: T): boolean => hasText(it) && !hasText(before[after.indexOf(it)]);
      return sibling[part] !== undefined && !hasText(after[place]) && news.some(hasGained);
    });
  // A chart from below feature level 8 has no `use`, so two changed texts may hide a swap.
  const unproven = before.filter((it, n) => it.code && !it.use && it.code !== after[n]!.code);
  return before.some(hasMoved) || unproven.length > 1 ? undefined : next;
}

function pairInvocations(olds: readonly Invoked[], news: readonly Invoked[], states: StateMatches) {
  const pairs = new Map<Invoked, Invoked>();
  const candidates = news.filter(({ node }) => !isEntered(node, states));
  const pairBy = (rule: (old: Invoked, next: Invoked) => boolean): boolean =>
    pairUnique(olds, candidates, rule, pairs);
  const isAlike = (a: Invoked, b: Invoked): boolean => labelOf(a.src) === labelOf(b.src);
  const isRunning = ({ child }: Invoked): boolean => child !== undefined && !child.hasEnded;
  // A generated id counts if either chart has it written out, so that a rollback pairs alike.
  const hasId = (old: Invoked, next: Invoked): boolean =>
    (old.definition.id === next.id || old.id === next.definition.id) &&
    (isAlike(old, next) || !isRunning(old));
  pairBy((old, next) => hasId(old, next) && states.get(next.node) === old.node);
  pairBy(hasId);
  pairBy((old, next) => old.src !== old.definition.src && old.src === next.src);
  const [oldRest, rest] = unpaired(olds, candidates, pairs);
  for (const old of oldRest) {
    const before = oldRest.filter((it) => it.node === old.node && isAlike(old, it));
    const after = rest.filter((it) => states.get(it.node) === old.node && isAlike(old, it));
    const next = inPlaceOf(old, before, after);
    if (next !== undefined && !pairs.has(next)) pairs.set(next, old);
  }
  // A named `src` continues under another id, and in another active state.
  const hasSrc = (old: Invoked, next: Invoked) => !isInline(old.src) && old.src === next.src;
  pairBy((old, next) => hasSrc(old, next) && states.get(next.node) === old.node);
  pairBy(hasSrc);
  // If added work is in truth the removed work, it would be done twice.
  const [removed, added] = unpaired(olds, candidates, pairs);
  for (const old of removed) {
    const rivals = added.filter((it) => hasSrc(old, it) || areRelated(old.node, it.node, states));
    if (rivals.length === 0) continue;
    const subject = `${labelOf(old.src)} in ${old.node.id}`;
    const ids = removed
      .filter(({ node }) => node === old.node)
      .map((it) => `'${it.definition.id}'`);
    const remedy = `give what stays its old \`id\` ${ids.join(', ')}, or ${splitRemedy}`;
    if (rivals.some((it) => isAlike(old, it)))
      throw new Error(`${subject} is ambiguous in the new chart; ${remedy}`);
    if (isRunning(old)) throw replacedChildError(old.child!, rivals[0]!);
    throw new Error(`${subject} has finished, and may be ${labelOf(rivals[0]!.src)}; ${remedy}`);
  }
  for (const next of news) {
    if (next.id !== undefined || !news.some(({ id }) => id === next.definition.id)) continue;
    throw new Error(`two invocations have the id ${next.definition.id}; give each its own \`id\``);
  }
  return pairs;
}

const labelOf = (src: string): string => (isInline(src) ? 'inline logic' : src);

export function replacedChildError({ id, src }: PackedActor, next: Invoked, advice = ''): Error {
  const problem = `${next.node.id} invokes ${labelOf(next.src)} while ${id} runs ${labelOf(src)}`;
  return new Error(`${problem}; ${advice}wait for its end, or ${childRemedy}`);
}

function pairTimers(olds: readonly Delayed[], news: readonly Delayed[], states: StateMatches) {
  const pairs = new Map<Delayed, Delayed>();
  const pairBy = (rule: (old: Delayed, next: Delayed) => boolean): boolean =>
    pairUnique(olds, news, rule, pairs);
  const stays = (old: Delayed, next: Delayed): boolean => states.get(next.node) === old.node;
  const isSame = (a: Delayed, b: Delayed): boolean => a.code === b.code;
  const mayCover = (old: Delayed, next: Delayed): boolean =>
    old.timer !== undefined || isSame(old, next);
  pairBy((old, next) => stays(old, next) && old.delay === next.delay);
  pairBy(
    (old, next) => stays(old, next) && old.delayMs === (next.delayMs ?? -1) && mayCover(old, next),
  );
  for (const next of unpaired(olds, news, pairs)[1])
    pairChangedDelays({ olds, news, states, pairs }, (it) => isSame(it, next));
  // A pending timer may change its delay and its transitions at once, unless a fired one is left.
  const fired = unpaired(olds, news, pairs)[0].filter(({ timer }) => timer === undefined);
  pairBy((old, next) => stays(old, next) && !fired.some(({ node }) => node === old.node));
  // If neither state has a counterpart, the timer has kept its name in a renamed state.
  const isRenamed = (old: Delayed, next: Delayed): boolean =>
    !states.has(next.node) && ![...states.values()].includes(old.node);
  pairBy(
    (old, next) =>
      old.delay === next.delay &&
      areRelated(old.node, next.node, states) &&
      (mayCover(old, next) || isRenamed(old, next)),
  );
  assertTimersDistinct({ olds, news, states, pairs });
  return pairs;
}

interface TimerPairing {
  readonly olds: readonly Delayed[];
  readonly news: readonly Delayed[];
  readonly states: StateMatches;
  readonly pairs: Map<Delayed, Delayed>;
}

/** Pairs the interchangeable timers that are left in each state, if their number has stayed. */
export function pairChangedDelays(
  { olds, news, states, pairs }: TimerPairing,
  isInterchangeable: (timer: Delayed) => boolean,
): void {
  const restOf = (items: Delayed[], node: AnyStateNode): Delayed[] =>
    items
      .filter((it) => it.node === node && isInterchangeable(it))
      .sort((a, b) => (a.delayMs ?? 0) - (b.delayMs ?? 0));
  const [removed, added] = unpaired(olds, news, pairs);
  for (const [node, oldNode] of states) {
    const [before, after] = [restOf(removed, oldNode), restOf(added, node)];
    if (before.length === after.length) for (const it of after) pairs.set(it, before.shift()!);
  }
}

/**
 * Throws if a fired and a pending timer have the same transitions, and the pairs reverse their
 * order. From 1 and 3 days to 3 and 7, either 1 has become 7, or both have moved.
 */
export function assertTimersUnshifted(pairs: ReadonlyMap<Delayed, Delayed>): void {
  const orderOf = (a: Delayed, b: Delayed): number => Math.sign(a.delayMs! - b.delayMs!);
  for (const [next, old] of pairs) {
    for (const [otherNext, other] of pairs) {
      if (old.timer !== undefined || other.timer === undefined || old.node !== other.node) continue;
      const areAlike = old.code === other.code || next.code === otherNext.code;
      const keepNames = old.delay === next.delay && other.delay === otherNext.delay;
      if (!areAlike || keepNames || orderOf(old, other) * orderOf(next, otherNext) !== -1) continue;
      const problem = `${old.name} and ${other.name} in ${old.node.id} cannot be told apart`;
      const remedy = 'change one delay in each deploy and keep their order, or first name them';
      throw new Error(`${problem}, and their delays shift; ${remedy} in \`setup({ delays })\``);
    }
  }
}

/** Throws if a new timer may be an old one with which it is not paired. */
export function assertTimersDistinct({ olds, news, states, pairs }: TimerPairing): void {
  for (const old of olds) {
    const heir = news.find((it) => pairs.get(it) === old);
    // The number 0 marks the timer on whose event the instance has failed.
    const hasFired = !old.timer?.number;
    const mayBeOld = (next: Delayed): boolean => {
      const other = pairs.get(next);
      if (heir === undefined && other === undefined) return hasFired || old.delay === next.delay;
      const hasItsText = next.code === old.code && ![heir?.code, other?.code].includes(old.code);
      return hasFired && hasItsText && (other === undefined || other.timer !== undefined);
    };
    if (!news.some((it) => areRelated(old.node, it.node, states) && mayBeOld(it))) continue;
    const remedy =
      hasFired && !heir && !news.some((it) => pairs.has(it) && it.code === old.code)
        ? `it has fired, so ${keepRemedy}, or ${splitRemedy}`
        : 'add, remove or change one delay or state in each deploy';
    throw new Error(`${old.name} in ${old.node.id} is ambiguous in the new chart; ${remedy}`);
  }
}
