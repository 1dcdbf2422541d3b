/**
 * Amendments: the changes of the plan that record identities, addresses and reconciliations
 * (`groupIdentity.ts`). They never reassign a shard in the plan, and need feature level 4.
 */

import { memberNames } from '../identity/groupIdentity.js';
import { type OwnershipReport, reconcileOwners } from '../identity/reconcileOwners.js';
import {
  identityRecord,
  incarnationOf,
  incarnationsOf,
  isMember,
  pendingRecoveryOf,
  plannedIdOf,
  recoveryFields,
  type ShardConfiguration,
  type ShardGroups,
} from '../shardConfiguration.js';

export type PlanAmendment =
  /** Records the ids of groups. An id that is already recorded is never replaced. */
  | { readonly type: 'identify'; readonly ids: Readonly<Record<string, string>> }
  /** Replaces the addresses of groups, and starts a new epoch. */
  | { readonly type: 'relocate'; readonly groups: ShardGroups; readonly epoch: string }
  /** Pauses all moves. `plan` is the highest plan number that the sender found in any group. */
  | { readonly type: 'reconcile'; readonly plan: number }
  /** Ends the pause that began with plan number `seeking`, given every group's report. */
  | {
      readonly type: 'reconciled';
      readonly seeking: number;
      readonly reports: Readonly<Record<string, OwnershipReport>>;
    };

type AmendmentOf<T extends PlanAmendment['type']> = Extract<PlanAmendment, { type: T }>;
type Change = Partial<ShardConfiguration> | string;

/** Returns the next configuration, or the reason why the amendment is rejected. */
export function amendPlan(
  latest: ShardConfiguration,
  amendment: PlanAmendment,
): ShardConfiguration | string {
  const change = changeFor(latest, amendment);
  if (typeof change === 'string') return change;
  const changed = { ...latest, ...change, passedOnBy: undefined, number: latest.number + 1 };
  const fields = Object.entries(changed).filter(([, value]) => value !== undefined);
  return Object.fromEntries(fields) as unknown as ShardConfiguration;
}

function changeFor(latest: ShardConfiguration, amendment: PlanAmendment): Change {
  switch (amendment.type) {
    case 'identify':
      return applyIdentify(latest, amendment);
    case 'relocate':
      return applyRelocate(latest, amendment);
    case 'reconcile':
      return amendment.plan === latest.number
        ? recoveryFields({ pendingRecovery: latest.number + 1 })
        : 'the plan has changed meanwhile';
    default:
      return applyReconciled(latest, amendment);
  }
}

function applyIdentify(latest: ShardConfiguration, { ids }: AmendmentOf<'identify'>): Change {
  const records = Object.entries(ids)
    .filter(([group]) => isMember(latest, group) && plannedIdOf(latest, group) === undefined)
    .map(([group, id]) => [group, identityRecord(id, incarnationOf(latest, group))]);
  if (records.length === 0) return 'the ids are already recorded';
  return { identities: { ...latest.identities, ...Object.fromEntries(records) } };
}

function applyRelocate(latest: ShardConfiguration, amendment: AmendmentOf<'relocate'>): Change {
  const withNewAddresses = (groups: ShardGroups) =>
    Object.fromEntries(
      Object.entries(groups).map(([name, servers]) => [name, amendment.groups[name] ?? servers]),
    );
  const { groups, leaving, lost } = latest;
  return {
    groups: withNewAddresses(groups),
    leaving: leaving && withNewAddresses(leaving),
    lost: lost && withNewAddresses(lost),
    epoch: amendment.epoch,
  };
}

function applyReconciled(latest: ShardConfiguration, amendment: AmendmentOf<'reconciled'>): Change {
  const { seeking: recoveryNumber, reports } = amendment;
  if (recoveryNumber !== pendingRecoveryOf(latest)) return 'no such reconciliation is in progress';
  const missingGroup = memberNames(latest).find((name) => !Object.hasOwn(reports, name));
  if (missingGroup !== undefined) return `${missingGroup} has not reported its shards`;
  const { ranges, reconciled } = reconcileOwners(latest.ranges, reports);
  const [incarnations, identities] = [{ ...incarnationsOf(latest) }, { ...latest.identities }];
  for (const group of Object.keys(reconciled.groups)) {
    const [id, incarnation] = [plannedIdOf(latest, group), incarnationOf(latest, group) + 1];
    incarnations[group] = incarnation;
    if (id !== undefined) identities[group] = identityRecord(id, incarnation);
  }
  const lastRecovery = { number: latest.number + 1, ranges, reconciled };
  return {
    ...recoveryFields({ pendingRecovery: undefined, lastRecovery, incarnations }),
    identities,
  };
}
