/** Polls the servers of a cluster until it has a leader, has caught up or has converged. */

import { fetchReport } from '../../cli/cluster/client/serverReports.js';
import { waitFor } from '../../cli/polling.js';
import type { KvReport } from '../../services/platform/host/group/serverReport.js';

/** The fields of a server's status that both raftchart and etcd report. */
export type ServerStatus = Pick<
  KvReport,
  'id' | 'role' | 'term' | 'leaderId' | 'commitIndex' | 'lastApplied' | 'lastIndex'
>;

/** One entry per member; undefined for a server that did not respond. */
export type ClusterStatus = readonly (ServerStatus | undefined)[];

const statusTimeoutMs = 5_000;

/** Fetches the status of the server with this Redis port; undefined if it does not respond. */
export function fetchStatus(port: number): Promise<ServerStatus | undefined> {
  return fetchReport({ host: '127.0.0.1', port }, undefined, statusTimeoutMs).catch(
    () => undefined,
  );
}

/**
 * Polls a cluster until a condition holds. Each method resolves with the leader's status, and
 * rejects on timeout or if fetching a status throws.
 */
export class ClusterPoller {
  readonly #fetchStatuses: () => Promise<ClusterStatus>;
  readonly #timeoutMs: number;

  constructor(fetchStatuses: () => Promise<ClusterStatus>, timeoutMs: number) {
    this.#fetchStatuses = fetchStatuses;
    this.#timeoutMs = timeoutMs;
  }

  /** Waits until a majority follows one leader. */
  leader(): Promise<ServerStatus> {
    return this.#waitFor('a leader', () => true);
  }

  /** Waits until no server has more than `lagMax` committed entries left to apply. */
  caughtUp(lagMax = 0): Promise<ServerStatus> {
    // Compare with the status that the leader had before this fetch. Its latest status keeps
    // advancing under load, so the servers might never catch up with that.
    return this.#waitFor('all servers to catch up', async (leader) =>
      areCaughtUp(await this.#fetchStatuses(), leader, lagMax),
    );
  }

  /** Waits until all logs have the same length and are fully applied. Writes must have stopped. */
  converged(): Promise<ServerStatus> {
    return this.#waitFor('all logs to converge', (leader, statuses) =>
      areConverged(statuses, leader),
    );
  }

  #waitFor(
    description: string,
    isReady: (leader: ServerStatus, statuses: ClusterStatus) => boolean | Promise<boolean>,
  ): Promise<ServerStatus> {
    let statuses: ClusterStatus = [];
    const describeWait = () => `${description}: ${JSON.stringify(statuses)}`;
    return waitFor(describeWait, this.#timeoutMs, async () => {
      statuses = await this.#fetchStatuses();
      const leader = majorityLeader(statuses);
      return leader !== undefined && (await isReady(leader, statuses)) ? leader : undefined;
    });
  }
}

function majorityLeader(statuses: ClusterStatus): ServerStatus | undefined {
  return statuses.find(
    (leader) =>
      leader?.role === 'leader' &&
      statuses.filter((status) => isFollowing(status, leader)).length * 2 > statuses.length,
  );
}

function areCaughtUp(statuses: ClusterStatus, leader: ServerStatus, lagMax: number): boolean {
  return statuses.every(
    (status) => isFollowing(status, leader) && status.lastApplied >= leader.commitIndex - lagMax,
  );
}

function areConverged(statuses: ClusterStatus, leader: ServerStatus): boolean {
  return statuses.every(
    (status) =>
      isFollowing(status, leader) &&
      status.lastIndex === leader.lastIndex &&
      status.commitIndex === leader.lastIndex &&
      status.lastApplied === leader.lastIndex,
  );
}

/** Whether the server with this status follows `leader`. A leader counts as its own follower. */
function isFollowing(
  status: ServerStatus | undefined,
  leader: ServerStatus,
): status is ServerStatus {
  return status?.leaderId === leader.id && status.term === leader.term;
}
