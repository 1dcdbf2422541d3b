/**
 * Fetches a cluster's membership from its servers. If the servers disagree, the newest
 * configuration is used. If several servers report that configuration, the leader's report is
 * preferred.
 */

import type { MembersReport } from '../../../actors/membersFormat.js';
import type { FollowerStatus } from '../../../actors/observing/status.js';
import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import { decoder } from '../../../actors/wire/utf8.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { KvReport } from '../../../services/platform/host/group/serverReport.js';
import { CliError } from '../../cliError.js';
import { errorCodeOf } from '../client/errorCodes.js';
import { assertNoError, sendRedisCommands } from '../client/redisClient.js';
import type { RedisReply } from '../client/resp.js';
import type { GroupOptions } from '../client/selectGroups.js';

export interface MembersView extends MembersReport {
  /** The address of the server that reported this membership. */
  readonly from: Address;
  /** The replication progress of the followers; empty unless the leader reported it. */
  readonly followers: Readonly<Record<ServerId, FollowerStatus>>;
}

const replyTimeoutMs = 2_000;

/** Queries all servers. Rejects with a {@link CliError} if none responds. */
export async function fetchMembersView(options: GroupOptions): Promise<MembersView> {
  const { connect, group } = options;
  if (connect.length === 0)
    throw new CliError(`no server of ${group} responds: start them, or name one with --connect`);
  const results = await Promise.allSettled(
    connect.map((address) => fetchViewFrom(address, options)),
  );
  const views = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const [newestView] = views.sort(
    (a, b) => b.index - a.index || followerCount(b) - followerCount(a),
  );
  if (newestView !== undefined) return newestView;
  throw (results.find((result) => result.status === 'rejected') as PromiseRejectedResult).reason;
}

/** The number of followers in a report. It is 0 unless the report comes from the leader. */
const followerCount = ({ followers }: MembersView): number => Object.keys(followers).length;

async function fetchViewFrom(
  from: Address,
  { group, ...access }: GroupOptions,
): Promise<MembersView> {
  // Name the group only if one is given, because older releases do not accept that argument.
  const groupArgs = group === undefined ? [] : [group];
  const commands = ['MEMBERS', 'STATUS'].map((name) => ['RAFTCHART', name, ...groupArgs]);
  const [members, status] = await sendRedisCommands(from, commands, access, replyTimeoutMs);
  const code = members!.type === 'error' ? errorCodeOf(members!.text) : undefined;
  if (code === 'UNKNOWN_COMMAND' || code === 'UNKNOWN_SUBCOMMAND') {
    const serverLabel = `the server at ${addressText(from)}`;
    throw new CliError(
      `${serverLabel} runs a release without membership changes; upgrade it first`,
    );
  }
  assertNoError(from, members!);
  const { followers } = parseJsonReply(status!) as KvReport;
  return { ...(parseJsonReply(members!) as MembersReport), from, followers };
}

function parseJsonReply(reply: RedisReply): unknown {
  return JSON.parse(reply.type === 'bytes' ? decoder.decode(reply.bytes) : '{}');
}

/** Returns whether no change is in progress and the latest configuration is committed. */
export function isSettled({ wanted, isCommitted }: MembersReport): boolean {
  return wanted.length === 0 && isCommitted;
}

/** Returns the voters as they will be once any change in progress completes. */
export function targetVoters({ members, wanted }: MembersReport): readonly ServerId[] {
  if (wanted.length > 0) return wanted;
  return members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}
