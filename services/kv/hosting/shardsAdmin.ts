/**
 * The admin commands of a sharded cluster, available on any process. They report slot ownership and
 * change the plan. A change is validated first, because a migration to or from an unresponsive
 * group would block the migrating slots.
 */

import type { MembersReport } from '../../../actors/membersFormat.js';
import type { Clock } from '../../../actors/time/clock.js';
import { validateAddress } from '../../../actors/transport/address.js';
import { overlap, type Shards } from '../../shardable/shardRanges.js';
import type { ShardVerdict } from '../../shards/controlCommands.js';
import type { ShardsEvent } from '../../shards/nextConfiguration.js';
import {
  addressesOf,
  type ShardConfiguration,
  type ShardGroups,
} from '../../shards/shardConfiguration.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import { validatePlanEvent } from '../../shards/validatePlanEvent.js';
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { encodeCommand, operation } from '../store/kvCommand.js';
import { slotCodec } from '../store/slots.js';
import { errorTextOf } from './commandOutcome.js';
import { firstGroup, groupName } from './groupName.js';
import { type GroupResponse, type ShardsReport, shardsReport } from './shardsReport.js';

const exampleEvent = '{"type":"join","groups":{"main/2":["10.0.0.4:7101"]}}';

/** The types of plan change that operators may request. The other types are internal. */
const operatorEventTypes = new Set<unknown>(['join', 'leave', 'move', 'lose']);

/** Parses the JSON of RAFTCHART PLAN. Returns the event, or a one-line validation error. */
export function decodePlanEvent(text: string, cluster: string): ShardsEvent | string {
  const event = parseJson(text);
  if (event === undefined) return `a change of the plan is JSON, such as ${exampleEvent}`;
  if (!operatorEventTypes.has(event.type))
    return `type: give join, leave, move or lose, as in ${exampleEvent}`;
  const error = validatePlanEvent(event);
  if (error !== undefined) return error;
  return (
    (event.type === 'join' ? validateJoiningGroups(event.groups, cluster) : undefined) ?? event
  );
}

function validateJoiningGroups(
  groups: Readonly<Record<string, readonly string[]>>,
  cluster: string,
): string | undefined {
  for (const [name, servers] of Object.entries(groups)) {
    const isOfCluster = firstGroup(name) === cluster;
    if (!isOfCluster)
      return `${name} is not a group name of this cluster, such as ${groupName(cluster, 2)}`;
    const areAddressesValid = servers.every((address) => validateAddress(address) === undefined);
    if (servers.length === 0 || !areAddressesValid)
      return `${name}: name its servers, as host:port`;
  }
  return undefined;
}

function parseJson(text: string): ShardsEvent | undefined {
  try {
    return (JSON.parse(text) as ShardsEvent | null) ?? undefined;
  } catch {
    return undefined;
  }
}

/** A client for one group, hosted or remote. */
export interface GroupClient extends Pick<CommandPort, 'execute' | 'query'> {
  /** Fetches the group's members. `done` receives undefined if no server responds. */
  members(done: (report: MembersReport | undefined) => void): void;
}

export interface ShardsAdminOptions {
  /** The newest plan known to this process. */
  readonly plan: () => ShardConfiguration;
  /** The name of the cluster's first group, which creates the first plan. */
  readonly firstGroup: string;
  /** The name of this process's first group. While there is no plan, no other group is known. */
  readonly ownGroup: string;
  readonly connectionTo: (group: string) => GroupClient;
  /** Connects to a group that is not in the plan yet. The caller must close the client. */
  readonly openAt: (group: string, servers: readonly string[]) => GroupClient & { close(): void };
  readonly clock: Clock;
}

/**
 * Timeout for fetching a group's status, in ms. A group that takes longer has no majority or is
 * overloaded.
 */
const statusTimeoutMs = 4_000;

const decoder = new TextDecoder();

export class ShardsAdmin {
  readonly #options: ShardsAdminOptions;

  constructor(options: ShardsAdminOptions) {
    this.#options = options;
  }

  async report(): Promise<ShardsReport> {
    const { plan: newestPlan, ownGroup, connectionTo } = this.#options;
    const plan = newestPlan();
    const names = plan.number === 0 ? [ownGroup] : Object.keys({ ...plan.groups, ...plan.leaving });
    const responses = await Promise.all(
      names.map((name) => this.#fetchState(name, connectionTo(name))),
    );
    const byName = new Map(names.map((name, i) => [name, responses[i]!]));
    return shardsReport(plan, byName, this.#options.clock.wallMs());
  }

  /**
   * Validates and applies a change of the plan. Resolves with the new plan, or rejects with the
   * reason.
   */
  async change(event: ShardsEvent): Promise<ShardConfiguration> {
    const error = await this.#validate(event);
    if (error !== undefined) throw new Error(error);
    return this.changeUnchecked(event);
  }

  /** Applies a change of the plan without validating it first. */
  async changeUnchecked(event: ShardsEvent): Promise<ShardConfiguration> {
    const { plan, firstGroup } = this.#options;
    let planner = planChangeRecipient(event, plan()) ?? firstGroup;
    for (;;) {
      const result = await this.#sendToPlanner(planner, event);
      if (result.verdict === 'planned') return result.configuration;
      if (result.verdict !== 'notPlanned') throw new Error(`${planner} returned no plan`);
      if (result.planner === undefined || result.planner === planner) {
        throw new Error(result.reason);
      }
      planner = result.planner;
    }
  }

  async #sendToPlanner(planner: string, event: ShardsEvent): Promise<ShardVerdict> {
    const command = slotCodec.order({ order: 'plan', event });
    const outcome = await toPromise((done) =>
      this.#options.connectionTo(planner).execute(command, done),
    );
    if (outcome.type !== 'done')
      throw new Error(`cannot reach ${planner}, which holds the plan: ${outcome.reason}`);
    const result = slotCodec.readAnswer(outcome.value) as ShardVerdict | undefined;
    if (result !== undefined) return result;
    throw new Error(errorTextOf(outcome.value));
  }

  /** Returns a one-line reason if the change cannot succeed. */
  async #validate(event: ShardsEvent): Promise<string | undefined> {
    if (event.type === 'join') return this.#validateJoin(event.groups);
    if (event.type === 'move') return this.#validateMove(event, event.group);
    const { groups, leaving = {} } = this.#options.plan();
    if (event.type !== 'leave' && event.type !== 'lose') return undefined;
    for (const name of event.groups) {
      // Skip unknown groups: the planner (the group that holds the plan) rejects them itself.
      if (!Object.hasOwn({ ...groups, ...leaving }, name)) continue;
      const isReachable =
        'status' in (await this.#fetchState(name, this.#options.connectionTo(name)));
      const lossHint = 'if it is lost for good, add --accept-loss: what only it has is lost, too';
      if (event.type === 'leave' && !isReachable) return `${unreachableError(name)}; ${lossHint}`;
      if (event.type === 'lose' && isReachable) return `${name} answers: remove it without a loss`;
    }
    const nextPlanner = event.type === 'leave' ? this.#nextPlannerAfter(event.groups) : undefined;
    if (nextPlanner === undefined) return undefined;
    const response = await this.#fetchState(nextPlanner, this.#options.connectionTo(nextPlanner));
    return 'error' in response
      ? `${unreachableError(nextPlanner)}, since it would take over the plan`
      : undefined;
  }

  /**
   * Returns the group that would take over the plan if `groups` left the cluster. Returns undefined
   * if the plan's current holder is not in `groups`.
   */
  #nextPlannerAfter(groups: readonly string[]): string | undefined {
    const { planner, groups: plannedGroups } = this.#options.plan();
    if (planner === undefined || !groups.includes(planner)) return undefined;
    return Object.keys(plannedGroups).find((name) => !groups.includes(name));
  }

  async #validateJoin(groups: ShardGroups): Promise<string | undefined> {
    const plan = this.#options.plan();
    for (const [name, servers] of Object.entries(groups)) {
      // Skip a group that is already in the plan: the planner rejects it with a better error.
      if (addressesOf(plan, name).length > 0 && !Object.hasOwn(plan.leaving ?? {}, name)) continue;
      const client = this.#options.openAt(name, servers);
      const response = await this.#fetchState(name, client);
      client.close();
      const groupLabel = `${name} at ${servers.join(', ')}`;
      if ('error' in response)
        return `${groupLabel} does not answer: start its servers first, under that name`;
      const isEmpty = response.status.owned.length === 0;
      if (!isEmpty) return `${groupLabel} has slots already; a group joins without any`;
    }
    return undefined;
  }

  async #validateMove(shards: Shards, group: string): Promise<string | undefined> {
    const { groups } = this.#options.plan();
    if (!Object.hasOwn(groups, group)) return undefined;
    const { connectionTo } = this.#options;
    const names = Object.keys(groups);
    const responses = await Promise.all(
      names.map((name) => this.#fetchState(name, connectionTo(name))),
    );
    if ('error' in responses[names.indexOf(group)]!) return unreachableError(group);
    for (const response of responses) {
      const openMoves = 'status' in response ? response.status.open : [];
      const overlappingMove = openMoves.find((move) => overlap(move, shards));
      if (overlappingMove === undefined) continue;
      const slotsLabel = `slots ${overlappingMove.first} to ${overlappingMove.last}`;
      return `${slotsLabel} are on their way to ${overlappingMove.to}; wait until they are there`;
    }
    return undefined;
  }

  async #fetchState(name: string, client: GroupClient): Promise<GroupResponse> {
    let cancelTimeout = () => {};
    const timeout = new Promise<undefined>((resolve) => {
      cancelTimeout = this.#options.clock.schedule(statusTimeoutMs, () => resolve(undefined));
    });
    const countQuery = encodeCommand(operation.count, 0);
    const responses = Promise.all([
      toPromise((done) => client.query(slotCodec.statusQuery, done)),
      toPromise((done) => client.query(countQuery, done)),
    ]).then(async ([status, keys]) => {
      // Fetch the members only after the status. Both requests need the group's leader, and by now
      // the status query has found that leader.
      const members = await new Promise<MembersReport | undefined>((resolve) =>
        client.members(resolve),
      );
      return [status, keys, members] as const;
    });
    const [status, keys, members] = (await Promise.race([responses, timeout])) ?? [];
    cancelTimeout();
    if (status?.type !== 'done' || keys?.type !== 'done') return { error: unreachableError(name) };
    const shardStatus = slotCodec.readAnswer(status.value) as ShardStatus | undefined;
    if (shardStatus === undefined)
      return { error: `${name} is led by a release that does not support groups` };
    return {
      status: shardStatus,
      keys: Number(decoder.decode(keys.value.subarray(1))),
      ...(members && { members }),
    };
  }
}

/**
 * Returns the group that should receive a plan change. Normally this is the planner, the group that
 * holds the plan. If the change declares the planner lost, returns any surviving group, because
 * every group knows the planner's successor.
 */
function planChangeRecipient(event: ShardsEvent, { planner, groups }: ShardConfiguration) {
  if (planner === undefined || event.type !== 'lose') return planner;
  const survives = (name: string) => !event.groups.includes(name);
  return survives(planner) ? planner : (Object.keys(groups).find(survives) ?? planner);
}

const unreachableError = (group: string) =>
  `${group} does not answer: a majority of its servers must be up`;

function toPromise(submit: (done: (outcome: PortOutcome) => void) => void): Promise<PortOutcome> {
  return new Promise((resolve) => submit(resolve));
}
