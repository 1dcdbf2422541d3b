/** Parses an operator's request to change the plan, and turns it into an event for the planner. */

import { validateAddress } from '../../../../actors/transport/address.js';
import {
  overlap,
  reassignRange,
  type ShardRange,
  type Shards,
  subtractRange,
} from '../shardable/shardRanges.js';
import { uncomparedGroups } from '../shards/identity/provisionalPlan.js';
import { planErrors } from '../shards/planErrors.js';
import type { ShardsEvent } from '../shards/planning/nextConfiguration.js';
import { validatePlanEvent } from '../shards/planning/validatePlanEvent.js';
import type { ShardGroups } from '../shards/shardConfiguration.js';
import { type ClusterSurvey } from './fetchGroupStates.js';
import { firstGroup, groupName } from './groupName.js';

/** A change of the plan that an operator may request. The other plan events are internal. */
export type PlanRequest =
  | Extract<ShardsEvent, { type: 'join' | 'leave' | 'move' | 'lose' | 'rebalance' | 'limit' }>
  | { readonly type: 'cancel' };

const requestTypes: readonly unknown[] = [
  'join',
  'leave',
  'move',
  'rebalance',
  'cancel',
  'limit',
  'lose',
] satisfies PlanRequest['type'][];

const exampleEvent = '{"type":"join","groups":{"main/2":["10.0.0.4:7101"]}}';

/** Parses the JSON of RAFTCHART PLAN. Returns the request, or a one-line validation error. */
export function decodePlanRequest(text: string, cluster: string): PlanRequest | string {
  const request = parseRequest(text) as PlanRequest | undefined;
  if (request === undefined) return `a change of the plan is JSON, such as ${exampleEvent}`;
  if (!requestTypes.includes(request.type))
    return `type: give ${requestTypes.join(', ')}, as in ${exampleEvent}`;
  if (request.type === 'cancel') return { type: 'cancel' };
  const error = validatePlanEvent(request);
  if (error !== undefined) return error;
  if (request.type === 'lose') return { type: 'lose', groups: request.groups };
  return (request.type === 'join' && validateJoiningGroups(request.groups, cluster)) || request;
}

function validateJoiningGroups(groups: ShardGroups, cluster: string): string | undefined {
  for (const [name, servers] of Object.entries(groups)) {
    if (firstGroup(name) !== cluster)
      return `${name} is not a group name of this cluster, such as ${groupName(cluster, 2)}`;
    const areAddressesValid = servers.every((address) => validateAddress(address) === undefined);
    if (servers.length === 0 || !areAddressesValid)
      return `${name}: name its servers, as host:port`;
  }
  return undefined;
}

/** Parses a request without validating it. Returns undefined for invalid JSON and for `null`. */
export function parseRequest(text: string): unknown {
  try {
    return JSON.parse(text) ?? undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the plan event for a request, or a one-line reason why the change cannot succeed. A move
 * to or from an unresponsive group would block its slots, so such changes are rejected.
 */
export function planEventFor(request: PlanRequest, survey: ClusterSurvey): ShardsEvent | string {
  switch (request.type) {
    case 'move':
      return validateMove(request, survey) ?? request;
    case 'leave':
      return validateLeave(request.groups, survey) ?? request;
    case 'lose':
      return loseEvent(request.groups, survey);
    case 'cancel':
      return cancelEvent(survey);
    case 'rebalance': {
      const [silentGroup] = silentGroups(survey);
      return silentGroup === undefined ? request : planErrors.groupUnreachable(silentGroup);
    }
    default:
      return request;
  }
}

/** Returns the groups of the plan that did not respond. */
export function silentGroups({ responses }: ClusterSurvey): readonly string[] {
  return [...responses].flatMap(([name, response]) => ('error' in response ? name : []));
}

function validateMove(
  move: Shards & { readonly group: string },
  survey: ClusterSurvey,
): string | undefined {
  if (silentGroups(survey).includes(move.group)) return planErrors.groupUnreachable(move.group);
  for (const response of survey.responses.values()) {
    const openMoves = 'status' in response ? response.status.open : [];
    const openMove = openMoves.find((other) => overlap(other, move));
    if (openMove === undefined) continue;
    const slotsLabel = `slots ${openMove.first} to ${openMove.last}`;
    return `${slotsLabel} are migrating to ${openMove.to}; wait until that move has ended`;
  }
  return undefined;
}

function validateLeave(groups: readonly string[], survey: ClusterSurvey): string | undefined {
  const silent = silentGroups(survey);
  const silentLeavingGroup = groups.find((name) => silent.includes(name));
  if (silentLeavingGroup !== undefined) {
    const hint = 'if it is lost for good, add --accept-loss: its data is then lost too';
    return `${planErrors.groupUnreachable(silentLeavingGroup)}; ${hint}`;
  }
  const { planner = '', groups: activeGroups } = survey.plan;
  if (!groups.includes(planner)) return undefined;
  const successor = Object.keys(activeGroups).find((name) => !groups.includes(name));
  if (successor === undefined || !silent.includes(successor)) return undefined;
  return `${planErrors.groupUnreachable(successor)}, since it would take over the plan`;
}

function loseEvent(groups: readonly string[], survey: ClusterSurvey): ShardsEvent | string {
  const { plan, responses } = survey;
  const silent = silentGroups(survey);
  const respondingGroup = groups.find((name) => responses.has(name) && !silent.includes(name));
  if (respondingGroup !== undefined)
    return `${respondingGroup} responds, so remove it without --accept-loss`;
  const survives = (name: string) => !groups.includes(name);
  const survivors = Object.keys(plan.groups).filter(survives);
  const reinstate = survivors.length > 0 ? [] : Object.keys(plan.leaving ?? {}).filter(survives);
  const planner = [plan.planner ?? '', ...survivors, ...reinstate].find(survives);
  const neededError = (name: string, reason: string) => {
    const command = `raftchart shards remove ${[...groups, name].join(' ')} --accept-loss`;
    const advice = `if it is lost as well, run "${command}"`;
    return `${planErrors.groupUnreachable(name)}, since ${reason}; ${advice}`;
  };
  if (planner !== undefined && silent.includes(planner))
    return neededError(planner, 'it has to change the plan');
  const response = responses.get(planner ?? '');
  const uncompared =
    response !== undefined && 'status' in response
      ? uncomparedGroups(planner!, response.status).filter(survives)
      : [];
  const neededGroup = uncompared.find((name) => silent.includes(name));
  if (neededGroup !== undefined)
    return neededError(neededGroup, `${planner} was recovered and has to compare plans with it`);
  return { type: 'lose', groups, ...(reinstate.length > 0 && { reinstate }) };
}

function cancelEvent(survey: ClusterSurvey): ShardsEvent | string {
  const silent = silentGroups(survey);
  if (silent.length > 1)
    return `${silent.join(' and ')} do not answer, so the owners of their slots are unknown`;
  return { type: 'cancel', number: survey.plan.number, owners: currentOwners(survey) };
}

/**
 * Returns the slots that each responding group owns. A slot that a destination has accepted belongs
 * to that destination, even if its source has not ended the move yet. If exactly one group is
 * silent, that group owns all other slots.
 */
export function currentOwners(survey: ClusterSurvey): readonly ShardRange[] {
  const [silentGroup, ...otherSilent] = silentGroups(survey);
  const inferredRanges =
    silentGroup === undefined || otherSilent.length > 0
      ? []
      : survey.plan.ranges.map((range) => ({ ...range, group: silentGroup }));
  const statuses = [...survey.responses].flatMap(([group, response]) =>
    'status' in response ? { group, ...response.status } : [],
  );
  const inFlight = statuses.flatMap(({ group, open }) =>
    open.map(({ first, last }) => ({ first, last, group })),
  );
  const settledRanges = statuses.flatMap(({ group, owned, open }) =>
    open.reduce(subtractRange, owned).map(({ first, last }) => ({ first, last, group })),
  );
  return [...inferredRanges, ...inFlight, ...settledRanges].reduce<readonly ShardRange[]>(
    reassignRange,
    [],
  );
}
