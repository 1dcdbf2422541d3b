/** Parses and validates the JSON argument of RAFTCHART PLAN. */
import { parseAddress } from '../../../actors/transport/address.js';
import type { ShardsEvent } from '../../shards/nextConfiguration.js';
import { flawOf } from '../../shards/planning/flawOf.js';
import { firstGroup, groupName } from './groupName.js';

const exampleEvent = '{"type":"join","groups":{"main/2":["10.0.0.4:7101"]}}';

/** The event types that operators may send. The others are internal. */
const operatorEventTypes = new Set<unknown>(['join', 'leave', 'move', 'lose']);

/** Returns the event, or a one-line validation error. */
export function decodePlanEvent(text: string, cluster: string): ShardsEvent | string {
  const event = parseJson(text);
  if (event === undefined) return `a change of the plan is JSON, such as ${exampleEvent}`;
  if (!operatorEventTypes.has(event.type))
    return `type: give join, leave, move or lose, as in ${exampleEvent}`;
  const error = flawOf(event);
  if (error !== undefined) return error;
  return (
    (event.type === 'join' ? validateJoiningGroups(event.groups, cluster) : undefined) ?? event
  );
}

function validateJoiningGroups(
  groups: Readonly<Record<string, readonly string[]>>,
  cluster: string,
): string | undefined {
  for (const [name, servers] of Object.entries(groups)) {
    const isOfCluster = firstGroup(name) === cluster;
    if (!isOfCluster)
      return `${name} is not a group name of this cluster, such as ${groupName(cluster, 2)}`;
    const areAddressesValid = servers.every((address) => parseAddress(address) !== undefined);
    if (servers.length === 0 || !areAddressesValid)
      return `${name}: name its servers, as host:port`;
  }
  return undefined;
}

function parseJson(text: string): ShardsEvent | undefined {
  try {
    return (JSON.parse(text) as ShardsEvent | null) ?? undefined;
  } catch {
    return undefined;
  }
}
