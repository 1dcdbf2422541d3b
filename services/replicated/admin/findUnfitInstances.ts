/** Tries new machines on copies of instances, from a backup or a cluster. It changes nothing. */

import type { StateValue } from 'xstate';
import { supports } from '../../../actors/capabilities.js';
import { RaftError } from '../../../actors/raftError.js';
import { systemClock } from '../../../actors/time/clock.js';
import { linkDefinitionOf } from '../../../machines/xstate/replicatedParts.js';
import { isInline } from '../../../machines/xstate/xstateInternals.js';
import type { ActorAdmin, InstanceDump } from '../../platform/operations/admin/actorAdmin.js';
import { BackupDecoder } from '../../platform/operations/backup/backupFormat.js';
import { ShardedRestore } from '../../platform/sharding/shards/shardedSnapshot.js';
import { adaptCopy } from '../log/applying/upgrader.js';
import { InstancesSnapshotReader, parseInstanceLine } from '../log/instancesSnapshot.js';
import { stepSemanticsOf } from '../log/stepSemanticsOf.js';
import { childLogicsOf, isMachine } from '../model/packing/childLogic.js';
import { parseState } from '../model/packing/packedState.js';
import { activityKeysOf } from '../model/state/codeIdentity.js';
import type { InstanceStore, StoreCounters } from '../model/state/instanceStore.js';
import { type PackedCharts, recordedAt, StoredCharts } from '../model/state/storedCharts.js';
import { definitionOf, type Replicated } from '../replicate.js';
import { systemInterrupter } from '../sandbox/nodeInterrupter.js';
import { logicNameOf } from '../step/activity.js';
import type { ActorChange } from '../step/adapting/actorChange.js';
import {
  conversionsOf,
  type ParkedEvent,
  parkedEventsOf,
} from '../step/adapting/droppedConversions.js';
import {
  FitCheck,
  type Obstacle,
  reasonOf,
  type StoredInstance,
} from '../step/adapting/fitCheck.js';
import { growthOf } from '../step/adapting/migrationGrowth.js';
import { chartSetOf } from '../step/adapting/skeleton.js';
import {
  type CodeVersions,
  publicAddressOf,
  publicNameOf,
  type VersionCode,
} from '../step/machineVersions.js';
import { cancellation } from '../step/messages/links.js';
import { MigrationTimeout, withinTimeLimit } from '../step/timeLimit.js';
import { canEnd, type StateTree } from '../step/workflows.js';
import { Consequences, type DeployConsequence } from './consequences.js';

/** An instance that new machines could not take over. */
export interface UnfitInstance {
  readonly machine: string;
  readonly key: string;
  readonly state: StateValue;
  readonly reason: string;
}

/** The result of {@link findUnfitInstances}. */
export interface FitReport {
  /** The version of the machines that the data uses. If groups differ, the lowest. */
  readonly version: number;
  /** The number of instances that were tried. The check ends after three migrations time out. */
  readonly instanceCount: number;
  /** The instances that could not follow, ordered by machine and key. */
  readonly unfit: readonly UnfitInstance[];
  /** Why the adapted instances would not fit into the memory of a running cluster, if so. */
  readonly shortage?: string;
  /** The activities that only a worker with the old code has, as `machine/activity`, if any. */
  readonly removedActivities?: readonly string[];
  /** The machines that become workflows, so that no event creates their instances any more. */
  readonly newWorkflows?: readonly string[];
  /** Below feature level 10: the machines of children that will stop when they are cancelled. */
  readonly stoppingChildren?: readonly string[];
  /** What the deploy would do to the instances that fit, and the fields that they lack, if any. */
  readonly consequences?: readonly DeployConsequence[];
}

/**
 * Adapts each instance to `machines`, as an upgrade would, and reports those that could not follow.
 * `source` is the bytes of a backup, or the result of `actorAdmin`. Rejects with RAFT_VERSION if
 * the data has a newer version, or comes from an earlier release and `machines` lack its version,
 * or if a group would skip a function of `migratePayloads` that another group has used.
 *
 * @example
 * const { unfit } = await findUnfitInstances(machines, actorAdmin(server));
 */
export async function findUnfitInstances(
  machines: Replicated<any>,
  source: AsyncIterable<Uint8Array> | Iterable<Uint8Array> | ActorAdmin,
): Promise<FitReport> {
  const { codeVersions } = definitionOf(machines);
  const versionCode = codeVersions.newest;
  let [{ version }, timeoutCount] = [versionCode, 0];
  const check = new FitCheck((it) => it instanceof MigrationTimeout && ++timeoutCount === 3);
  const [addresses, removed] = [new Set<string>(), new Set<string>()];
  const plan = new Consequences(versionCode);
  const chartsByVersion = new Map<number, StoredCharts>();
  let stoppingChildren: readonly string[] = [];
  for await (const page of 'dump' in source ? readCluster(source) : readBackup(source)) {
    if (page.release === 0) continue;
    assertHasVersions(page, codeVersions);
    version = Math.min(version, page.release);
    if (page.charts !== undefined) chartsByVersion.set(page.release, page.charts);
    for (const it of chartsByVersion.values()) assertSkipsNoConversion(it, version, versionCode);
    if (!supports(page.rules, 'stoppedChildren'))
      stoppingChildren = stoppingChildrenOf(versionCode);
    for (const name of removedActivitiesOf(page, codeVersions)) removed.add(name);
    const [{ atMs: at, lastNumber }, { finalKeptMs }] = [page, versionCode];
    const stepContext = {
      at,
      seed: 0,
      runsOnce: true,
      checksDelays: supports(page.rules, 'checkedDelays'),
    };
    const options = {
      stepContext,
      semantics: stepSemanticsOf(page.rules),
      lastNumber,
      finalKeptMs,
    };
    const set = recordedAt(page.rules, chartSetOf(versionCode));
    const charts = page.charts?.isActive(set) ? page.charts : page.charts?.with(set);
    const group = {
      charts: page.charts,
      machinesVersion: page.release,
      upgradedFrom: page.upgradedFrom ?? 0,
    };
    for (const instance of page.instances) {
      // An instance in a moving shard can be in two groups, and must fit in both.
      if (check.unfit.has(instance.address)) continue;
      check.add(instance, ({ address }) => {
        const isFirst = !addresses.has(address);
        addresses.add(address);
        const parked = page.parked?.[address] as readonly ParkedEvent[] | undefined;
        let changes: readonly ActorChange[] = [];
        const onAdapted = (all: typeof changes): void => void (changes = all);
        const adapted = withinTimeLimit(systemInterrupter(), versionCode.stepTimeoutMs, () =>
          adaptCopy(instance, parked, group, { codeVersions, versionCode, onAdapted }, options),
        );
        const isKept =
          instance.release === versionCode.version && charts?.hasActiveLayout(instance);
        const comparison = { changes, oldChart: page.charts?.chartOf(instance) };
        // The plan calls the delay functions again.
        const addToPlan = () => plan.add(instance, isKept ? undefined : adapted, comparison, at);
        if (isFirst) withinTimeLimit(systemInterrupter(), versionCode.stepTimeoutMs, addToPlan);
        return growthOf(instance, adapted);
      });
    }
    // The last page of each group has its room.
    if (page.room !== undefined) check.endGroup(page.room);
  }
  const consequences = plan.list();
  const workflows = new Set(
    [...chartsByVersion.values()].flatMap((it) => newWorkflowsOf(it, versionCode)),
  );
  return {
    version,
    instanceCount: addresses.size,
    unfit: describeUnfit(versionCode, check.unfit.values()),
    ...(check.shortage !== undefined && { shortage: check.shortage }),
    ...(removed.size > 0 && { removedActivities: [...removed].sort() }),
    ...(workflows.size > 0 && { newWorkflows: [...workflows].sort() }),
    ...(stoppingChildren.length > 0 && { stoppingChildren }),
    ...(consequences.length > 0 && { consequences }),
  };
}

/** Some instances of one group, with the state of that group. */
type Page = Omit<InstanceDump, 'lines' | 'cursor' | 'charts'> &
  Pick<StoreCounters, 'charts'> & { readonly instances: Iterable<StoredInstance> };

async function* readCluster(admin: ActorAdmin): AsyncIterable<Page> {
  for (let dump = await admin.dump({}); ; dump = await admin.dump({ cursor: dump.cursor })) {
    const charts = dump.charts ? new StoredCharts(dump.charts as PackedCharts) : undefined;
    // The log time of an idle group stands still.
    const atMs = Math.max(dump.atMs, dump.nowMs ?? systemClock().wallMs());
    yield { ...dump, atMs, charts, instances: dump.lines.map(parseInstanceLine) };
    if (dump.cursor === undefined) return;
  }
}

async function* readBackup(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncIterable<Page> {
  const stores: InstanceStore[] = [];
  const restores = new Map<number, ShardedRestore>();
  const beginRestore = () =>
    new InstancesSnapshotReader(undefined, (store) => void stores.push(store));
  const decoder = new BackupDecoder((group, chunk) => {
    if (!restores.has(group))
      restores.set(group, new ShardedRestore({ restore: () => {}, beginRestore }, () => {}));
    restores.get(group)!.push(chunk);
  });
  for await (const chunk of chunks) decoder.push(chunk);
  const { createdMs } = decoder.finish();
  for (const restore of restores.values()) restore.finish();
  for (const store of stores) {
    const receivers = store.outbox.inboxes.receivers();
    const parked = Object.fromEntries(receivers.map((it) => [it, parkedEventsOf(store, it)]));
    yield { ...store.counters, atMs: createdMs, parked, instances: store.table.instances() };
  }
}

function* removedActivitiesOf(
  { charts, release: machinesVersion, rules: level }: Page,
  code: CodeVersions,
): Iterable<string> {
  const own = chartSetOf(code.codeFor(machinesVersion)).charts;
  const kept = new Set(own.flatMap((chart) => [...activityKeysOf(chart).values()]));
  for (const chart of charts?.machines.values() ?? []) {
    for (const [source, key] of activityKeysOf(chart)) {
      // The charts of release 0.5.0 give other keys to unchanged inline logic.
      const isComparable =
        supports(level, 'codeIdentity') || !(JSON.parse(source) as string[]).some(isInline);
      if (isComparable && !kept.has(key)) yield `${chart.publicName}/${logicNameOf(source)}`;
    }
  }
}

/** Below feature level 10, the stored charts do not say whether a machine has read its input. */
function newWorkflowsOf(charts: StoredCharts, versionCode: VersionCode): string[] {
  return [...charts.machines]
    .filter(([name, it]) => {
      const cause = versionCode.explicitMachines?.get(name);
      if (cause === undefined || cause === 'option') return false;
      if (it.needsStart !== undefined) return !it.needsStart;
      const { root } = versionCode.machines.get(name)!.chart.machine;
      return canEnd(root) && !canEnd(it.skeleton.config as StateTree);
    })
    .map(([name]) => publicNameOf(versionCode, name));
}

/** Misses an `instance()` that is created inside a function. */
function stoppingChildrenOf(versionCode: VersionCode): string[] {
  const parents = new Set([...versionCode.machines.values()].map(({ chart }) => chart.original));
  const children = new Set<string | undefined>();
  for (const parent of parents) {
    for (const logic of childLogicsOf(parent).values()) {
      if (isMachine(logic)) parents.add(logic);
      else if (linkDefinitionOf(logic)?.question === undefined)
        children.add(linkDefinitionOf(logic)?.machine);
    }
  }
  return chartSetOf(versionCode)
    .charts.filter((it) => children.has(it.publicName))
    .filter(({ skeleton }) => !skeleton.events?.includes(cancellation.type))
    .map(({ publicName }) => publicName)
    .sort();
}

/** A group that has missed a deploy cannot know what that version converts, but the others do. */
function assertSkipsNoConversion(
  other: StoredCharts,
  from: number,
  versionCode: VersionCode,
): void {
  for (const { name, publicName, conversions = {} } of other.packed.active.charts) {
    const kept = conversionsOf(versionCode, name).conversions;
    for (const [path, version] of Object.entries(conversions)) {
      if (version <= from || (kept?.[path] ?? 0) > from || !versionCode.machines.has(name))
        continue;
      const option = `migratePayloads.${publicName}.${path}`;
      const remedy = `finish the deploy of version ${version} with code that has ${option}`;
      throw new RaftError('RAFT_VERSION', 'notDone', `a group is at version ${from}: ${remedy}`);
    }
  }
}

function assertHasVersions(
  { charts, release: machinesVersion, upgradedFrom }: Page,
  codeVersions: CodeVersions,
): void {
  const { version: newest } = codeVersions.newest;
  for (const version of charts
    ? [machinesVersion]
    : [upgradedFrom || machinesVersion, machinesVersion]) {
    // Stored charts stand in for the code of earlier versions.
    if (codeVersions.has(version) || (charts && version < newest)) continue;
    const remedy = version > newest ? 'they need a higher `version`' : 'they need it as `before`';
    const problem = `the data is at version ${version}, and the machines are version ${newest}`;
    throw new RaftError('RAFT_VERSION', 'notDone', `${problem}: ${remedy}`);
  }
}

/** Describes the instances that could not be adapted to `release`, ordered by their addresses. */
export function describeUnfit(
  versionCode: VersionCode,
  unfit: Iterable<Obstacle>,
): UnfitInstance[] {
  const sorted = [...unfit].sort(([a], [b]) => (a.address < b.address ? -1 : 1));
  return sorted.map(([{ address, text }, error]) => ({
    ...publicAddressOf(versionCode, address),
    state: parseState(text).value as StateValue,
    reason: reasonOf(error) ?? 'the new chart lacks this state',
  }));
}
