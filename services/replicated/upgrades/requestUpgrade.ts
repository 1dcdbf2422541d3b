/**
 * The client side of an upgrade. It switches the log to a new version of the machines, provided
 * that every instance is compatible with that version. `upgrader.ts` is the server side.
 */

import type { CallOptions } from '../../../actors/client/asyncClient.js';
import type { MemorySize } from '../../operations/memory/processMemory.js';
import { type ActorConnection, groupsOf } from '../changes/followChanges.js';
import { decodeRejection } from '../rejectionCodec.js';
import { rejectionTextOf, sendRequest } from '../sendRequest.js';
import { toStored } from '../state/commandCodec.js';
import { addGrowth, describeShortage, noGrowth, type Room } from './migrationGrowth.js';

/** A query that scans one batch of the instance table for instances that block an upgrade. */
export interface UpgradeQuery {
  readonly upgrade: number;
  /** The page of the instance table to start at: 0, or `next` from the previous response. */
  readonly page: number;
}

export interface UpgradeCheckResult {
  /** The sequence number of the latest change to any instance, at the time of this response. */
  readonly version: number;
  /** The page at which the next query starts. Absent once the whole table has been scanned. */
  readonly next?: number;
  /** Set if the log is already at the new version, but some instances are not yet upgraded. */
  readonly isAdapting?: true;
  /** What the upgrade adds to the memory of this batch, and what it may add to the whole group. */
  readonly growth?: MemorySize;
  readonly room?: Room | undefined;
  /** The counts of unfit instances by label: `order in "packing"`, and a line with any reason. */
  readonly unfit: Readonly<Record<string, number>>;
  /** The keys of the first few instances for each label. Older servers do not send them. */
  readonly keys?: Readonly<Record<string, readonly string[]>>;
}

/** An upgrade error lists at most `labelsMax` problems, with `keysMax` example keys for each. */
const keysMax = 5;
const labelsMax = 20;

/**
 * Upgrades all groups to a new machine version. First checks their instances in small batches, so
 * that no server blocks, and then proposes the upgrade in one group after another. Instances that
 * change meanwhile are checked again when it is applied. Resolves once all instances are adapted.
 */
export async function upgrade(
  connection: ActorConnection,
  release: number,
  options?: CallOptions,
): Promise<void> {
  const callOptions = { ...options };
  const groups = await groupsOf(connection);
  const check = async (group: ActorConnection, page: number) => {
    const query: UpgradeQuery = { upgrade: release, page };
    return sendRequest<UpgradeCheckResult>(group, 'query', query, callOptions);
  };
  const incompatibilities = new IncompatibilityList();
  const checkedVersions = new Map<ActorConnection, number>();
  let shortage: string | undefined;
  for (const group of groups) {
    let growth = noGrowth;
    for (let page: number | undefined = 0; page !== undefined; ) {
      const response: UpgradeCheckResult = await check(group, page);
      if (page === 0) checkedVersions.set(group, response.version);
      for (const [label, count] of Object.entries(response.unfit))
        incompatibilities.add(label, count, response.keys?.[label] ?? []);
      growth = addGrowth(growth, response.growth ?? noGrowth);
      page = response.next;
      if (page === undefined) shortage ??= describeShortage(growth, response.room);
    }
  }
  const problem = incompatibilities.describe(release) ?? shortage;
  if (problem !== undefined) throw decodeRejection({ error: problem, reason: 'unfit' });
  for (const [group, since] of checkedVersions) {
    // Each repetition of the command adapts another batch of instances.
    const command = toStored({ kind: 'upgrade', release, since });
    do await sendRequest(group, 'execute', command, callOptions).catch(rethrowUpgradeError);
    while ((await check(group, 0)).isAdapting === true);
  }
}

/** Rethrows an error from a log below feature level 7, as RAFT_VERSION if instances do not fit. */
function rethrowUpgradeError(cause: unknown): never {
  const refusal = rejectionTextOf(cause, 'incompatibleInstances');
  if (refusal === undefined) throw cause;
  throw decodeRejection({ error: refusal, reason: 'unfit' });
}

export class IncompatibilityList {
  readonly unfit: Record<string, number> = {};
  readonly keys: Record<string, readonly string[]> = {};

  add(label: string, count: number, keys: readonly string[]): void {
    this.unfit[label] = (this.unfit[label] ?? 0) + count;
    this.keys[label] = (this.keys[label] ?? []).concat(keys).slice(0, keysMax);
  }

  /** Returns the reason to refuse an upgrade to `version`, or undefined if there is none. */
  describe(version: number): string | undefined {
    const labels = Object.keys(this.unfit);
    const missingStateLabels = labels.filter((label) => !label.includes('\n'));
    const otherLabels = labels.filter((label) => label.includes('\n'));
    const remedy = 'keep these states in the machine, or `migrate` them to others';
    const missingStateList = this.#list(missingStateLabels, ' ', ', ');
    const lines = [
      missingStateLabels.length > 0 &&
        `version ${version} does not have the states of ${missingStateList}; ${remedy}`,
      otherLabels.length > 0 &&
        `version ${version} cannot take over ${this.#list(otherLabels, '\n- ', '\n- ')}`,
    ];
    return labels.length === 0 ? undefined : lines.filter((line) => line !== false).join('\n');
  }

  #list(labels: readonly string[], opening: string, separator: string): string {
    const total = labels.reduce((sum, label) => sum + this.unfit[label]!, 0);
    const items = labels.slice(0, labelsMax).map((label) => {
      const [subject, ...reason] = label.split('\n');
      const [count, keys] = [this.unfit[label]!, this.keys[label]!];
      const names = keys.map((key) => JSON.stringify(key)).concat(count > keys.length ? '…' : []);
      const keyText = keys.length === 0 ? '' : ` (${names.join(', ')})`;
      const reasonText = reason.length === 0 ? '' : `: ${reason.join(' ')}`;
      return `${count} of ${subject}${keyText}${reasonText}`;
    });
    if (labels.length > labelsMax) items.push('and others');
    return `${total} instance${total === 1 ? '' : 's'}:${opening}${items.join(separator)}`;
  }
}
