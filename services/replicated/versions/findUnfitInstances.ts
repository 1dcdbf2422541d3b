/** Tries new machines on the instances in a backup, without a server. It changes nothing. */
import type { StateValue } from 'xstate';
import { BackupDecoder } from '../../operations/backup/backupFormat.js';
import { ShardedRestore } from '../../sharding/shards/shardedSnapshot.js';
import { InstancesSnapshotReader } from '../instancesSnapshot.js';
import { upgradeDraft } from '../instanceUpgrade.js';
import { type MachineRelease, publicNameOf, type Releases } from '../machineVersions.js';
import { parseState } from '../packing/packedState.js';
import { definitionOf, type Replicated } from '../replicate.js';
import { type Instance, parseAddress } from '../state/instance.js';
import type { InstanceStore } from '../state/instanceStore.js';
import { systemInterrupter } from '../timeouts/interrupter.js';
import { withinTimeLimit } from '../timeouts/timeLimit.js';
import { isLeftBehind, reasonOf } from '../upgrader.js';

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
  readonly instanceCount: number;
  /** The instances that could not follow, ordered by machine and key. */
  readonly unfit: readonly UnfitInstance[];
}

/**
 * Adapts each instance in a backup to `machines`, as an upgrade would, and reports those that could
 * not follow. Rejects if the backup is damaged, or if `machines` cannot succeed its version.
 *
 * @example
 * const { unfit } = await findUnfitInstances(machines, backup(server));
 */
export async function findUnfitInstances(
  machines: Replicated<any>,
  backup: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<FitReport> {
  const { releases } = definitionOf(machines);
  const stores: InstanceStore[] = [];
  const restores = new Map<number, ShardedRestore>();
  const beginRestore = () =>
    new InstancesSnapshotReader(undefined, (store) => void stores.push(store));
  const decoder = new BackupDecoder((group, chunk) => {
    if (!restores.has(group))
      restores.set(group, new ShardedRestore({ restore: () => {}, beginRestore }, () => {}));
    restores.get(group)!.push(chunk);
  });
  for await (const chunk of backup) decoder.push(chunk);
  const { createdMs } = decoder.finish();
  for (const restore of restores.values()) restore.finish();
  // An instance in a moving shard can be in two groups.
  const addresses = new Set<string>();
  const unfit = new Map<string, UnfitInstance>();
  let { version } = releases.newest;
  for (const store of stores.filter(({ release }) => release > 0)) {
    assertCanSucceed(releases, store);
    version = Math.min(version, store.release);
    for (const instance of store.table.instances()) {
      addresses.add(instance.address);
      const reason = tryAdapting(releases, store, instance, createdMs);
      if (reason !== undefined)
        unfit.set(instance.address, describe(releases.newest, instance, reason));
    }
  }
  const sorted = [...unfit.keys()].sort().map((address) => unfit.get(address)!);
  return { version, instanceCount: addresses.size, unfit: sorted };
}

function assertCanSucceed(releases: Releases, { release, upgradedFrom }: InstanceStore): void {
  releases.get(release);
  if (upgradedFrom > 0) releases.get(upgradedFrom);
}

/** Returns why an instance cannot be adapted to the newest version, or undefined if it can. */
function tryAdapting(
  releases: Releases,
  { upgradedFrom, release: active, rules, lastNumber }: InstanceStore,
  instance: Instance,
  atMs: number,
): string | undefined {
  const release = releases.newest;
  if (isLeftBehind(instance, release)) return undefined;
  const previous = releases.get(Math.max(instance.release, upgradedFrom || active));
  const options = { stepContext: { at: atMs, seed: 0 }, rules, lastNumber, finalKeptMs: 0 };
  try {
    withinTimeLimit(systemInterrupter(), release.stepTimeoutMs, () =>
      upgradeDraft({ previous, release }, instance, options),
    );
    return undefined;
  } catch (error) {
    return reasonOf(error) ?? 'the new chart lacks this state';
  }
}

function describe(release: MachineRelease, instance: Instance, reason: string): UnfitInstance {
  const { machine, key } = parseAddress(instance.address);
  const state = parseState(instance.text).value as StateValue;
  return { machine: publicNameOf(release, machine), key, state, reason };
}
