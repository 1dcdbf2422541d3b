/**
 * Selects the groups to which a membership command applies: by default, all that the processes
 * host.
 */
import type { MembersChange } from '../../../actors/membersFormat.js';
import type { ServerId } from '../../../machines/entry.js';
import { groupNumber } from '../../../services/kv/hosting/groupName.js';
import { fetchReports, firstError, type ServersOptions } from '../serverReports.js';
import { groupAddresses } from './groupPorts.js';

const replyTimeoutMs = 2_000;

export interface GroupOptions extends ServersOptions {
  /** Default: all groups that the processes host. */
  readonly group?: string;
}

/**
 * Returns the group names, or `[undefined]` for an unsharded cluster. Rejects with a `CliError` if
 * no server responds.
 */
export async function selectGroups(
  options: GroupOptions,
): Promise<readonly (string | undefined)[]> {
  if (options.group !== undefined) return [options.group];
  const results = await fetchReports(options, replyTimeoutMs);
  const names = results.flatMap(({ report }) => Object.keys(report?.groups ?? {}));
  if (names.length > 0) return [...new Set(names)];
  if (results.some(({ report }) => report !== undefined)) return [undefined];
  throw firstError(results)!;
}

/** Adapts a membership change, given with the first group's ports, to the ports of `group`. */
export function changeForGroup(group: string | undefined, change: MembersChange): MembersChange {
  const number = groupNumber(group ?? '');
  const translate = (servers: Readonly<Record<ServerId, string>> | undefined) =>
    servers === undefined ? {} : groupAddresses(servers, number);
  const { add, move, remove } = change;
  return {
    ...(add && { add: translate(add) }),
    ...(remove && { remove }),
    ...(move && { move: translate(move) }),
  };
}
