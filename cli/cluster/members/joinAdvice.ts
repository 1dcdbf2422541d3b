/** Builds the commands that `serve --join` suggests. Each must work exactly as printed. */
import type { MembersReport } from '../../../actors/membersFormat.js';
import {
  type Address,
  addressText,
  isSameAddress,
  parseAddress,
} from '../../../actors/transport/address.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { raftPortOffset } from '../../optionValues.js';
import { nextServerId, shellWord } from '../config/localClusterLayout.js';

export interface JoiningServer {
  readonly id: ServerId;
  readonly cluster: string;
  /** Raft addresses of servers in the cluster. */
  readonly join: readonly Address[];
  /** The address that this server advertises. */
  readonly address: string;
  readonly tlsCert?: string;
}

/** Returns an error message if the cluster would reject this server's id. */
export function validateJoin(report: MembersReport, server: JoiningServer): string | undefined {
  const { members, retired } = report;
  const { id, cluster, tlsCert } = server;
  const memberIds = members.map((member) => member.id);
  const newId = nextServerId([...memberIds, ...retired]);
  const certificate = tlsCert === undefined ? '' : ` and a certificate for ${newId}`;
  const remedy = `repeat this command with --id ${newId}${certificate}`;
  if (retired.includes(id))
    return `${id} was removed from cluster ${cluster}, and ids cannot be reused; ${remedy}`;
  if (!memberIds.includes(id)) return undefined;
  const command = memberCommand(report, { ...server, id: newId }, id);
  return (
    `${id} is a member of cluster ${cluster} already; if it has lost its folder, ${remedy}, ` +
    `then run "${command}"`
  );
}

/** Returns the instructions for adding `server`. `report` is the membership, if known. */
export function joinInstructions(
  report: MembersReport | undefined,
  server: JoiningServer,
): readonly string[] {
  const addressOwner = report?.members.find(
    ({ id, address }) => id !== server.id && isSameAddress(address, server.address),
  );
  const replacementText =
    addressOwner === undefined ? '' : ` in place of ${addressOwner.id}, whose address this is`;
  return [
    `Waiting to be added to the cluster${replacementText}. ` +
      'Run this, with the admin or Redis address of any member:',
    `  ${memberCommand(report, server, addressOwner?.id)}`,
  ];
}

function memberCommand(
  report: MembersReport | undefined,
  server: JoiningServer,
  replacedId: ServerId | undefined,
): string {
  const change = replacedId === undefined ? 'add' : `replace ${replacedId}`;
  const newMember = shellWord(`${server.id}=${server.address}`);
  const redis = (report && reportedRedisAddress(report, replacedId)) ?? likelyRedisAddress(server);
  return `raftchart member ${change} ${newMember} --connect ${shellWord(redis)}`;
}

/** Returns the Redis address of the member that sent `report`, unless it is being replaced. */
function reportedRedisAddress(
  { members, fronts = {} }: MembersReport,
  replacedId: ServerId | undefined,
): string | undefined {
  const member = members.find(({ id }) => id !== replacedId && Object.hasOwn(fronts, id));
  const redisAddress = member && parseAddress(fronts[member.id]!);
  if (redisAddress === undefined) return undefined;
  const isWildcard = ['0.0.0.0', '::'].includes(redisAddress.host);
  const { host } = (isWildcard ? parseAddress(member!.address) : undefined) ?? redisAddress;
  return addressText({ ...redisAddress, host });
}

/** Guesses a member's Redis address from its Raft address, assuming the ports of `start`. */
function likelyRedisAddress({ join, address }: JoiningServer): string {
  const contactAddress =
    join.find((other) => !isSameAddress(addressText(other), address)) ?? join[0]!;
  return addressText({
    ...contactAddress,
    port: Math.max(1, contactAddress.port - raftPortOffset),
  });
}
