/**
 * The client side of an upgrade. It switches the log to a new version of the machines, provided
 * that every instance is compatible with that version. `upgrader.ts` is the server side.
 */

import type { CallOptions } from '../../../actors/client/asyncClient.js';
import { decodeRejection } from '../model/rejectionCodec.js';
import { toStored } from '../model/state/commandCodec.js';
import { FitCheck, type UpgradeCheckResult, type UpgradeQuery } from '../step/adapting/fitCheck.js';
import { checkCallOptions } from './checkOptions.js';
import { type ActorConnection, groupsOf } from './followChanges.js';
import { sendRequest } from './sendRequest.js';

/**
 * Upgrades all groups to a new machine version. First checks their instances in small batches, so
 * that no server blocks, and then proposes the upgrade in one group after another. Instances that
 * change meanwhile are checked again when it is applied. Resolves once all instances are adapted.
 */
export async function upgrade(
  connection: ActorConnection,
  target: number,
  options?: CallOptions,
): Promise<void> {
  checkCallOptions('upgrade', options);
  const callOptions = { ...options };
  const query = (group: ActorConnection, page: number): Promise<UpgradeCheckResult> =>
    sendRequest(group, 'query', { upgrade: target, page } satisfies UpgradeQuery, callOptions);
  const check = new FitCheck();
  const checkedRevisions = new Map<ActorConnection, number>();
  for (const group of await groupsOf(connection)) {
    let slice = await query(group, 0);
    checkedRevisions.set(group, slice.version);
    check.addFindings(slice);
    while (slice.next !== undefined) check.addFindings((slice = await query(group, slice.next)));
    check.endGroup(slice.room);
  }
  const refusal = check.refusalOf(target);
  if (refusal !== undefined) throw decodeRejection({ error: refusal, reason: 'unfit' });
  for (const [group, since] of checkedRevisions) {
    // Each repetition of the command adapts another batch of instances.
    const command = toStored({ kind: 'upgrade', release: target, since });
    do await sendRequest(group, 'execute', command, callOptions);
    while ((await query(group, 0)).isAdapting === true);
  }
}
