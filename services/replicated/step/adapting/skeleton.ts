/**
 * Converts machines to their skeletons and back. A skeleton has the states, delays, invocations and
 * event types of a chart, as JSON and without any code. That is all that an upgrade reads of the
 * previous machines, so a skeleton from the log can stand in for code that a deploy has replaced.
 */

import {
  type AnyActorLogic,
  type AnyStateMachine,
  type AnyStateNode,
  createMachine,
  fromPromise,
  fromTransition,
} from 'xstate';
import { linkDefinitionOf } from '../../../../machines/xstate/replicatedParts.js';
import { statesIn } from '../../../../machines/xstate/stateNodes.js';
import {
  implementationsOf,
  parseBuiltInEvent,
  transitionsByEvent,
} from '../../../../machines/xstate/xstateInternals.js';
import { childLogicsOf, isMachine } from '../../model/packing/childLogic.js';
import {
  activityKeyOf,
  activityKeysOf,
  inlineSitesIn,
  placedKeyOf,
} from '../../model/state/codeIdentity.js';
import { digestOf, formatDigest, type Instance } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import {
  type ActionLabels,
  baseLayoutOf,
  type ChartSet,
  type ChartSkeleton,
  type FieldPath,
  type Reactions,
  reach,
  type StoredChart,
} from '../../model/state/storedCharts.js';
import { at } from '../deadline.js';
import { HostedMachine } from '../evaluation/hostedMachine.js';
import { type CodeVersions, publicNameOf, type VersionCode } from '../machineVersions.js';
import { instance as linkLogic } from '../messages/instanceLogic.js';
import { schemasOf } from '../validation/schemas.js';
import { logicKindOf } from '../validation/validateMachine.js';
import { actionLabelsOf, labelsByMachine } from './actionLabels.js';
import { fieldsByMachine, initialFieldsOf } from './contextFields.js';
import { deadlineLabelsOf } from './deadlineLabels.js';
import { conversionsOf } from './droppedConversions.js';
import { hashOfUse, sitesByMachine, storedSitesOf, twinsIn } from './inlineLogic.js';
import { reactionsByMachine, reactionsOf } from './reactions.js';

const setsByCode = new WeakMap<VersionCode, ChartSet>();
const placeholders = new WeakMap<StoredChart, ReadonlyMap<string, HostedMachine>>();

const hashOf = (value: unknown): string => formatDigest(digestOf(JSON.stringify(value), ''));

export function chartSetOf(versionCode: VersionCode): ChartSet {
  let set = setsByCode.get(versionCode);
  if (set !== undefined) return set;
  const transitions: unknown[] = [];
  const charts = [...versionCode.machines].map(([name, { chart }]) =>
    storedChartOf(
      name,
      publicNameOf(versionCode, name),
      skeletonOf(chart.original, [], transitions),
    ),
  );
  const { version } = versionCode;
  // Release 0.5.0 converts no payloads, so its ids stay valid.
  const converted = charts.flatMap(({ name }) => {
    const { conversions = {} } = conversionsOf({ ...versionCode, earlier: undefined }, name);
    return Object.keys(conversions).map((path) => `${name} ${path}`);
  });
  const id = hashOf([version, charts, transitions, ...converted.sort()]);
  const detailed = charts.map((chart) => withDetails(chart, versionCode));
  set = { id, version, charts: detailed, fieldsId: hashOf(detailed.map((it) => it.fields)) };
  setsByCode.set(versionCode, set);
  return set;
}

/** Adds what the id of a set does not cover, so that all releases agree on that id. */
function withDetails(chart: StoredChart, versionCode: VersionCode): StoredChart {
  const { original } = versionCode.machines.get(chart.name)!.chart;
  const reactions: Record<string, Reactions> = {};
  const actions: Record<string, ActionLabels> = {};
  const fields: Record<string, FieldPath[]> = {};
  const visit = (machine: AnyStateMachine, { actors }: ChartSkeleton, key: string): void => {
    reactions[key] = reactionsOf(machine);
    actions[key] = actionLabelsOf(machine)!;
    const paths = initialFieldsOf(machine)?.map(({ path }) => path);
    if (paths !== undefined) fields[key] = paths;
    for (const [src, it] of Object.entries(actors))
      if (typeof it === 'object')
        visit(childLogicsOf(machine).get(src) as never, it, `${key}/${src}`);
  };
  visit(original, chart.skeleton, '');
  const reaches = reachesOf(reactions, reach.exits);
  const hasFields = Object.values(fields).some(({ length }) => length > 0);
  const layout = [chart.layout, hashOf(reaches), ...(hasFields ? [hashOf(fields)] : [])].join('+');
  const needsStart = versionCode.explicitMachines?.has(chart.name) === true;
  const details = { reactions, actions, layout, handlers: hashHandlers(original.root) };
  const checks = schemasOf(original).events && { checksEvents: true as const };
  const conversions = conversionsOf(versionCode, chart.name);
  return { ...chart, ...details, fields, needsStart, ...checks, ...conversions };
}

/** Returns the logic of all activities that a worker with this code can run. */
export function activitiesByKey(codeVersions: CodeVersions): ReadonlyMap<string, AnyActorLogic> {
  const logics = new Map<string, AnyActorLogic>();
  for (const versionCode of codeVersions.all()) {
    for (const chart of chartSetOf(versionCode).charts) {
      for (const source of activityKeysOf(chart).keys()) {
        const logic = versionCode.machines.get(chart.name)!.activityLogic(source)!;
        const key = activityKeyOf(chart, versionCode.version, source)!;
        logics.set(key, logic).set(placedKeyOf(chart, key, source), logic);
      }
    }
  }
  return logics;
}

function hashHandlers(root: AnyStateNode): Record<string, string> {
  const lines = new Map<string, string[]>();
  for (const node of statesIn(root)) {
    for (const [event, list] of transitionsByEvent(node)) {
      if (parseBuiltInEvent(event) !== undefined) continue;
      if (!lines.has(event)) lines.set(event, []);
      const targets = list.map((it) => it.target?.map(({ id }) => id));
      lines.get(event)!.push(JSON.stringify([node.id, targets]));
    }
  }
  return Object.fromEntries([...lines].map(([event, list]) => [event, hashOf(list.sort())]));
}

export function storedChartOf(
  name: string,
  publicName: string,
  skeleton: ChartSkeleton,
): StoredChart {
  const layoutOf = ({
    config,
    delays,
    actors,
    inline,
    links,
    deadlines,
  }: ChartSkeleton): unknown => [
    config,
    delays,
    Object.entries(actors).map(([src, it]) => [src, typeof it === 'object' ? layoutOf(it) : it]),
    ...(inline ? [inline] : []),
    ...(links ?? []),
    ...(deadlines ? [deadlines] : []),
  ];
  return { name, publicName, layout: hashOf(layoutOf(skeleton)), skeleton };
}

/** Also adds a description of each transition to `transitions`. */
function skeletonOf(
  machine: AnyStateMachine,
  ancestors: readonly AnyActorLogic[],
  transitions: unknown[],
): ChartSkeleton {
  const path = [...ancestors, machine];
  const events = new Set<string>();
  const configOf = (node: AnyStateNode): object => {
    const { id, type, config, after, invoke, states, always = [] } = node;
    for (const [event, list] of [...transitionsByEvent(node), ['', always] as const]) {
      if (event !== '' && parseBuiltInEvent(event) === undefined) events.add(event);
      for (const { target } of list) transitions.push([id, event, target?.map((it) => it.id)]);
    }
    const children = Object.entries<AnyStateNode>(states);
    const { initial } = config as { readonly initial?: string | { readonly target: string } };
    return {
      id,
      type,
      initial: typeof initial === 'object' ? initial.target : initial,
      after: Object.fromEntries(after.map(({ delay }) => [delay, {}])),
      invoke: invoke.map((definition) => {
        const { id: name, src, systemId, onSnapshot } = definition;
        const use = twinsIn(node, src).includes(definition) && { use: hashOfUse(definition) };
        return { id: name, src, systemId, onSnapshot: onSnapshot && {}, ...use };
      }),
      states: Object.fromEntries(children.map(([key, child]) => [key, configOf(child)])),
    };
  };
  const logics = [...childLogicsOf(machine)];
  const actors = logics.flatMap(([name, logic]): [string, ChartSkeleton['actors'][string]][] => {
    if (logic === undefined) return [];
    if (path.includes(logic)) return [[name, path.indexOf(logic)]];
    if (isMachine(logic)) return [[name, skeletonOf(logic, path, transitions)]];
    return [[name, ['reducer', 'link'].includes(logicKindOf(logic)) ? 'reducer' : 'activity']];
  });
  const links = logics.flatMap(([name, logic]) => (linkDefinitionOf(logic) ? name : []));
  const delays = Object.entries(implementationsOf(machine).delays).filter(([, ms]) =>
    Number.isFinite(ms),
  );
  return {
    config: configOf(machine.root),
    actors: Object.fromEntries(actors),
    delays: Object.fromEntries(delays) as Record<string, number>,
    ...deadlineLabelsOf(machine),
    events: [...events],
    ...storedSitesOf(machine),
    ...(links.length > 0 && { links }),
  };
}

/**
 * Returns the machines under which an instance last ran: their code if this server has it, and
 * otherwise a placeholder that must not run any step.
 */
export function previousCodeOf(
  instance: Omit<Instance, 'digest'>,
  group: Pick<InstanceStore, 'upgradedFrom' | 'machinesVersion' | 'charts'>,
  codeVersions: CodeVersions,
): VersionCode {
  const { upgradedFrom, machinesVersion, charts } = group;
  // The state of the instance may be even older than this version.
  const version = Math.max(instance.release, upgradedFrom || machinesVersion);
  if (charts === undefined) return codeVersions.get(version);
  const code = codeVersions.has(version) ? codeVersions.get(version) : codeVersions.newest;
  const stored = charts.chartOf(instance);
  const isActive = charts.hasActiveLayout(instance) && charts.isActive(chartSetOf(code));
  // The code of `before` must count alike in the check of an upgrade and after its switch.
  const isUsable = (chart: StoredChart): boolean =>
    code === codeVersions.newest
      ? isActive
      : (isActive || version < machinesVersion) && hasLayoutOf(chart, code);
  if (code.version === version && (!stored || isUsable(stored))) return code;
  const machines = stored === undefined ? code.machines : placeholderFor(stored);
  return { ...code, version, machines, migrate: undefined, earlier: undefined };
}

/** Guards do not count, because the log does not record a deploy that changes nothing else. */
function hasLayoutOf(stored: StoredChart, code: VersionCode): boolean {
  const own = chartSetOf(code).charts.find(({ name }) => name === stored.name);
  if (!own || baseLayoutOf(own.layout) !== baseLayoutOf(stored.layout)) return false;
  if (own.layout === stored.layout || stored.reactions === undefined) return true;
  return reachesOf(own.reactions, reach.mayMove) === reachesOf(stored.reactions, reach.mayMove);
}

function reachesOf(reactions: StoredChart['reactions'], reachMax: number): string {
  return JSON.stringify(reactions, (_, it) => (Array.isArray(it) ? Math.min(it[0], reachMax) : it));
}

function placeholderFor(chart: StoredChart): ReadonlyMap<string, HostedMachine> {
  if (!placeholders.has(chart)) {
    const { name, skeleton } = chart;
    const machine = machineOf(chart, skeleton, [], '');
    const hosted = new HostedMachine({ name, machine, input: () => undefined, traps: false });
    placeholders.set(chart, new Map([[name, hosted]]));
  }
  return placeholders.get(chart)!;
}

function machineOf(
  chart: StoredChart,
  skeleton: ChartSkeleton,
  ancestors: readonly AnyStateMachine[],
  key: string,
): AnyStateMachine {
  const { config, deadlines = {}, events = [] } = skeleton;
  const unknownTimes = Object.keys(deadlines).map((name) => [name, at(undefined)] as const);
  const delays = { ...skeleton.delays, ...Object.fromEntries(unknownTimes) };
  const on = Object.fromEntries(events.map((type) => [type, {}]));
  // The children are added afterwards, because a machine may invoke itself.
  const actors: Record<string, AnyActorLogic> = {};
  const machine = createMachine({ ...config, on }, { actors, delays });
  sitesByMachine.set(machine, inlineSitesIn(skeleton));
  // Unchanged machines may differ from the charts of release 0.5.0, so nothing counts as new there.
  const assumed = chart.handlers === undefined ? reach.exits : reach.mayMove;
  reactionsByMachine.set(machine, chart.reactions?.[key] ?? assumed);
  labelsByMachine.set(machine, chart.actions?.[key]);
  fieldsByMachine.set(
    machine,
    chart.fields?.[key]?.map((path) => ({ path })),
  );
  const path = [...ancestors, machine];
  for (const [name, logic] of Object.entries(skeleton.actors)) {
    if (skeleton.links?.includes(name)) actors[name] = linkLogic('placeholder');
    else if (logic === 'reducer') actors[name] = fromTransition((state) => state, undefined);
    else if (logic === 'activity') actors[name] = fromPromise(async () => {});
    else
      actors[name] =
        typeof logic === 'number' ? path[logic]! : machineOf(chart, logic, path, `${key}/${name}`);
  }
  return machine;
}
