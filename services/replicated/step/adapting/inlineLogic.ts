/**
 * Describes the places of inline logic, whose `src` is only its position in one chart. The hashes
 * of its text are stored, so they must not change.
 */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import { linkDefinitionOf } from '../../../../machines/xstate/replicatedParts.js';
import { defaultInvokeId } from '../../../../machines/xstate/xstateInternals.js';
import {
  childLogicsOf,
  inlinePlacesOf,
  inlineUsesOf,
  isMachine,
} from '../../model/packing/childLogic.js';
import { digestOf, formatDigest } from '../../model/state/instance.js';
import type { ChartSkeleton, InlineSite } from '../../model/state/storedCharts.js';
import { activityDefinitionOf } from '../activity.js';
import { writtenInputOf } from '../messages/questions.js';
import { inPlaceOf } from './matchWork.js';

type Sites = ReadonlyMap<string, InlineSite>;

/** A machine from a skeleton has its stored sites. */
export const sitesByMachine = new WeakMap<AnyStateMachine, Sites>();

export function inlineSitesOf(machine: AnyStateMachine): Sites {
  if (!sitesByMachine.has(machine)) {
    const sites = [...inlinePlacesOf(machine)].map(
      ([src, place]) =>
        [src, { ...place, code: hashOfLogic(childLogicsOf(machine).get(src)!) }] as const,
    );
    // Closures of one function have the same text, so their inputs and transitions count too.
    const texts = sites.map(([, it]) => JSON.stringify([it.state, it.trigger, it.code]));
    for (const [n, [src, site]] of sites.entries()) {
      if (texts.indexOf(texts[n]!) === texts.lastIndexOf(texts[n]!)) continue;
      const code = hashOfText(site.code + textOf(inlineUsesOf(machine).get(src)));
      sites[n] = [src, { ...site, code }];
    }
    sitesByMachine.set(machine, new Map(sites));
  }
  return sitesByMachine.get(machine)!;
}

export function hashOfLogic(logic: AnyActorLogic): string {
  const link = linkDefinitionOf(logic);
  if (link !== undefined) return hashOfConfig(link);
  const text = isMachine(logic)
    ? JSON.stringify([logic.id, Object.keys(logic.states).sort()])
    : String((activityDefinitionOf(logic)?.work ?? logic?.config) as unknown);
  return hashOfText(text);
}

/** Hashes an invocation's input and transitions. One from a skeleton has that hash in `use`. */
export function hashOfUse(definition: AnyStateNode['invoke'][number] & { use?: string }): string {
  const { input, onDone, onError, use } = definition;
  return use ?? hashOfConfig([writtenInputOf(input), onDone, onError]);
}

/** Returns a state's invocations of one named `src` that have no id, if there are several. */
export function twinsIn(node: AnyStateNode, src: unknown): AnyStateNode['invoke'] {
  const twins = node.invoke.filter(
    (it, n) => it.src === src && it.id === defaultInvokeId(node.id, n),
  );
  return twins.length > 1 ? twins : [];
}

/** Describes a part of a chart's configuration, whatever the order of its keys. */
function textOf(value: unknown, depth = 0): string {
  if (Object(value) !== value) return String(value);
  if (depth > 5) return '';
  // A built-in action is a function of XState, with the user's code in its fields.
  if (typeof value === 'function' && !('resolve' in value)) return String(value);
  return Object.entries(value as object)
    .filter(([name]) => !['resolve', 'retryResolve', 'execute'].includes(name))
    .map(([name, field]) => `${name}(${textOf(field, depth + 1)})`)
    .sort()
    .join('');
}

export const hashOfConfig = (value: unknown): string => hashOfText(textOf(value));

function hashOfText(text: string): string {
  return formatDigest(digestOf(text.replaceAll(/[\s"';,]/gu, ''), ''));
}

/**
 * Returns what a skeleton's configuration does not tell. The text of a function varies with its
 * compiler, so it counts only where nothing else tells two sites apart.
 */
export function storedSitesOf(machine: AnyStateMachine): Pick<ChartSkeleton, 'inline'> {
  const sites = [...inlineSitesOf(machine)];
  const stored = sites.flatMap(([src, site]): [string, InlineSite][] => {
    const { code: _, ...place } = site;
    const isAlike = ([, it]: (typeof sites)[number]) =>
      it !== site && it.state === site.state && it.trigger === site.trigger && it.id === site.id;
    if (sites.some(isAlike)) return [[src, site]];
    return site.trigger === 'invoke' ? [] : [[src, place]];
  });
  return stored.length === 0 ? {} : { inline: Object.fromEntries(stored) };
}

/** Returns the `src` that the logic of an old site has in a new chart, unless it is in doubt. */
export function findSpawn(old: InlineSite, before: Sites, after: Sites): string | undefined {
  const [olds, news] = [[...before.values()], [...after.values()]];
  const srcOf = (site?: InlineSite) => [...after].find(([, it]) => it === site)?.[0];
  const isHere = (it: InlineSite): boolean => it.state === old.state && it.trigger === old.trigger;
  // An id holds in the narrowest scope that has it: its place, its state, or the chart.
  for (const isInScope of old.id
    ? [isHere, (it: InlineSite) => it.state === old.state, Boolean]
    : []) {
    const [a, b] = [olds, news].map((all) => all.filter((it) => it.id === old.id && isInScope(it)));
    if (a!.length === 1 && b!.length === 1) return srcOf(b![0]);
  }
  const restOf = (own: InlineSite[], others: InlineSite[]): InlineSite[] =>
    own.filter(
      (it) => isHere(it) && (!it.id || it.id === old.id || !others.some(({ id }) => id === it.id)),
    );
  const [oldRest, rest] = [restOf(olds, news), restOf(news, olds)];
  const next = inPlaceOf(old, oldRest, rest);
  // A spawn's `use` covers its id, so a changed one may be that of a sibling that has lost its id.
  const isInDoubt = oldRest.length > rest.length && old.use && old.use !== next?.use;
  return isInDoubt ? undefined : srcOf(next);
}
