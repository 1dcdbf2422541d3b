/** The faults, each from its first signal until all servers run again. */
import { sleep } from '../../cli/polling.js';
import type { KillableServers, ServerNumber } from './killableServers.js';
import type { Fault, Span } from './rounds.js';

/** Exceeds the 5 s after which a server without a leader rejects requests as *not done*. */
const leaderlessMsMin = 6_000;

export interface FaultSite {
  readonly cluster: KillableServers;
  readonly leader: ServerNumber;
  /** The follower to target, if the fault targets one. */
  readonly follower: ServerNumber;
  /** How long servers stay suspended or down. */
  readonly lastingMs: number;
  readonly nowMs: () => number;
}

/**
 * Injects each fault, and restarts or resumes the affected servers. Returns the interval without a
 * majority, if the fault keeps one down.
 */
export const faults: Readonly<Record<Fault, (site: FaultSite) => Promise<Span | undefined>>> = {
  'kill leader': async ({ cluster, leader }) => {
    await cluster.kill(leader);
    cluster.start(leader);
    return undefined;
  },
  'stop leader': async (site) => stopFor(site, site.leader),
  'stop follower': async (site) => stopFor(site, site.follower),
  'kill followers': async (site) => downFor(site, site.cluster.others(site.leader), site.lastingMs),
  'overrule leader': async (site) => {
    const { cluster, leader, nowMs } = site;
    const followers = cluster.others(leader);
    await Promise.all(followers.map((server) => cluster.kill(server)));
    const fromMs = nowMs();
    await sleep(site.lastingMs);
    await cluster.kill(leader);
    const toMs = nowMs();
    for (const server of followers) cluster.start(server);
    await cluster.leader();
    cluster.start(leader);
    return { fromMs, toMs };
  },
  'kill majority': async (site) =>
    downFor(site, [site.leader, site.follower], Math.max(site.lastingMs, leaderlessMsMin)),
  'kill all': async ({ cluster, leader }) => {
    const all = [leader, ...cluster.others(leader)];
    await Promise.all(all.map((server) => cluster.kill(server)));
    for (const server of all) cluster.start(server);
    return undefined;
  },
};

async function stopFor(site: FaultSite, server: ServerNumber): Promise<undefined> {
  site.cluster.suspend(server);
  await sleep(site.lastingMs);
  site.cluster.resume(server);
}

async function downFor(
  { cluster, nowMs }: FaultSite,
  servers: readonly ServerNumber[],
  ms: number,
): Promise<Span> {
  await Promise.all(servers.map((server) => cluster.kill(server)));
  const fromMs = nowMs();
  await sleep(ms);
  const toMs = nowMs();
  for (const server of servers) cluster.start(server);
  return { fromMs, toMs };
}
