/**
 * Handles the RAFTCHART PLAN requests that involve all groups, instead of just the planner:
 * - `{"type":"locate","groups":{"main/2":["host:port"]}}`
 * - `{"type":"repair","groups":["main/2"]}`
 *
 * A `join` is treated as a `locate` if the group is already in the plan, but does not respond at
 * the addresses listed there.
 */
import { validateAddress } from '../../../../actors/transport/address.js';
import { validatePlanEvent } from '../shards/planning/validatePlanEvent.js';
import type { ShardGroups } from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import { withTimeout } from './fetchGroupStates.js';
import { parseRequest } from './planRequests.js';
import { type PlanCallback, probeTimeoutMs, relocate } from './relocation.js';
import { repairGroups, type ShardsCheckOptions } from './shardsCheck.js';

export type RepairRequest =
  | { readonly type: 'locate'; readonly groups: ShardGroups }
  | { readonly type: 'repair'; readonly groups: readonly string[] };

type Request = RepairRequest | { readonly type: 'join'; readonly groups: ShardGroups };

/** Runs the request in the JSON `text`, or calls `otherwise` if it is of another kind. */
export function runRepairRequest(
  access: ShardsCheckOptions,
  text: string,
  done: PlanCallback,
  otherwise: () => void,
): void {
  const request = parseRequest(text) as Request | undefined;
  if (request?.type === 'repair') {
    const { groups } = request;
    if (!Array.isArray(groups) || groups.length === 0) return done('repair: name a group at least');
    return repairGroups(access, [...new Set(groups)], done);
  }
  if (request?.type !== 'locate' && request?.type !== 'join') return otherwise();
  const error = validatePlanEvent(request) ?? validateAddresses(request.groups);
  if (request.type === 'locate')
    return error === undefined ? relocate(access, request.groups, done) : done(error);
  const [name = '', ...others] = error === undefined ? Object.keys(request.groups) : [];
  const isMember = Object.hasOwn(access.plan().groups, name) && request.groups[name]!.length > 0;
  if (!isMember || others.length > 0) return otherwise();
  const onStatus = (status: ShardStatus | undefined) =>
    status === undefined ? relocate(access, request.groups, done) : otherwise();
  access.peers.status(name, withTimeout(access.clock, probeTimeoutMs, onStatus));
}

function validateAddresses(groups: ShardGroups): string | undefined {
  const isInvalid = (address: string) => validateAddress(address) !== undefined;
  const [name] = Object.entries(groups).find(([, servers]) => servers.some(isInvalid)) ?? [];
  return name && `${name}: name its servers, as host:port`;
}
