/**
 * Upgrades the log to a new version of the machines, provided that the new version can resolve the
 * state of every instance.
 */

import type { CallOptions } from '../../actors/client/asyncClient.js';
import { RaftError } from '../../actors/raftError.js';
import type { ActorConnection } from './changes/followChanges.js';
import { type MachineRelease, migrateState } from './machineVersions.js';
import { type PackedState, parseState } from './packing/packedState.js';
import { type Instance, parseAddress } from './state/instance.js';
import type { StepContext } from './validation/stepContext.js';

/**
 * A query that counts the instances that are incompatible with an upgrade. Each query scans a few
 * pages of the instance table.
 */
export interface UpgradeQuery {
  readonly upgrade: number;
  /** The page of the instance table to start at: 0, or `next` from the previous response. */
  readonly page: number;
}

export interface UpgradeCheckResult {
  readonly unfit: IncompatibleCounts;
  /** The sequence number of the latest change to any instance, at the time of this response. */
  readonly version: number;
  /** The page at which the next query starts. Absent once the whole table has been scanned. */
  readonly next?: number;
}

/**
 * Checks all instances in small batches, so that no server blocks, and then proposes the upgrade.
 * Instances that change meanwhile are checked again when the upgrade is applied.
 */
export async function upgrade(
  connection: ActorConnection,
  release: number,
  callOptions?: CallOptions,
): Promise<void> {
  const counts: Record<string, number> = {};
  let since: number | undefined;
  for (let page: number | undefined = 0; page !== undefined; ) {
    const query: UpgradeQuery = { upgrade: release, page };
    const response: UpgradeCheckResult = await checkPages(connection, query, callOptions);
    since ??= response.version;
    for (const [machineAndState, count] of Object.entries(response.unfit)) {
      counts[machineAndState] = (counts[machineAndState] ?? 0) + count;
    }
    page = response.next;
  }
  const problem = upgradeProblem(release, counts);
  if (problem !== undefined) throw new RaftError('RAFT_VERSION', 'notDone', problem);
  await connection.execute({ duty: 'upgrade', release, since } as never, callOptions);
}

async function checkPages(connection: ActorConnection, query: UpgradeQuery, options?: CallOptions) {
  return (await connection.query(query as never, options)) as unknown as UpgradeCheckResult;
}

/**
 * Counts of incompatible instances. Each key names a machine and a state, for example `order in
 * "packing"`.
 */
export type IncompatibleCounts = Readonly<Record<string, number>>;

/** Counts the instances whose states `release` cannot resolve, even after migration. */
export function countIncompatible(
  instances: Iterable<Instance>,
  release: MachineRelease,
  stepContext: StepContext,
): IncompatibleCounts {
  const counts: Record<string, number> = {};
  // Cache the result for each state, because most instances are in one of a few states.
  const isResolvable = new Map<string, boolean>();
  for (const { address, text, release: from } of instances) {
    const state = parseState(text);
    const { machine } = parseAddress(address);
    const migratedState = tryMigrate(release, { address, state, from }, stepContext);
    const cacheKey = `${machine} ${JSON.stringify([migratedState?.value, migratedState?.history])}`;
    if (!isResolvable.has(cacheKey)) {
      isResolvable.set(
        cacheKey,
        migratedState !== undefined && release.machines.get(machine)!.hasState(migratedState),
      );
    }
    if (isResolvable.get(cacheKey) === true) continue;
    const machineAndState = `${machine} in ${JSON.stringify(state.value)}`;
    counts[machineAndState] = (counts[machineAndState] ?? 0) + 1;
  }
  return counts;
}

function tryMigrate(
  release: MachineRelease,
  versionedState: Parameters<typeof migrateState>[1],
  stepContext: StepContext,
): PackedState | undefined {
  try {
    return migrateState(release, versionedState, stepContext);
  } catch {
    return undefined;
  }
}

/** Returns the reason to reject an upgrade to `version`, or undefined if there is none. */
export function upgradeProblem(version: number, counts: IncompatibleCounts): string | undefined {
  const entries = Object.entries(counts);
  if (entries.length === 0) return undefined;
  const total = entries.reduce((sum, [, count]) => sum + count, 0);
  const breakdown = entries
    .map(([machineAndState, count]) => `${count} of ${machineAndState}`)
    .join(', ');
  const remedy = 'keep these states in the machine, or `migrate` them to others';
  const summary = `${total} instance${total === 1 ? '' : 's'}: ${breakdown}`;
  return `version ${version} does not have the states of ${summary}; ${remedy}`;
}
