/**
 * Assigns the servers of groups to processes. A site is a set of groups that share processes: the
 * first process runs server `s1` of every group in the site, the second runs `s2`, and so on.
 * Network faults affect all groups of a site alike.
 */

import type { ForwardAnswer, ForwardRequest } from '../../actors/transport/transport.js';
import { type FailureType, isOverloadRefusal } from '../../machines/state/outcome.js';
import { ClientPort } from '../clients/clientPort.js';
import { ActiveFaults } from '../network/activeFaults.js';
import { type RunningProcess, SharedProcess } from '../sharedProcess.js';
import type { SharedEnvironment, Simulation } from '../simulation.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { GroupsSchedule } from './groupsSchedule.js';

/** A Raft client's connection to the servers of a group. */
export interface GroupPort {
  request(request: ForwardRequest, done: (response: ForwardAnswer) => void): void;
  /** Fails the pending requests. */
  close(done?: () => void): void;
}

/** A simulated process that can connect to groups that run in other processes. */
export interface SiteProcess extends RunningProcess {
  /** Connects to the group whose servers have these addresses. Throws if there is none. */
  connect(addresses: readonly string[]): GroupPort;
}

export interface SitesOptions {
  readonly schedule: GroupsSchedule;
  readonly seed: number;
  readonly clock: VirtualClock;
  readonly groups: ReadonlyMap<string, Simulation<any, any>>;
  readonly isCutOff: (group: string) => boolean;
  readonly launch: (process: SiteProcess) => void;
}

interface Site {
  readonly groups: readonly string[];
  readonly processes: readonly SharedProcess[];
  readonly activeFaults: ActiveFaults;
}

export function sitesOf({ groups, sites = [groups] }: Pick<GroupsSchedule, 'groups' | 'sites'>) {
  return sites;
}

/** Returns the Raft addresses of a group's servers, by id. */
export function serverAddresses(
  schedule: Pick<GroupsSchedule, 'groups' | 'sites' | 'servers'>,
  group: string,
): Record<string, string> {
  const siteIndex = sitesOf(schedule).findIndex((groups) => groups.includes(group));
  const port = 7_101 + 10 * schedule.groups.indexOf(group);
  const servers = Array.from({ length: schedule.servers }, (_, number) => number + 1);
  return Object.fromEntries(servers.map((n) => [`s${n}`, `127.0.${siteIndex}.${n}:${port}`]));
}

export class Sites {
  /** All simulated processes. Each runs one server of every group in its site. */
  readonly processes: readonly SharedProcess[];
  readonly #options: SitesOptions;
  readonly #sites: readonly Site[];
  #portCount = 0;

  constructor(options: SitesOptions) {
    const { schedule, seed, clock, launch } = options;
    const { servers, turns } = schedule;
    this.#options = options;
    this.#sites = sitesOf(schedule).map((groups, siteIndex) => ({
      groups,
      activeFaults: new ActiveFaults(),
      processes: Array.from({ length: servers }, (_, server) => {
        const identity = { id: `s${server + 1}`, number: siteIndex * servers + server };
        return new SharedProcess({
          ...identity,
          clock,
          seed,
          turnMs: turns?.turnMs,
          launch: (runningProcess) =>
            launch({
              ...runningProcess,
              connect: (addresses) => this.#connect(runningProcess, groups, addresses),
            }),
        });
      }),
    }));
    this.processes = this.#sites.flatMap(({ processes }) => processes);
  }

  siteOf(group: string): NonNullable<SharedEnvironment['site']> {
    const { processes, activeFaults } = this.#sites.find(({ groups }) => groups.includes(group))!;
    const addresses = serverAddresses(this.#options.schedule, group);
    return { clusterId: group, addresses, processes, activeFaults };
  }

  #connect(
    runningProcess: RunningProcess,
    ownGroups: readonly string[],
    addresses: readonly string[],
  ): GroupPort {
    const { schedule, clock, groups, isCutOff } = this.#options;
    const group = schedule.groups.find((name) =>
      Object.values(this.siteOf(name).addresses).some((address) => addresses.includes(address)),
    );
    if (group === undefined) throw new RangeError(`no server listens on ${addresses.join(', ')}`);
    const isPartitioned = () => !ownGroups.includes(group) && [group, ...ownGroups].some(isCutOff);
    const listed = Object.values(this.siteOf(group).addresses).flatMap((address, number) =>
      addresses.includes(address) ? number : [],
    );
    const port = new ClientPort({
      knownServers: schedule.founders === undefined ? undefined : listed,
      client: ++this.#portCount,
      servers: schedule.servers,
      colocatedWith: schedule.servers,
      clock,
      network: groups.get(group)!.surroundings.network,
      onResponse(response) {
        if (isOverloadRefusal(response)) groups.get(group)!.timeline.record('refusal', {});
      },
    });
    return new PartitionedPort(port, runningProcess, isPartitioned);
  }
}

/** A request across a network partition fails after this time, in ms. */
const partitionTimeoutMs = 200;

/** Wraps a client's connection to simulate network partitions and pauses of the calling process. */
class PartitionedPort implements GroupPort {
  readonly #port: ClientPort;
  readonly #process: RunningProcess;
  readonly #isPartitioned: () => boolean;
  readonly #pending = new Set<(response: ForwardAnswer) => void>();

  constructor(port: ClientPort, runningProcess: RunningProcess, isPartitioned: () => boolean) {
    this.#port = port;
    this.#process = runningProcess;
    this.#isPartitioned = isPartitioned;
  }

  request(request: ForwardRequest, done: (response: ForwardAnswer) => void): void {
    const { clock, whenRunning } = this.#process;
    const settle = (response: ForwardAnswer) => this.#pending.delete(settle) && done(response);
    const failLater = (type: FailureType) =>
      clock.schedule(partitionTimeoutMs, () => settle({ type, reason: 'the network is down' }));
    this.#pending.add(settle);
    if (this.#isPartitioned()) return void failLater('notDone');
    this.#port.request(request, (response) =>
      whenRunning(() => (this.#isPartitioned() ? failLater('unknown') : settle(response))),
    );
  }

  close(done?: () => void): void {
    const pending = [...this.#pending];
    this.#process.clock.defer(() => {
      for (const settle of pending)
        settle({ type: 'unknown', reason: 'the connection was closed' });
      done?.();
    });
  }
}
