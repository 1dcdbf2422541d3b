/** Makes the invoked and spawned children of one machine actor match its new chart. */
import {
  defaultInvokeId,
  isInline,
  writtenInvokeId,
} from '../../../../machines/xstate/xstateInternals.js';
import type { PackedActor } from '../../model/packing/packedState.js';
import { childLogic, type HostedChart } from '../evaluation/hostedLogic.js';
import { endActor } from '../machineVersions.js';
import {
  type ActorChange,
  type Adaptation,
  finishedIn,
  type PastWork,
  updateRecord,
} from './actorChange.js';
import type { ActorVersion } from './addedStates.js';
import { findSpawn, hashOfUse, inlineSitesOf, twinsIn } from './inlineLogic.js';
import { unpaired } from './matchStates.js';
import { childRemedy, type Invoked } from './matchWork.js';
import { reactionTo, sitesWithUses } from './reactions.js';

/**
 * Renames or stops an actor's invoked children to match the new chart, and records the children
 * to start. Returns the remaining children.
 */
export function adaptInvocations(
  instance: Adaptation,
  change: ActorChange,
): (readonly [id: string, number: number])[] {
  const { number, before, after, matches } = change;
  const children = new Map(after.state.childIds);
  const oldChildIds = new Set(before.state.childIds?.map(([id]) => id));
  const olds = invocationsIn(before, true)
    // Skip the children that `migrate` has removed.
    .filter(({ definition: { id } }) => children.has(id) || !oldChildIds.has(id))
    .map((old, _, all): Invoked => {
      const child = instance.actors.get(children.get(old.definition.id) ?? 0);
      if (!instance.rules.isListedChild(old, child, all)) return old;
      return { ...old, child, src: child?.src ?? old.src };
    });
  const news = invocationsIn(after, false);
  const pairs = instance.rules.matcher.invocations(olds, news, matches);
  const [removed, added] = unpaired(olds, news, pairs);
  for (const next of added) {
    if (!finishedIn(change, next.node)?.has(next.name)) change.invocations.push(next.definition);
    else {
      change.past.push(pastInvocationOf(next, 'xstate.done.actor.'));
      instance.rules.checkPast(change, next, `xstate.done.actor.${next.definition.id}`);
    }
  }
  updateRecord(change, olds, pairs, ({ child }) => child === undefined || child.hasEnded);
  const renames = new Map<string, string | undefined>();
  for (const { child } of removed) {
    if (child === undefined) continue;
    endActor(instance.actors, child.number);
    renames.set(child.id, undefined);
  }
  for (const [next, old] of pairs) {
    const [{ id, systemId, onSnapshot }, { src }] = [next.definition, next];
    if (number === 0) instance.rootIds.set(old.definition.id, id);
    const child = old.child && instance.actors.get(old.child.number);
    const outcome = `xstate.${Object(child?.state ?? child?.snapshot).status ?? 'done'}.actor.`;
    const was = reactionTo(before.chart, old.node, outcome + old.definition.id);
    // Without a child, the invocation may as well have been stopped by an action.
    if (child ? child.hasEnded : !was.isAssumed)
      instance.rules.checkPast(change, next, outcome + id, was.reach);
    if (child === undefined || child.hasEnded)
      change.past.push(pastInvocationOf(next, outcome, old));
    if (child === undefined) continue;
    const isSynced = Boolean(onSnapshot);
    const isReregistered = child.hasEnded !== true && systemId !== old.definition.systemId;
    const linkFields = { isSynced: isSynced || undefined, ...(isReregistered && { systemId }) };
    instance.actors.set(child.number, { ...child, id, src, ...linkFields });
    instance.invoked.add(child.number);
    renames.set(child.id, id);
  }
  return [...children].flatMap(([oldId, child]) => {
    const id = renames.has(oldId) ? renames.get(oldId) : oldId;
    return id === undefined ? [] : [[id, child] as const];
  });
}

/** Of several invocations with one id, XState lists only the child of the latest. */
export function isListedChild(
  old: Invoked,
  child: PackedActor | undefined,
  all: readonly Invoked[],
): boolean {
  const owner = all.find((it) => it.id === child?.id && it.src === child?.src);
  return owner === undefined || owner.src === old.src;
}

/** Returns the `src` that the logic of a spawned child has in its parent's new chart. */
export function spawnedSrcOf(
  { id, src, hasEnded }: PackedActor,
  before: HostedChart,
  after: HostedChart,
): string {
  const sites = sitesWithUses(before);
  if (!sites.has(src)) return src;
  // Logic that is used in several places has the `src` of the first.
  const places = [...sites].filter(
    ([other, { storedAs = other }]) => storedAs === src || other === src,
  );
  const named = places.filter(([, site]) => site.id === id);
  const origins = named.length > 0 ? named : places;
  const newSites = sitesWithUses(after);
  const matches = origins.flatMap(([, it]) => findSpawn(it, sites, newSites) ?? []);
  const logics = new Set(matches.map((match) => childLogic(after, match)));
  // A later deploy must again find all places from which the child may come.
  if (matches.length === origins.length && logics.size === 1)
    return newSites.get(matches[0]!)!.storedAs ?? matches[0]!;
  if (hasEnded === true) return '';
  const { state } = sites.get(src)!;
  const problem = `the new chart lacks the inline logic of the child ${id}, or it is ambiguous`;
  const remedy = `first deploy an edit that only gives an \`id\` to each spawn in ${state}`;
  throw new Error(`${problem}; ${remedy}; or keep it, or ${childRemedy}`);
}

/** A stored chart has the ids of all invocations, but a text only for alike siblings. */
function invocationsIn({ chart, nodes }: ActorVersion, isOld: boolean): Invoked[] {
  return nodes.flatMap((node) => {
    const counts = new Map<string, number>();
    return node.invoke.map((definition, n) => {
      const src = definition.src as string;
      const ownId = definition.id === defaultInvokeId(node.id, n) ? undefined : definition.id;
      const hasUse = !isOld || twinsIn(node, src).includes(definition);
      const { code } =
        inlineSitesOf(chart.original).get(src) ?? (hasUse ? { code: hashOfUse(definition) } : {});
      const label = ownId ? `id ${ownId}` : isInline(src) ? 'inline' : `src ${src}`;
      counts.set(label, (counts.get(label) ?? 0) + 1);
      const id = isOld ? ownId : writtenInvokeId(node, n);
      const reaction = reactionTo(chart, node, `xstate.done.actor.${definition.id}`);
      const name = `${label} ${counts.get(label)}`;
      // The reactions omit a state's only invocation, which may have had siblings in the old chart.
      const isAlone = !isOld && node.invoke.length === 1;
      const [logic, use] = isAlone
        ? [code, hashOfUse(definition)]
        : ['logic', 'use'].map((part) => reactionTo(chart, node, `${part} ${definition.id}`).code);
      return { ...reaction, logic, use, node, definition, src, id, code, name };
    });
  });
}

/** `outcome` is the type of the invocation's last event, without its id. */
function pastInvocationOf(
  { node, src, definition: { id } }: Invoked,
  outcome: string,
  old?: Invoked,
): PastWork {
  const hasSameSrc =
    old !== undefined && (isInline(src) ? isInline(old.src) : old.definition.src === src);
  return {
    name: `the actor ${isInline(src) ? id : src}`,
    handler: [node, outcome + id],
    oldHandler: hasSameSrc ? [old.node, outcome + old.definition.id] : undefined,
  };
}
