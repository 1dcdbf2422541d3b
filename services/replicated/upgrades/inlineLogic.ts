/**
 * Finds inline logic again after an edit. Its `src` is only its position in one chart, so it is
 * matched by its state, its trigger, its id, and as a last resort the text of its function.
 */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import { linkDefinitionOf } from '../../../machines/replicatedParts.js';
import { defaultInvokeId } from '../../../machines/xstateInternals.js';
import { activityDefinitionOf } from '../activities/activity.js';
import { childLogicsOf, inlinePlacesOf, inlineUsesOf, isMachine } from '../packing/childLogic.js';
import { inlineSitesIn } from '../state/codeIdentity.js';
import { digestOf, formatDigest } from '../state/instance.js';
import type { ChartSkeleton, InlineSite } from '../state/storedCharts.js';

type Sites = ReadonlyMap<string, InlineSite>;

const sitesByMachine = new WeakMap<AnyStateMachine, Sites>();

/** Call it for a machine that was built from a skeleton. */
export function restoreInlineSites(machine: AnyStateMachine, skeleton: ChartSkeleton): void {
  sitesByMachine.set(machine, inlineSitesIn(skeleton));
}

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
  if (link !== undefined) return hashOfText(textOf(link));
  const text = isMachine(logic)
    ? JSON.stringify([logic.id, Object.keys(logic.states).sort()])
    : String((activityDefinitionOf(logic)?.work ?? logic?.config) as unknown);
  return hashOfText(text);
}

/** Hashes an invocation's input and transitions. One from a skeleton has that hash in `use`. */
export function hashOfUse(definition: AnyStateNode['invoke'][number] & { use?: string }): string {
  const { input, onDone, onError, use } = definition;
  return use ?? hashOfText(textOf([input, onDone, onError]));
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

/** Maps the `src` of each site in an old state to that in its new state, unless it is ambiguous. */
export function matchInlineSites(
  before: AnyStateMachine,
  oldState: string,
  after: AnyStateMachine,
  newState: string,
): ReadonlyMap<string, string> {
  const sitesIn = (machine: AnyStateMachine, id: string) =>
    new Map([...inlineSitesOf(machine)].filter(([, { state }]) => state === id));
  const [oldSites, newSites] = [sitesIn(before, oldState), sitesIn(after, newState)];
  const matches = new Map<string, string>();
  /** Pairs the remaining sites that have the same key, in order, if each side has as many. */
  const pairBy = (
    keyOf: (site: InlineSite) => string | undefined,
    allowsSeveral: (old: InlineSite) => boolean,
  ): void => {
    for (const key of new Set([...oldSites.values()].map(keyOf))) {
      const withKey = (sites: Sites) => [...sites].filter(([, site]) => keyOf(site) === key);
      const [olds, news] = [withKey(oldSites), withKey(newSites)];
      if (key === undefined || olds.length !== news.length) continue;
      if (olds.length > 1 && !olds.every(([, site]) => allowsSeveral(site))) continue;
      for (const [n, [src, { id }]] of olds.entries()) {
        const [newSrc, { id: newId = id }] = news[n]!;
        if (id !== undefined && id !== newId) continue;
        matches.set(src, newSrc);
        oldSites.delete(src);
        newSites.delete(newSrc);
      }
    }
  };
  pairBy(
    ({ trigger, id }) => id && `${trigger} ${id}`,
    () => false,
  );
  // The event that spawns a child may get another name.
  pairBy(
    ({ trigger, id }) => (trigger === 'invoke' ? undefined : id),
    () => false,
  );
  pairBy(
    ({ trigger, code }) => code && `${trigger} ${code}`,
    () => true,
  );
  // Release 0.5.0 has recorded no text, so the order in its charts is taken to be unedited.
  pairBy(
    ({ trigger }) => trigger,
    ({ id, code }) => (id ?? code) === undefined,
  );
  return matches;
}

/** Returns the new `src` of a spawn in any state, if no other spawn of either chart has its id. */
export function movedSpawnOf(
  before: AnyStateMachine,
  after: AnyStateMachine,
  { id }: InlineSite,
): string | undefined {
  const spawnsIn = (machine: AnyStateMachine) =>
    [...inlineSitesOf(machine)].filter(([, site]) => site.id === id && site.trigger !== 'invoke');
  const [olds, news] = [spawnsIn(before), spawnsIn(after)];
  return id !== undefined && olds.length === 1 && news.length === 1 ? news[0]![0] : undefined;
}
