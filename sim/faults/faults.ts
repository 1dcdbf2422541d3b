/** Maps each fault kind to its implementation. */

import { type Halves, isQuorum } from '../../machines/state/quorum.js';
import type { Heal } from '../heal.js';
import type { MembershipTracker } from '../membershipTracker.js';
import { dataLossFaults } from './dataLossFaults.js';
import type { FaultKind } from './fault.js';
import type { FaultContext, FaultRules, FaultTable } from './faultContext.js';
import { hostFaults } from './hostFaults.js';
import { networkFaults } from './networkFaults.js';

/** The order of the kinds matters: it determines which schedules a search generates from a seed. */
export const faultRules: FaultTable = { ...networkFaults, ...hostFaults, ...dataLossFaults };

/** The fault kinds within Raft's fault model, under which all invariants must hold. */
export const survivableKinds: readonly FaultKind[] = (
  Object.keys(faultRules) as FaultKind[]
).filter((kind) => faultRules[kind].expected !== 'outside');

/**
 * Whether a fault may be injected. Together with earlier faults, the fault must leave the durable
 * state of a majority intact. This requirement applies to every voter set that the cluster may
 * need.
 */
export function isSurvivable(
  { fault, host, hosts }: Pick<FaultContext, 'fault' | 'host' | 'hosts'>,
  members: MembershipTracker,
): boolean {
  const destroyedHosts =
    (faultRules[fault.kind] as FaultRules).destroysStateOf?.({ fault, host, hosts }) ?? [];
  if (destroyedHosts.length === 0) return true;
  const intactHosts = hosts.filter(
    (other) => !other.folder.hasLostState && !destroyedHosts.includes(other),
  );
  const hasIntactQuorum = (voterSets: Halves) =>
    isQuorum(voterSets, (id) => intactHosts.some((other) => other.id === id));
  // Keep a majority of the initial members intact. Otherwise the ones that bootstrap again could
  // form a separate cluster.
  if (fault.kind === 'rejoin' && !hasIntactQuorum([members.founders])) return false;
  return (
    destroyedHosts.every(({ folder }) => folder.hasLostState) ||
    hasIntactQuorum(members.voterSetsOf(hosts))
  );
}

export function beginFault(context: FaultContext): Heal {
  return (faultRules[context.fault.kind] as FaultRules).begin(context);
}
