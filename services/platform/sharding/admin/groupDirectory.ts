/**
 * Lists the servers of all groups with their Redis addresses (RAFTCHART GROUPS), so that the CLI
 * can reach every server from one address. It also covers groups that have no majority.
 */

import type { MembersReport } from '../../../../actors/membersFormat.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import { addressesOf, incarnationsOf, isMember } from '../shards/shardConfiguration.js';
import {
  type ClusterAccess,
  type ClusterSurvey,
  mapConcurrently,
  surveyCluster,
  withTimeout,
} from './fetchGroupStates.js';

export interface GroupDirectory {
  /** The groups of the plan. Empty while there is no plan. */
  readonly groups: readonly DirectoryGroup[];
  /** The groups that were removed from the plan. */
  readonly left: readonly string[];
}

export interface DirectoryGroup {
  readonly name: string;
  /** The fingerprint of the group's initial members, or null if no server has responded. */
  readonly founding: string | null;
  readonly servers: readonly DirectoryServer[];
}

export interface DirectoryServer {
  /** The server's id, or null if no server of the group has responded. */
  readonly id: ServerId | null;
  readonly address: string;
  /** The server's Redis address, or null if it is unknown. */
  readonly front: string | null;
}

/** How long to wait for a group's leader, and then for its individual servers, in ms. */
const timeoutMs = 1_500;

export function fetchGroupDirectory(
  access: ClusterAccess,
  done: (directory: GroupDirectory) => void,
): void {
  if (access.plan().number === 0) return done({ groups: [], left: [] });
  const onSurvey = (survey: ClusterSurvey): void => {
    const { plan, responses } = survey;
    const removed = Object.keys({ ...incarnationsOf(plan), ...plan.lost });
    mapConcurrently<string, DirectoryGroup>(
      [...responses.keys()],
      (name, onListed) => listServers(access, survey, name, onListed),
      (groups) => done({ groups, left: removed.filter((name) => !isMember(plan, name)) }),
    );
  };
  surveyCluster(access, onSurvey, timeoutMs);
}

function listServers(
  access: ClusterAccess,
  { plan, responses }: ClusterSurvey,
  name: string,
  done: (group: DirectoryGroup) => void,
): void {
  const response = responses.get(name)!;
  const groupState = 'status' in response ? response : undefined;
  const recordedFronts = groupState?.status.fronts ?? {};
  const members = groupState?.members?.members;
  const addresses = members?.map(({ address }) => address) ?? addressesOf(plan, name);
  const isRecorded = (address: string) =>
    members?.some((member) => member.address === address && member.id in recordedFronts) === true;
  // Ask each server directly. It knows its Redis address even if the group has no leader.
  const queryServer = (address: string, onReport: (report: MembersReport | undefined) => void) => {
    const client = access.openAt(name, [address]);
    const finish = withTimeout<MembersReport>(access.clock, timeoutMs, (report) => {
      client.close();
      onReport(report);
    });
    client.members(finish);
  };
  const unrecordedAddresses = addresses.filter((address) => !isRecorded(address));
  mapConcurrently(unrecordedAddresses, queryServer, (replies) => {
    const reports = [groupState?.members, ...replies].flatMap((report) => report ?? []);
    const [newest] = reports.toSorted((a, b) => b.index - a.index);
    const redisAddressOf = (id: ServerId) =>
      recordedFronts[id] ?? reports.map(({ fronts }) => fronts?.[id]).find(Boolean) ?? null;
    const servers =
      newest?.members.map(({ id, address }) => ({ id, address, front: redisAddressOf(id) })) ??
      addresses.map((address) => ({ id: null, address, front: null }));
    done({ name, founding: newest?.founding ?? null, servers });
  });
}
