/**
 * Relocation: tells all groups of a cluster each other's addresses (`raftchart shards locate`).
 *
 * The process contacts each group directly, checks its id, and has the planner start a new epoch
 * with the new addresses. It then delivers that plan to each group. Requests carry the epoch, so
 * from then on the groups that took part reject every copy of themselves that did not.
 *
 * Any step may be interrupted: repeating the request finishes the relocation with another epoch.
 */

import type { ShardVerdict } from '../shards/controlCommands.js';
import { isDisplaced, memberNames } from '../shards/identity/groupIdentity.js';
import { type GroupPeers, requestFromAll } from '../shards/identity/groupPeers.js';
import { type NamedPlanStatus, newestValidPlan } from '../shards/identity/provisionalPlan.js';
import {
  addressesOf,
  isMember,
  plannedIdOf,
  type ShardConfiguration,
  type ShardGroups,
} from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import { type ClusterAccess, withTimeout } from './fetchGroupStates.js';
import { voterAddressesIn } from './hostedGroupIdentities.js';
import { hasPlannedId } from './identityStamp.js';
import { type GroupClient, groupPeers } from './storeAccess.js';

/** Lets a process reach groups at given addresses, instead of those in the plan. */
export interface DirectAccess extends ClusterAccess {
  /** Returns the hosted group of this name, if its identity matches the plan. */
  readonly hosted: (group: string) => GroupClient | undefined;
  /** Returns the name of a hosted group that may be a copy. */
  readonly displacedGroup: () => string | undefined;
  readonly randomId: () => string;
}

export type PlanCallback = (error: string | undefined, plan?: ShardConfiguration) => void;

/** A group that has answered, and the addresses of its voters. */
interface FoundGroup {
  readonly status: ShardStatus;
  readonly servers: readonly string[];
}

const responseTimeoutMs = 3_000;

/** How long to wait when checking whether a group still runs at its old addresses, in ms. */
export const probeTimeoutMs = 1_500;

/** Fetches the status of whichever group of this name runs at the addresses. */
export function probeGroup(
  { clock, codec, openAt }: DirectAccess,
  group: string,
  servers: readonly string[],
  done: (status: ShardStatus | undefined) => void,
): void {
  const client = openAt(group, servers);
  const finish = withTimeout<ShardStatus>(clock, probeTimeoutMs, (status) => {
    client.close();
    done(status);
  });
  groupPeers(codec, () => client).status(group, finish);
}

/**
 * Relocates the cluster. `given` maps each group that has moved to its new addresses. A group with
 * no known address is left out: no group contacts it until a later relocation names it.
 */
export function relocate(access: DirectAccess, given: ShardGroups, done: PlanCallback): void {
  const plan = access.plan();
  if (plan.number === 0) return done('this process knows no other group');
  const names = [...new Set([...memberNames(plan), ...Object.keys(given)])];
  const remoteNames = names.filter((name) => access.hosted(name) === undefined);
  const omittedGroups = remoteNames.filter((name) => !Object.hasOwn(given, name));
  const displaced = access.displacedGroup();
  if (displaced !== undefined && omittedGroups.length > 0) {
    const example = [...Object.keys(given), ...omittedGroups].map((name) => `${name}=HOST:PORT`);
    const remedy = `name every other group: raftchart shards locate ${example.join(' ')}`;
    return done(`${displaced} runs at new addresses and may be a copy, so ${remedy}`);
  }
  const addresses = new Map(remoteNames.map((n) => [n, given[n] ?? addressesOf(plan, n)]));
  const leftOut = remoteNames.filter((name) => addresses.get(name)!.length === 0);
  const openedClients = new Map(
    remoteNames.map((name) => [name, access.openAt(name, addresses.get(name)!)]),
  );
  const clientOf = (name: string) =>
    openedClients.get(name) ?? access.hosted(name) ?? unreachableClient;
  new Relocation(access, { given, leftOut, addresses, clientOf }, (error, newPlan) => {
    for (const client of openedClients.values()) client.close();
    done(error, newPlan);
  }).begin(names.filter((name) => !leftOut.includes(name)));
}

/** A client that fails every request. It replaces a hosted group removed during a relocation. */
const unreachableClient: GroupClient = {
  execute: (_, done) => done({ type: 'notDone', reason: 'the server was removed' }),
  query: (_, done) => done({ type: 'notDone', reason: 'the server was removed' }),
  members: (done) => done(undefined),
};

interface RelocationTargets {
  readonly given: ShardGroups;
  readonly leftOut: readonly string[];
  /** The addresses at which the remote groups are contacted. */
  readonly addresses: ReadonlyMap<string, readonly string[]>;
  readonly clientOf: (group: string) => GroupClient;
}

class Relocation {
  readonly #access: DirectAccess;
  readonly #targets: RelocationTargets;
  readonly #done: PlanCallback;
  readonly #peers: GroupPeers;
  #foundGroups: ReadonlyMap<string, FoundGroup> = new Map();

  constructor(access: DirectAccess, targets: RelocationTargets, done: PlanCallback) {
    this.#access = access;
    this.#targets = targets;
    this.#done = done;
    this.#peers = groupPeers(access.codec, targets.clientOf);
  }

  begin(names: readonly string[]): void {
    const describeGroup = (name: string, done: (found: FoundGroup | undefined) => void) =>
      this.#peers.status(name, (status) =>
        this.#targets.clientOf(name).members((report) => {
          done(status && report && { status, servers: voterAddressesIn(report) });
        }),
      );
    requestFromAll<FoundGroup | undefined>(
      names,
      (name, done) => describeGroup(name, withTimeout(this.#access.clock, responseTimeoutMs, done)),
      (responses) => this.#onFound(responses),
    );
  }

  #onFound(responses: ReadonlyMap<string, FoundGroup | undefined>): void {
    const ownPlan = this.#access.plan();
    const holders: NamedPlanStatus[] = [];
    for (const [name, found] of responses) {
      if (found === undefined || !isMember(ownPlan, name)) continue;
      if (!isSameGroup(ownPlan, name, found.status))
        return this.#done(this.#identityMismatchText(name));
      holders.push([name, found.status]);
    }
    // The groups may be copies of different ages, so trust the newest plan's list of groups.
    const plan = newestValidPlan(ownPlan, holders);
    const error = this.#validate(plan, responses);
    if (error !== undefined) return this.#done(error);
    const members = [...responses].filter(([name]) => isMember(plan, name));
    this.#foundGroups = new Map(members as [string, FoundGroup][]);
    if (this.#isUpToDate(plan)) return this.#done(undefined, plan);
    this.#detectMixedCopies((mixUpError) =>
      mixUpError === undefined ? this.#commit(plan) : this.#done(mixUpError),
    );
  }

  #validate(
    plan: ShardConfiguration,
    responses: ReadonlyMap<string, FoundGroup | undefined>,
  ): string | undefined {
    const { given, leftOut, addresses } = this.#targets;
    const unknownGroup = Object.keys(given).find((name) => !isMember(plan, name));
    if (unknownGroup !== undefined)
      return `${unknownGroup} is no group here; these are: ${memberNames(plan).join(', ')}`;
    if (leftOut.includes(plan.planner!)) return `${plan.planner} has the plan: name its address`;
    for (const name of memberNames(plan).filter((member) => !leftOut.includes(member))) {
      if (!responses.has(name)) return `${name} has joined since; name its address, too`;
      const found = responses.get(name);
      const addressText = addresses.has(name) ? ` at ${addresses.get(name)!.join(', ')}` : '';
      if (found === undefined)
        return `${name} does not answer${addressText}: a majority of its servers must be up`;
      if (!isSameGroup(plan, name, found.status)) return this.#identityMismatchText(name);
      if (this.#listsOldAddresses(name, found)) {
        const remedy = `first give them their new addresses with "raftchart member move"`;
        return `the members of ${name} are still listed at ${found.servers.join(', ')}; ${remedy}`;
      }
    }
    return undefined;
  }

  /** Whether a group has moved, but still reports its old addresses for its members. */
  #listsOldAddresses(name: string, { status, servers }: FoundGroup): boolean {
    const { given, addresses } = this.#targets;
    if (addresses.size === 0 || !isDisplaced(status)) return false;
    if (Object.hasOwn(given, name) && intersects(given[name]!, servers)) return false;
    return intersects(addressesOf(status.plan, name), servers);
  }

  #identityMismatchText(name: string): string {
    const servers = this.#targets.addresses.get(name)?.join(', ');
    return `the group at ${servers} is named ${name}, but is not this cluster's ${name}`;
  }

  #isUpToDate(plan: ShardConfiguration): boolean {
    const isInPlace = ([name, { status, servers }]: [string, FoundGroup]) =>
      status.plan.epoch === plan.epoch &&
      !isDisplaced(status) &&
      intersects(addressesOf(plan, name), servers);
    return (
      this.#access.displacedGroup() === undefined &&
      this.#targets.leftOut.every((name) => addressesOf(plan, name).length === 0) &&
      [...this.#foundGroups].every(isInPlace)
    );
  }

  /**
   * Detects a relocation that would mix a copy of one group with the original of another. In that
   * case, a group that has supposedly moved still runs at its old addresses.
   */
  #detectMixedCopies(done: (error: string | undefined) => void): void {
    const suspectedCopies = new Map<string, { stayed: string; plan: ShardConfiguration }>();
    for (const [stayed, { status, servers }] of this.#foundGroups) {
      const { plan } = status;
      if (isDisplaced(status) || !intersects(addressesOf(plan, stayed), servers)) continue;
      for (const [name, found] of this.#foundGroups) {
        const knownAddresses = addressesOf(plan, name);
        if (knownAddresses.length > 0 && !intersects(knownAddresses, found.servers))
          suspectedCopies.set(name, { stayed, plan });
      }
    }
    const probe = (name: string, onProbed: (error: string | undefined) => void) => {
      const { stayed, plan } = suspectedCopies.get(name)!;
      probeGroup(this.#access, name, addressesOf(plan, name), (status) => {
        const isOriginal =
          status !== undefined &&
          isSameGroup(plan, name, status) &&
          status.plan.epoch === plan.epoch;
        const original = `${name} also runs at ${addressesOf(plan, name).join(', ')}`;
        const remedy = `name the copy of ${stayed} too, or stop one ${name}`;
        onProbed(isOriginal ? `${original}, together with ${stayed}; ${remedy}` : undefined);
      });
    };
    requestFromAll([...suspectedCopies.keys()], probe, (errors) =>
      done([...errors.values()].find(Boolean)),
    );
  }

  #commit(newestPlan: ShardConfiguration): void {
    const planner = newestPlan.planner!;
    const groups = Object.fromEntries([
      ...this.#targets.leftOut.map((name) => [name, []]),
      ...[...this.#foundGroups].map(([name, { servers }]) => [name, servers]),
    ]);
    const amendment = { type: 'relocate', groups, epoch: this.#access.randomId() } as const;
    const onAmended = (verdict: ShardVerdict | undefined): void => {
      if (verdict?.verdict === 'planned') return this.#deliver(verdict.configuration);
      const isRejected = verdict !== undefined && 'reason' in verdict;
      const advice = 'it needs a majority of its servers';
      this.#done(isRejected ? verdict.reason : `${planner} has not changed the plan: ${advice}`);
    };
    // Send the planner the newest plan first, or it would amend an outdated or invalid plan.
    this.#peers.control(planner, { order: 'follow', configuration: newestPlan }, (verdict) => {
      if (verdict?.verdict !== 'followed') onAmended(undefined);
      else this.#peers.control(planner, { order: 'amend', amendment }, onAmended);
    });
  }

  #deliver(configuration: ShardConfiguration): void {
    const hasAdopted = (verdict: ShardVerdict | undefined) =>
      verdict?.verdict === 'followed' && verdict.status.plan.epoch === configuration.epoch;
    requestFromAll<ShardVerdict | undefined>(
      [...this.#foundGroups.keys()],
      (name, done) => this.#peers.control(name, { order: 'follow', configuration }, done),
      (verdicts) => {
        const [missedGroup] = [...verdicts].find(([, verdict]) => !hasAdopted(verdict)) ?? [];
        if (missedGroup === undefined) this.#done(undefined, configuration);
        else this.#done(`${missedGroup} has not received the new addresses; repeat the command`);
      },
    );
  }
}

/**
 * Whether `status` comes from the group that the plan calls `name`. If the plan has no id for that
 * group, any group that has joined a cluster or is recovering is accepted.
 */
export function isSameGroup(plan: ShardConfiguration, name: string, status: ShardStatus): boolean {
  if (plannedIdOf(plan, name) !== undefined) return hasPlannedId(plan, name, status);
  return status.plan.number > 0 || status.recovery !== undefined;
}

function intersects(left: readonly string[], right: readonly string[]): boolean {
  return left.some((address) => right.includes(address));
}
