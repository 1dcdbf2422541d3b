/** The faults, each from its first signal until all servers run again. */
import { sleep } from '../../cli/polling.js';
import type { ProcessCluster, ServerIndex } from './killableServers.js';
import type { Outage, ProcessFault } from './rounds.js';

/** Exceeds the 5 s after which a server without a leader rejects requests as *not done*. */
const leaderlessMsMin = 6_000;

export interface FaultContext {
  readonly cluster: ProcessCluster;
  readonly leader: ServerIndex;
  /** The follower to target, if the fault targets one. */
  readonly follower: ServerIndex;
  /** How long servers stay suspended or down. */
  readonly durationMs: number;
  readonly nowMs: () => number;
}

/**
 * Injects each fault, and restarts or resumes the affected servers. Returns the interval without a
 * majority, if the fault keeps one down.
 */
export const faultInjectors: Readonly<
  Record<ProcessFault, (context: FaultContext) => Promise<Outage | undefined>>
> = {
  'kill leader': async ({ cluster, leader }) => {
    await cluster.kill(leader);
    cluster.start(leader);
    return undefined;
  },
  'stop leader': async (context) => suspendTemporarily(context, context.leader),
  'stop follower': async (context) => suspendTemporarily(context, context.follower),
  'kill followers': async (context) =>
    killTemporarily(context, context.cluster.others(context.leader), context.durationMs),
  'overrule leader': async (context) => {
    const { cluster, leader, nowMs } = context;
    const followers = cluster.others(leader);
    await Promise.all(followers.map((server) => cluster.kill(server)));
    const fromMs = nowMs();
    await sleep(context.durationMs);
    await cluster.kill(leader);
    const toMs = nowMs();
    for (const server of followers) cluster.start(server);
    await cluster.leader();
    cluster.start(leader);
    return { fromMs, toMs };
  },
  'kill majority': async (context) =>
    killTemporarily(
      context,
      [context.leader, context.follower],
      Math.max(context.durationMs, leaderlessMsMin),
    ),
  'kill all': async ({ cluster, leader }) => {
    const servers = [leader, ...cluster.others(leader)];
    await Promise.all(servers.map((server) => cluster.kill(server)));
    for (const server of servers) cluster.start(server);
    return undefined;
  },
};

async function suspendTemporarily(context: FaultContext, server: ServerIndex): Promise<undefined> {
  context.cluster.suspend(server);
  await sleep(context.durationMs);
  context.cluster.resume(server);
}

async function killTemporarily(
  { cluster, nowMs }: FaultContext,
  servers: readonly ServerIndex[],
  downtimeMs: number,
): Promise<Outage> {
  await Promise.all(servers.map((server) => cluster.kill(server)));
  const fromMs = nowMs();
  await sleep(downtimeMs);
  const toMs = nowMs();
  for (const server of servers) cluster.start(server);
  return { fromMs, toMs };
}
