/**
 * Checks that each hosted group is the one that the plan lists under its name, and not a copy at
 * other addresses. Also records group ids and addresses (`../shards/identity/groupIdentity.ts`).
 */

import type { MembersReport } from '../../../../actors/membersFormat.js';
import type { Status } from '../../../../actors/observing/status.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { parseAddress } from '../../../../actors/transport/address.js';
import { formatAddress } from '../../../../actors/transport/serverAddresses.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import {
  isDisplaced,
  memberNames,
  type SiteReport,
  withSite,
} from '../shards/identity/groupIdentity.js';
import type { GroupPeers } from '../shards/identity/groupPeers.js';
import {
  addressesOf,
  isMember,
  plannedIdOf,
  type ShardConfiguration,
} from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import { hasPlannedId } from './identityStamp.js';

/** What identity checks need from a hosted group. */
export interface IdentifiedGroup {
  readonly name: string;
  readonly serverId: ServerId;
  readonly isLeader: boolean;
  /** The addresses with which the server was started. */
  readonly startup: {
    readonly servers: Readonly<Record<ServerId, string>>;
    readonly listen?: string;
  };
  status(): Pick<Status, 'members'>;
  shardStatus(): ShardStatus;
  /** Gives the group an id, if this server leads and all servers have feature level 4. */
  identify(id: string): void;
}

export interface HostedIdentitiesOptions<G> {
  /** The groups that have a server in this process. The list may shrink. */
  readonly groups: readonly G[];
  readonly clock: Clock;
  /** Returns the newest plan known to this process. */
  readonly plan: () => ShardConfiguration;
  readonly peers: GroupPeers;
  readonly randomId: () => string;
  /** Records the new addresses of a cluster that has moved, if all its groups are hosted here. */
  readonly relocate: (done: () => void) => void;
  readonly log: (line: string) => void;
}

const passIntervalMs = 100;

/** How many consecutive passes must see a condition before relocating, or before logging. */
const passesBeforeRelocation = 10;
const passesBeforeLogging = 30;
/** The most passes to skip in a row while nothing is pending and no identity or plan changes. */
const skippedPassesMax = 9;

export class HostedIdentities<G extends IdentifiedGroup> {
  /**
   * The hosted groups that match the plan, so requests to them need no identity check. The array is
   * updated in place.
   */
  readonly genuineGroups: G[];
  readonly #options: HostedIdentitiesOptions<G>;
  readonly #actionsInFlight = new Set<string>();
  /** For each condition, the number of consecutive passes that have seen it. */
  readonly #passCounts = new Map<string, number>();
  /** Caches `#isDisplaced` for each group, along with the status from which it was computed. */
  readonly #displacements = new Map<G, readonly [ShardStatus, boolean]>();
  /** The last pass's inputs, and the number of passes skipped since. Unset if work is pending. */
  #lastIdlePass: { readonly inputs: readonly unknown[]; skippedCount: number } | undefined;
  #cancelNextPass: Cancel | undefined;
  #isStopped = false;

  constructor(options: HostedIdentitiesOptions<G>) {
    this.#options = options;
    this.genuineGroups = [...options.groups];
  }

  start(): void {
    if (this.#isStopped) return;
    this.#cancelNextPass = this.#options.clock.schedule(passIntervalMs, () => this.start());
    this.refresh();
    const plan = this.#options.plan();
    if (plan.number === 0) return;
    const inputs = this.#options.groups.flatMap((group) => {
      const status = group.shardStatus();
      return [status.plan, status.identity, status.recovery];
    });
    if (this.#trySkipPass(inputs)) return;
    this.#reconcile();
    this.#lastIdlePass = this.#hasPendingWork(plan) ? undefined : { inputs, skippedCount: 0 };
  }

  /** Skips a few costly passes if `inputs` are unchanged. Only member changes are noticed late. */
  #trySkipPass(inputs: readonly unknown[]): boolean {
    const idlePass = this.#lastIdlePass;
    return (
      idlePass?.inputs.length === inputs.length &&
      idlePass.inputs.every((input, index) => input === inputs[index]) &&
      ++idlePass.skippedCount <= skippedPassesMax
    );
  }

  #hasPendingWork(plan: ShardConfiguration): boolean {
    const isRecorded = (group: G) =>
      plannedIdOf(plan, group.name) !== undefined &&
      Object.hasOwn(group.shardStatus().identity?.sites ?? {}, group.serverId);
    return (
      this.#actionsInFlight.size > 0 ||
      [...this.#passCounts.values()].some((count) => count > 0) ||
      !this.#options.groups.every(isRecorded)
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelNextPass?.();
  }

  /** Updates `genuineGroups`, but never leaves it empty. */
  refresh(): void {
    const { groups } = this.#options;
    const genuine = groups.filter((group) => this.isGenuine(group));
    const kept = genuine.length > 0 ? genuine : groups.slice(0, 1);
    const current = this.genuineGroups;
    if (kept.length === current.length && kept.every((group, i) => group === current[i])) return;
    current.length = 0;
    for (const group of kept) current.push(group);
  }

  /** Whether a hosted group is known to be the same group as the plan's group of that name. */
  isGenuine(group: G): boolean {
    const [plan, status] = [this.#options.plan(), group.shardStatus()];
    if (!isMember(plan, group.name)) return true;
    if (plannedIdOf(plan, group.name) !== undefined) return hasPlannedId(plan, group.name, status);
    if (status.plan.number > 0) return true;
    const plannedAddresses = addressesOf(plan, group.name);
    return (
      plannedAddresses.length === 0 ||
      group.status().members.some((m) => plannedAddresses.includes(m.address))
    );
  }

  /**
   * Returns a hosted group that runs at new addresses, and so may be a copy. While there is such a
   * group, the process contacts no remote group.
   */
  displacedGroup(): G | undefined {
    return this.genuineGroups.find((group) => this.#isDisplaced(group));
  }

  #isDisplaced(group: G): boolean {
    const status = group.shardStatus();
    const cached = this.#displacements.get(group);
    const { plan, identity } = status;
    if (cached?.[0].plan === plan && cached[0].identity === identity) return cached[1];
    const report = isMember(plan, group.name) ? siteReportOf(group) : undefined;
    const result =
      report !== undefined && isDisplaced({ identity: withSite(identity ?? {}, report) });
    this.#displacements.set(group, [status, result]);
    return result;
  }

  #reconcile(): void {
    const { groups, plan: newestPlan, randomId, relocate, log } = this.#options;
    const plan = newestPlan();
    this.#displacements.clear();
    for (const group of this.genuineGroups) {
      const status = group.shardStatus();
      if (!isMember(status.plan, group.name)) continue;
      const needsId = status.identity?.id === undefined && status.recovery === undefined;
      if (needsId) group.identify(randomId());
      if (status.identity !== undefined) this.#recordSite(group);
    }
    this.#registerIds(plan);
    for (const group of groups) {
      const isImpostor = !this.isGenuine(group) && group.status().members.length > 0;
      if (this.#countPasses(`impostor ${group.name}`, isImpostor) !== passesBeforeLogging) continue;
      const servers = addressesOf(plan, group.name).join(', ');
      log(`${group.name} of this process is not the cluster's (at ${servers}), and is not used`);
    }
    const displaced = this.displacedGroup();
    const passCount = this.#countPasses('displaced', displaced !== undefined);
    if (passCount === passesBeforeLogging) log(displacementMessage(displaced!.name));
    const hosted = (name: string | undefined) => this.genuineGroups.find((g) => g.name === name);
    const mayRelocate = hosted(plan.planner)?.isLeader && memberNames(plan).every(hosted);
    if (mayRelocate && passCount >= passesBeforeRelocation) this.#attempt('relocate', relocate);
  }

  #recordSite(group: G): void {
    const report = siteReportOf(group);
    if (report === undefined) return;
    const identity = group.shardStatus().identity!;
    const describe = ({ sites = {}, displaced = {} } = identity) =>
      JSON.stringify([sites, displaced]);
    if (describe(withSite(identity, report)) === describe()) return;
    this.#attempt(`site ${group.name}`, (done) =>
      this.#options.peers.control(group.name, { order: 'site', ...report }, done),
    );
  }

  /** Records the ids of the hosted groups in the plan, if this process leads one of them. */
  #registerIds(plan: ShardConfiguration): void {
    const unregisteredGroups = this.genuineGroups.filter(
      (group) =>
        isMember(plan, group.name) &&
        plannedIdOf(plan, group.name) === undefined &&
        group.shardStatus().identity?.id !== undefined,
    );
    if (!unregisteredGroups.some(({ isLeader }) => isLeader)) return;
    const { peers } = this.#options;
    const ids = unregisteredGroups.map((group) => [group.name, group.shardStatus().identity!.id]);
    const amendment = { type: 'identify', ids: Object.fromEntries(ids) } as const;
    // Check the planner's release first: an older one would append each attempt but ignore it.
    this.#attempt('register', (done) =>
      peers.status(plan.planner!, (status) => {
        if (status?.identity === undefined || status.recovery !== undefined) return done();
        peers.control(plan.planner!, { order: 'amend', amendment }, done);
      }),
    );
  }

  #attempt(action: string, run: (done: () => void) => void): void {
    if (this.#actionsInFlight.has(action)) return;
    this.#actionsInFlight.add(action);
    run(() => this.#actionsInFlight.delete(action));
  }

  #countPasses(state: string, isSeen: boolean): number {
    const count = isSeen ? (this.#passCounts.get(state) ?? 0) + 1 : 0;
    this.#passCounts.set(state, count);
    return count;
  }
}

export function displacementCause(group: string): string {
  return `${group} runs at new addresses and may be a copy, so it contacts no other group`;
}

/** Returns the message for a group that runs at new addresses: the problem and its remedy. */
export function displacementMessage(group: string): string {
  const remedy = 'give the addresses of all groups with "raftchart shards locate"';
  return `${displacementCause(group)}; ${remedy}`;
}

export function voterAddressesIn({ members }: Pick<MembersReport, 'members'>): readonly string[] {
  return members.filter(({ role }) => role === 'voter').map(({ address }) => address);
}

/** Reports the address at which the group's server runs. Undefined if it is not a member. */
function siteReportOf(group: IdentifiedGroup): SiteReport | undefined {
  const { name, serverId: server, startup } = group;
  const { members } = group.status();
  const loggedAddress = members.find(({ id }) => id === server)?.address;
  if (loggedAddress === undefined) return undefined;
  const advertised = startup.servers[server] ?? loggedAddress;
  const { plan } = group.shardStatus();
  const plannedAddresses = addressesOf(plan, name);
  // Release 0.2.0 did not record where servers run, so compare with the plan and the log instead.
  const isExpected =
    plan.epoch !== undefined ||
    advertised === loggedAddress ||
    members.some(({ id, address }) => plannedAddresses.includes(startup.servers[id] ?? address));
  return { server, site: siteOf(advertised, startup.listen), isExpected, epoch: plan.epoch };
}

/**
 * Returns a server's site, which is normally the address on which it listens. The advertised host
 * is used instead if the listen host is a wildcard, or if the advertised host is a DNS name, since
 * its IP address may change.
 */
export function siteOf(advertised: string, listen: string | undefined): string {
  const [named, bound] = [parseAddress(advertised), parseAddress(listen ?? advertised)];
  if (named === undefined || bound === undefined) return advertised;
  const isWildcard = bound.host === '0.0.0.0' || bound.host === '::';
  const isName = !/^[\d.]+$|:/u.test(named.host);
  return formatAddress({ host: isWildcard || isName ? named.host : bound.host, port: bound.port });
}
