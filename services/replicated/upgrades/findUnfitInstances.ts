/** Tries new machines on copies of instances, from a backup or a cluster. It changes nothing. */

import type { StateValue } from 'xstate';
import { supports } from '../../../actors/capabilities.js';
import { RaftError } from '../../../actors/raftError.js';
import { isInline } from '../../../machines/xstateInternals.js';
import type { ActorAdmin, InstanceDump } from '../../operations/admin/actorAdmin.js';
import { BackupDecoder } from '../../operations/backup/backupFormat.js';
import { ShardedRestore } from '../../sharding/shards/shardedSnapshot.js';
import { logicNameOf } from '../activities/activity.js';
import { type MachineRelease, publicAddressOf, type Releases } from '../machineVersions.js';
import { parseState } from '../packing/packedState.js';
import { definitionOf, type Replicated } from '../replicate.js';
import { systemInterrupter } from '../sandbox/nodeInterrupter.js';
import { MigrationTimeout, withinTimeLimit } from '../sandbox/timeLimit.js';
import { activityKeysOf } from '../state/codeIdentity.js';
import type { Instance } from '../state/instance.js';
import type { InstanceStore, StoreCounters } from '../state/instanceStore.js';
import { InstancesSnapshotReader, parseInstanceLine } from '../state/instancesSnapshot.js';
import { type PackedCharts, StoredCharts } from '../state/storedCharts.js';
import { stepSemanticsOf } from '../stepSemanticsOf.js';
import { upgradeDraft } from './adaptInstance.js';
import {
  assertKeepsConversions,
  conversionsOf,
  type ParkedEvent,
  parkedEventsOf,
} from './droppedConversions.js';
import { addGrowth, describeShortage, growthOf, noGrowth } from './migrationGrowth.js';
import { chartSetOf, previousReleaseOf } from './skeleton.js';
import { isLeftBehind, reasonOf } from './upgrader.js';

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
  const check = new FitCheck(definitionOf(machines).releases);
  if (!('dump' in source)) {
    const { stores, createdMs } = await readBackup(source);
    for (const store of stores) {
      const parked = Object.fromEntries(
        store.outbox.parkedReceivers().map((it) => [it, parkedEventsOf(store, it)]),
      );
      check.add({ ...store.counters, atMs: createdMs, parked }, store.table.instances());
    }
    return check.report();
  }
  let cursor: string | undefined;
  do {
    const dump = await source.dump(cursor === undefined ? {} : { cursor });
    const charts =
      dump.charts === undefined ? undefined : new StoredCharts(dump.charts as PackedCharts);
    check.add({ ...dump, charts }, dump.lines.map(parseInstanceLine));
    cursor = dump.cursor;
  } while (cursor !== undefined);
  return check.report();
}

async function readBackup(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>) {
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
  return { stores, createdMs };
}

type GroupState = Omit<InstanceDump, 'lines' | 'cursor' | 'charts'> & Pick<StoreCounters, 'charts'>;
type StoredInstance = Omit<Instance, 'digest'>;

const timeoutsMax = 3;

class FitCheck {
  readonly #releases: Releases;
  /** An instance in a moving shard can be in two groups. */
  readonly #addresses = new Set<string>();
  readonly #unfit = new Map<string, UnfitInstance>();
  readonly #removedActivities = new Set<string>();
  /** The charts of some group at each version. */
  readonly #chartsByVersion = new Map<number, StoredCharts>();
  #version: number;
  #timeoutCount = 0;
  /** The growth of the group whose instances are being added. */
  #growth = noGrowth;
  #shortage: string | undefined;

  constructor(releases: Releases) {
    this.#releases = releases;
    this.#version = releases.newest.version;
  }

  add(group: GroupState, instances: Iterable<StoredInstance>): void {
    if (group.release === 0) return;
    // Stored charts stand in for the code of earlier versions.
    if (group.charts === undefined) this.#assertHasVersion(group.upgradedFrom || group.release);
    if (group.charts === undefined || group.release > this.#releases.newest.version)
      this.#assertHasVersion(group.release);
    this.#version = Math.min(this.#version, group.release);
    if (group.charts !== undefined) this.#chartsByVersion.set(group.release, group.charts);
    this.#assertSkipsNoConversion();
    this.#addRemovedActivities(group);
    for (const instance of instances) {
      if (this.#timeoutCount >= timeoutsMax) return;
      this.#addresses.add(instance.address);
      const previous = previousReleaseOf(instance, group, this.#releases);
      this.#tryAdapting(instance, previous, group);
    }
    if (group.room === undefined) return;
    this.#shortage ??= describeShortage(this.#growth, group.room);
    this.#growth = noGrowth;
  }

  report(): FitReport {
    const unfit = [...this.#unfit.keys()].sort().map((address) => this.#unfit.get(address)!);
    const shortage = this.#shortage !== undefined && { shortage: this.#shortage };
    const removedActivities = [...this.#removedActivities].sort();
    const removed = removedActivities.length > 0 && { removedActivities };
    return {
      version: this.#version,
      instanceCount: this.#addresses.size,
      unfit,
      ...shortage,
      ...removed,
    };
  }

  #addRemovedActivities({ charts, release, rules }: GroupState): void {
    const own = chartSetOf(this.#releases.codeFor(release)).charts;
    const kept = new Set(own.flatMap((chart) => [...activityKeysOf(chart).values()]));
    for (const chart of charts?.machines.values() ?? []) {
      for (const [source, key] of activityKeysOf(chart)) {
        // The charts of release 0.5.0 give other keys to unchanged inline logic.
        const isComparable =
          supports(rules, 'codeIdentity') || !(JSON.parse(source) as string[]).some(isInline);
        if (isComparable && !kept.has(key))
          this.#removedActivities.add(`${chart.publicName}/${logicNameOf(source)}`);
      }
    }
  }

  /** A group that has missed a deploy cannot know what that version converts, but the others do. */
  #assertSkipsNoConversion(): void {
    const [release, from] = [this.#releases.newest, this.#version];
    const charts = [...this.#chartsByVersion.values()].flatMap((it) => it.packed.active.charts);
    for (const { name, publicName, conversions = {} } of charts) {
      const kept = conversionsOf(release, name).conversions;
      for (const [path, version] of Object.entries(conversions)) {
        if (version <= from || (kept?.[path] ?? 0) > from || !release.machines.has(name)) continue;
        const option = `migratePayloads.${publicName}.${path}`;
        const remedy = `finish the deploy of version ${version} with code that has ${option}`;
        throw new RaftError('RAFT_VERSION', 'notDone', `a group is at version ${from}: ${remedy}`);
      }
    }
  }

  #assertHasVersion(version: number): void {
    if (this.#releases.has(version)) return;
    const { version: newest } = this.#releases.newest;
    const remedy = version > newest ? 'they need a higher `version`' : 'they need it as `before`';
    const problem = `the data is at version ${version}, and the machines are version ${newest}`;
    throw new RaftError('RAFT_VERSION', 'notDone', `${problem}: ${remedy}`);
  }

  #tryAdapting(instance: StoredInstance, previous: MachineRelease, group: GroupState): void {
    const release = this.#releases.newest;
    if (isLeftBehind(instance, release)) return;
    const { atMs: at, rules, lastNumber } = group;
    const { finalKeptMs, stepTimeoutMs } = release;
    const options = {
      stepContext: { at, seed: 0, runsOnce: true },
      semantics: stepSemanticsOf(rules),
      lastNumber,
      finalKeptMs,
    };
    try {
      const parked = group.parked?.[instance.address] as readonly ParkedEvent[] | undefined;
      assertKeepsConversions(instance, group.charts, release, parked);
      const adapted = withinTimeLimit(systemInterrupter(), stepTimeoutMs, () =>
        upgradeDraft({ previous, release }, instance, options),
      );
      this.#growth = addGrowth(this.#growth, growthOf(instance, adapted));
    } catch (error) {
      if (error instanceof MigrationTimeout) this.#timeoutCount++;
      this.#unfit.set(instance.address, describeUnfit(release, instance, error));
    }
  }
}

/** Describes an instance whose adaptation to `release` has thrown `error`. */
export function describeUnfit(
  release: MachineRelease,
  { address, text }: StoredInstance,
  error: unknown,
): UnfitInstance {
  return {
    ...publicAddressOf(release, address),
    state: parseState(text).value as StateValue,
    reason: reasonOf(error) ?? 'the new chart lacks this state',
  };
}
