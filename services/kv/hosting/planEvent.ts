/** Parses and validates the JSON argument of RAFTCHART PLAN. */
import { parseAddress } from '../../../actors/transport/address.js';
import type { ShardsEvent } from '../../shards/nextConfiguration.js';
import { flawOf } from '../../shards/planning/flawOf.js';
import { firstGroup, groupName } from './groupName.js';

const example = '{"type":"join","groups":{"main/2":["10.0.0.4:7101"]}}';

/** The event types that operators may send. The others are internal. */
const forPeople = new Set<unknown>(['join', 'leave', 'move', 'lose']);

/** Returns the event, or a one-line validation error. */
export function decodeEvent(text: string, cluster: string): ShardsEvent | string {
  const event = parsed(text);
  if (event === undefined) return `a change of the plan is JSON, such as ${example}`;
  if (!forPeople.has(event.type)) return `type: give join, leave, move or lose, as in ${example}`;
  const flaw = flawOf(event);
  if (flaw !== undefined) return flaw;
  return (event.type === 'join' ? flawOfNewcomers(event.groups, cluster) : undefined) ?? event;
}

function flawOfNewcomers(
  groups: Readonly<Record<string, readonly string[]>>,
  cluster: string,
): string | undefined {
  for (const [name, servers] of Object.entries(groups)) {
    const isOfCluster = firstGroup(name) === cluster;
    if (!isOfCluster)
      return `${name} is not a group name of this cluster, such as ${groupName(cluster, 2)}`;
    const isPlaces = servers.every((one) => parseAddress(one) !== undefined);
    if (servers.length === 0 || !isPlaces) return `${name}: name its servers, as host:port`;
  }
  return undefined;
}

function parsed(text: string): ShardsEvent | undefined {
  try {
    return (JSON.parse(text) as ShardsEvent | null) ?? undefined;
  } catch {
    return undefined;
  }
}
