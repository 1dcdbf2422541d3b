/**
 * The admin commands of a sharded cluster, available on any process: report slot ownership, and
 * change the plan. A change is validated first, because a migration to or from an unresponsive
 * group would block its slots.
 */
import type { MembersReport } from '../../../actors/membersFormat.js';
import type { Clock } from '../../../actors/time/clock.js';
import type { ShardsEvent } from '../../shards/nextConfiguration.js';
import {
  addressesOf,
  type ShardConfiguration,
  type ShardGroups,
} from '../../shards/shardConfiguration.js';
import type { ShardVerdict } from '../../shards/shardOrder.js';
import { overlap, type Shards } from '../../shards/shardRanges.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { encodeCommand, operation } from '../store/kvCommand.js';
import { slotCodec } from '../store/slots.js';
import { errorIn } from './portOutcome.js';
import { type GroupAnswer, type ShardsReport, shardsReport } from './shardsReport.js';

/** A client for one group, hosted or remote. */
export interface GroupWay extends Pick<CommandPort, 'execute' | 'query'> {
  /** Fetches the group's members; undefined if no server responds. */
  members(done: (report: MembersReport | undefined) => void): void;
}

export interface ShardsOperatorOptions {
  /** The newest plan known to this process. */
  readonly plan: () => ShardConfiguration;
  /** The cluster's first group, which makes the first plan. */
  readonly first: string;
  /** This process's own group, the only one known while there is no plan. */
  readonly own: string;
  readonly to: (group: string) => GroupWay;
  /** Connects to a group that is not in the plan yet. The caller must close the client. */
  readonly at: (group: string, servers: readonly string[]) => GroupWay & { close(): void };
  readonly clock: Clock;
}

/** Timeout for a group's status, in ms. A slower group has no majority or is overloaded. */
const answerMs = 4_000;

const text = new TextDecoder();

export class ShardsOperator {
  readonly #options: ShardsOperatorOptions;

  constructor(options: ShardsOperatorOptions) {
    this.#options = options;
  }

  async report(): Promise<ShardsReport> {
    const { plan: newest, own, to } = this.#options;
    const plan = newest();
    const names = plan.number === 0 ? [own] : Object.keys({ ...plan.groups, ...plan.leaving });
    const answers = await Promise.all(names.map((name) => this.#answerOf(name, to(name))));
    const byName = new Map(names.map((name, i) => [name, answers[i]!]));
    return shardsReport(plan, byName, this.#options.clock.wallMs());
  }

  /** Validates and applies a change. Resolves with the new plan, or rejects with the reason. */
  async change(event: ShardsEvent): Promise<ShardConfiguration> {
    const flaw = await this.#objectionTo(event);
    if (flaw !== undefined) throw new Error(flaw);
    return this.order(event);
  }

  /** Applies a change without validating it first. */
  async order(event: ShardsEvent): Promise<ShardConfiguration> {
    const { plan, first } = this.#options;
    let planner = plannerAfter(event, plan()) ?? first;
    for (;;) {
      const verdict = await this.#ordered(planner, event);
      if (verdict.verdict === 'planned') return verdict.configuration;
      if (verdict.verdict !== 'notPlanned') throw new Error(`${planner} returned no plan`);
      if (verdict.planner === undefined || verdict.planner === planner) {
        throw new Error(verdict.reason);
      }
      planner = verdict.planner;
    }
  }

  async #ordered(planner: string, event: ShardsEvent): Promise<ShardVerdict> {
    const command = slotCodec.order({ order: 'plan', event });
    const outcome = await asked((done) => this.#options.to(planner).execute(command, done));
    if (outcome.type !== 'done')
      throw new Error(`cannot reach ${planner}, which holds the plan: ${outcome.reason}`);
    const verdict = slotCodec.readAnswer(outcome.value) as ShardVerdict | undefined;
    if (verdict !== undefined) return verdict;
    throw new Error(errorIn(outcome.value));
  }

  /** Returns a one-line reason if the change cannot succeed. */
  async #objectionTo(event: ShardsEvent): Promise<string | undefined> {
    if (event.type === 'join') return this.#objectionToJoin(event.groups);
    if (event.type === 'move') return this.#objectionToMove(event, event.group);
    const { groups, leaving = {} } = this.#options.plan();
    if (event.type !== 'leave' && event.type !== 'lose') return undefined;
    for (const name of event.groups) {
      // The planner rejects unknown groups itself.
      if (!Object.hasOwn({ ...groups, ...leaving }, name)) continue;
      const isThere = 'status' in (await this.#answerOf(name, this.#options.to(name)));
      const loss = 'if it is lost for good, add --accept-loss: what only it has is lost, too';
      if (event.type === 'leave' && !isThere) return `${silent(name)}; ${loss}`;
      if (event.type === 'lose' && isThere) return `${name} answers: remove it without a loss`;
    }
    const heir = event.type === 'leave' ? this.#heirAfter(event.groups) : undefined;
    if (heir === undefined) return undefined;
    const answer = await this.#answerOf(heir, this.#options.to(heir));
    return 'error' in answer ? `${silent(heir)}, since it would take over the plan` : undefined;
  }

  /** The next planner if these groups leave; undefined if the planner stays. */
  #heirAfter(groups: readonly string[]): string | undefined {
    const { planner, groups: all } = this.#options.plan();
    if (planner === undefined || !groups.includes(planner)) return undefined;
    return Object.keys(all).find((name) => !groups.includes(name));
  }

  async #objectionToJoin(groups: ShardGroups): Promise<string | undefined> {
    const plan = this.#options.plan();
    for (const [name, servers] of Object.entries(groups)) {
      // The planner gives a better error for a group that is already in the plan.
      if (addressesOf(plan, name).length > 0 && !Object.hasOwn(plan.leaving ?? {}, name)) continue;
      const way = this.#options.at(name, servers);
      const answer = await this.#answerOf(name, way);
      way.close();
      const where = `${name} at ${servers.join(', ')}`;
      if ('error' in answer)
        return `${where} does not answer: start its servers first, under that name`;
      const isEmpty = answer.status.owned.length === 0;
      if (!isEmpty) return `${where} has slots already; a group joins without any`;
    }
    return undefined;
  }

  async #objectionToMove(shards: Shards, group: string): Promise<string | undefined> {
    const { groups } = this.#options.plan();
    if (!Object.hasOwn(groups, group)) return undefined;
    const { to } = this.#options;
    const names = Object.keys(groups);
    const answers = await Promise.all(names.map((name) => this.#answerOf(name, to(name))));
    if ('error' in answers[names.indexOf(group)]!) return silent(group);
    for (const answer of answers) {
      const open = 'status' in answer ? answer.status.open : [];
      const moving = open.find((move) => overlap(move, shards));
      if (moving === undefined) continue;
      const which = `slots ${moving.first} to ${moving.last}`;
      return `${which} are on their way to ${moving.to}; wait until they are there`;
    }
    return undefined;
  }

  async #answerOf(name: string, way: GroupWay): Promise<GroupAnswer> {
    let cancel = () => {};
    const late = new Promise<undefined>((resolve) => {
      cancel = this.#options.clock.schedule(answerMs, () => resolve(undefined));
    });
    const count = encodeCommand(operation.count, 0);
    const answers = Promise.all([
      asked((done) => way.query(slotCodec.statusQuery, done)),
      asked((done) => way.query(count, done)),
    ]).then(async ([status, keys]) => {
      // Fetch the members last: both queries need a leader, so it is known by now.
      const members = await new Promise<MembersReport | undefined>((tell) => way.members(tell));
      return [status, keys, members] as const;
    });
    const [status, keys, members] = (await Promise.race([answers, late])) ?? [];
    cancel();
    if (status?.type !== 'done' || keys?.type !== 'done') return { error: silent(name) };
    const has = slotCodec.readAnswer(status.value) as ShardStatus | undefined;
    if (has === undefined)
      return { error: `${name} is led by a release that does not support groups` };
    return {
      status: has,
      keys: Number(text.decode(keys.value.subarray(1))),
      ...(members && { members }),
    };
  }
}

/**
 * The group to send a change to. If the planner is lost, any surviving group knows its successor.
 */
function plannerAfter(event: ShardsEvent, { planner, groups }: ShardConfiguration) {
  if (planner === undefined || event.type !== 'lose') return planner;
  const isLeft = (name: string) => !event.groups.includes(name);
  return isLeft(planner) ? planner : (Object.keys(groups).find(isLeft) ?? planner);
}

const silent = (group: string) => `${group} does not answer: a majority of its servers must be up`;

function asked(ask: (done: (outcome: PortOutcome) => void) => void): Promise<PortOutcome> {
  return new Promise((resolve) => ask(resolve));
}
