/** The layout of the local cluster that `start` runs: server ids, ports and folders. */
import { join } from 'node:path';
import { parseAddress } from '../../actors/transport/address.js';
import type { ServerId } from '../../machines/entry.js';
import { raftPortOffset } from '../optionValues.js';

export interface PlannedServer {
  readonly id: ServerId;
  /** The port for Redis clients, on {@link loopback}. */
  readonly redisPort: number;
  /** The port for the other servers, on {@link loopback}. */
  readonly raftPort: number;
  readonly folder: string;
}

export interface ClusterPlan {
  readonly cluster: string;
  /** The parent of the servers' folders. */
  readonly folder: string;
  readonly servers: readonly PlannedServer[];
  /** Number of Raft groups that each process hosts. Default: 1. */
  readonly groups?: number;
  /** Addresses of members that have no data in the folder and are not started. */
  readonly absent?: Readonly<Record<ServerId, string>>;
  /** Ids of removed servers, which cannot be reused. */
  readonly retired?: readonly ServerId[];
}

/** The command-line options that determine the plan. */
export interface PlanOptions {
  readonly cluster: string;
  readonly data: string;
  /** The first server's Redis port. */
  readonly port: number;
  /** Number of servers. */
  readonly servers: number;
}

/** `start` listens only on loopback, because any client that connects has full access. */
export const loopback = '127.0.0.1';

/** Plans servers s1, s2... on consecutive ports. */
export function clusterPlan({ cluster, data: dataArgs, port, servers }: PlanOptions): ClusterPlan {
  const planned = Array.from({ length: servers }, (_, i): PlannedServer => {
    const id = `s${i + 1}`;
    const redisPort = port + i;
    return { id, redisPort, raftPort: redisPort + raftPortOffset, folder: join(dataArgs, id) };
  });
  return { cluster, folder: dataArgs, servers: planned };
}

/** Returns the Raft address of every member, by server id. */
export function raftAddresses({
  servers,
  absent,
}: ClusterPlan): Readonly<Record<ServerId, string>> {
  const present = servers.map(({ id, raftPort }) => [id, `${loopback}:${raftPort}`]);
  return { ...absent, ...Object.fromEntries(present) };
}

/** Returns the plan with the `lost` servers marked as absent. */
export function planWithout(plan: ClusterPlan, lost: readonly PlannedServer[]): ClusterPlan {
  const absent = raftAddresses({ ...plan, servers: lost });
  return { ...plan, absent, servers: plan.servers.filter((server) => !lost.includes(server)) };
}

/** Returns the commands that replace each absent server with a new one. */
export function replacementLines(plan: ClusterPlan): readonly string[] {
  const { cluster, folder, servers, absent = {}, retired = [] } = plan;
  const usedIds = [...servers.map(({ id }) => id), ...Object.keys(absent), ...retired];
  const highestNumber = Math.max(
    ...usedIds.map((id) => Number(/^s(\d{1,6})$/u.exec(id)?.[1] ?? 0)),
  );
  const raftPorts = Object.values(raftAddresses(plan)).map((text) => parseAddress(text)!.port);
  const port = Math.max(...raftPorts) - raftPortOffset + 1;
  const [contact] = servers;
  return Object.keys(absent).flatMap((id, i) => {
    const newId = `s${highestNumber + 1 + i}`;
    const raftAddress = `${loopback}:${port + i + raftPortOffset}`;
    const dataArgs =
      `--data ` + `${join(folder, newId)}${cluster === 'main' ? '' : ` --cluster ${cluster}`}`;
    const addressArgs = `--listen ${raftAddress} --redis ${loopback}:${port + i}`;
    return [
      `${id} has no data in ${folder}, and is not started. If it is lost, replace it:`,
      `  raftchart serve --join ${loopback}:${contact!.raftPort} ` +
        `--id ${newId} ${dataArgs} ${addressArgs}`,
      `  raftchart member replace ${id} ${newId}=${raftAddress} ` +
        `--connect ${loopback}:${contact!.redisPort}`,
    ];
  });
}
