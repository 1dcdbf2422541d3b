/**
 * Selects the groups to which a membership command applies. By default, these are all groups that
 * the server processes host.
 */
import type { MembersChange } from '../../../actors/membersFormat.js';
import type { ServerId } from '../../../machines/entry.js';
import { groupNumber } from '../../../services/kv/hosting/groupName.js';
import { fetchReports, firstError, type ServersOptions } from '../serverReports.js';
import { groupAddresses } from './groupPorts.js';

const replyTimeoutMs = 2_000;

export interface GroupOptions extends ServersOptions {
  /** The group to which the command applies. Default: all groups that the processes host. */
  readonly group?: string;
}

/**
 * Returns the names of the groups to which the command applies, or `[undefined]` for an unsharded
 * cluster. Rejects with a `CliError` if no server responds.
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

/**
 * Translates the ports in a membership change from those of the first group to those of `group`.
 */
export function changeForGroup(group: string | undefined, change: MembersChange): MembersChange {
  const targetGroupNumber = groupNumber(group ?? '');
  const translatePorts = (servers: Readonly<Record<ServerId, string>> | undefined) =>
    servers === undefined ? {} : groupAddresses(servers, targetGroupNumber);
  const { add, move, remove } = change;
  return {
    ...(add && { add: translatePorts(add) }),
    ...(remove && { remove }),
    ...(move && { move: translatePorts(move) }),
  };
}
