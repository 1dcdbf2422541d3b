/**
 * Fetches a cluster's membership from its servers. The newest configuration wins, and the leader's
 * view breaks ties.
 */
import type { MembersReport } from '../../../actors/membersFormat.js';
import type { FollowerStatus } from '../../../actors/observing/status.js';
import type { Address } from '../../../actors/transport/address.js';
import type { ServerId } from '../../../machines/entry.js';
import type { KvReport } from '../../../services/kv/kvReport.js';
import { addressText } from '../../optionValues.js';
import { Refusal } from '../../refusal.js';
import { askRedis, assertNoError } from '../askRedis.js';
import type { GroupOptions } from '../groups/groupsOf.js';
import type { RedisReply } from '../redisReplies.js';

export interface MembersView extends MembersReport {
  /** The server that reported this view. */
  readonly from: Address;
  /** The replication progress of the followers; empty unless the leader reported it. */
  readonly followers: Readonly<Record<ServerId, FollowerStatus>>;
}

const answerMs = 2_000;

/** Queries all servers. Rejects with a {@link Refusal} if none responds. */
export async function membersView(options: GroupOptions): Promise<MembersView> {
  const { connect } = options;
  const asked = await Promise.allSettled(connect.map((address) => viewOf(address, options)));
  const views = asked.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  const [best] = views.sort((a, b) => b.index - a.index || sizeOf(b) - sizeOf(a));
  if (best !== undefined) return best;
  throw (asked.find((one) => one.status === 'rejected') as PromiseRejectedResult).reason;
}

/** Only a leader reports followers. */
const sizeOf = ({ followers }: MembersView): number => Object.keys(followers).length;

/**
 * Returns the optional group argument of a command. Servers of earlier releases do not accept one.
 */
export const named = (group: string | undefined): readonly string[] =>
  group === undefined ? [] : [group];

async function viewOf(from: Address, { password, group }: GroupOptions): Promise<MembersView> {
  const commands = [
    ['RAFTCHART', 'MEMBERS', ...named(group)],
    ['RAFTCHART', 'STATUS', ...named(group)],
  ];
  const [members, status] = await askRedis(from, commands, password, answerMs);
  if (members!.type === 'error' && /unknown (?:sub)?command/u.test(members!.text)) {
    const which = `the server at ${addressText(from)}`;
    throw new Refusal(`${which} runs a release without membership changes; upgrade it first`);
  }
  assertNoError(from, members!);
  const { followers } = parsed(status!) as KvReport;
  return { ...(parsed(members!) as MembersReport), from, followers };
}

function parsed(reply: RedisReply): unknown {
  return JSON.parse(reply.type === 'bytes' ? new TextDecoder().decode(reply.bytes) : '{}');
}

/** Returns whether no change is in progress and the latest configuration is committed. */
export function isSettled({ wanted, isCommitted }: MembersReport): boolean {
  return wanted.length === 0 && isCommitted;
}

/** Returns the voters as they will be once any change in progress completes. */
export function votersIn({ members, wanted }: MembersReport): readonly ServerId[] {
  if (wanted.length > 0) return wanted;
  return members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}
