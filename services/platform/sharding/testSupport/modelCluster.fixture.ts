/** A cluster for administrative commands. Its groups are plain records, with a real planner. */

import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import { type MembersReport } from '../../../../actors/membersFormat.js';
import { checkSame, complete } from '../../../../properties/evidence/searches/components/checks.js';
import { recordOf } from '../../../../properties/evidence/searches/components/draws.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { type Dice } from '../../../../testSupport/runs/dice.js';
import { kvAdminCodec } from '../../../kv/service/kvAdminCodec.js';
import { type ShardsAdminOptions } from '../admin/shardsAdmin.js';
import { type ShardsCheckOptions } from '../admin/shardsCheck.js';
import { type AdminCodec, type GroupClient, groupPeers } from '../admin/storeAccess.js';
import { type Shards } from '../shardable/shardRanges.js';
import { type ShardOrder, type ShardVerdict } from '../shards/controlCommands.js';
import { ShardPlanner } from '../shards/groupShardMetadata.js';
import { memberNames } from '../shards/identity/groupIdentity.js';
import { nextConfiguration, type ShardsEvent } from '../shards/planning/nextConfiguration.js';
import {
  isMember,
  type ShardConfiguration,
  supersedes,
  unplanned,
} from '../shards/shardConfiguration.js';
import { type ShardStatus } from '../shards/shardStatus.js';
import { numbersBelow, ownersIn, rangesOf, shardsIn } from './shardLists.fixture.js';

export const slotCount = 8;
export const groupNames = ['main', 'main/2', 'main/3', 'main/4'];
export const addressOf = (name: string, host = 'old'): string =>
  `${host}.invalid:${groupNames.indexOf(name) + 1}`;

export interface ModelGroup {
  readonly name: string;
  /** The address in the group's list of members. */
  address: string;
  founding: string;
  status: ShardStatus;
  /** A `mute` group fails a query only late, and a `leaderless` one reports only its members. */
  health: 'up' | 'mute' | 'leaderless';
  /** The query that fails, or that the group's release or service does not understand. */
  flaw?: { readonly query: 'status' | 'count' | 'sizes'; readonly isUnknown: boolean };
  /** The outcome of each command, if it is not `done`. */
  failure?: 'unknown' | 'notDone' | undefined;
}

const decode = (bytes: unknown): any => jsonCodec.decode(bytes as Uint8Array) ?? undefined;

const codec: AdminCodec = {
  ...kvAdminCodec,
  slotCount,
  statusQuery: jsonCodec.encode(['status']),
  countQuery: jsonCodec.encode(['count']),
  sizesQuery: (ranges) => jsonCodec.encode(['sizes', ranges]),
  readAnswer: decode,
  readSizes: decode,
  readCount: (reply) => Number(decode(reply)),
};

export class ModelCluster {
  readonly clock = new ManualClock();
  readonly groupAt = new Map<string, ModelGroup>();
  readonly groups: Record<string, ModelGroup>;
  /** The commands that groups have applied. */
  readonly commands: { readonly group: string; readonly order: ShardOrder }[] = [];
  readonly hosted = new Map<string, ModelGroup>();
  readonly access: ShardsCheckOptions & ShardsAdminOptions;
  plan: ShardConfiguration = unplanned;
  /** Why the planner has refused the latest change, if it has. */
  refusal: string | undefined;
  /** The plan of the operator's process, if it is not the newest one. */
  knownPlan: ShardConfiguration | undefined;
  readonly #dice: Dice;
  #openCount = 0;

  /** Starts with `count` groups that own their planned slots. A single group has no plan. */
  constructor(dice: Dice, count: number) {
    this.#dice = dice;
    this.groups = recordOf(groupNames, (name): ModelGroup => {
      const status = { owned: [], open: [], plan: unplanned, fronts: {}, identity: { id: name } };
      return { name, address: addressOf(name), founding: name, status, health: 'up' };
    });
    for (const group of Object.values(this.groups)) this.groupAt.set(group.address, group);
    if (count > 1) {
      const members = groupNames.slice(0, count);
      this.plan = {
        ...unplanned,
        planner: 'main',
        identities: recordOf(members, (id) => ({ id, life: 0 })),
      };
      this.change({ type: 'join', groups: recordOf(members, (name) => [addressOf(name)]) });
    }
    this.setOwners(this.plannedOwners);
    const connectionTo = (name: string) =>
      this.#clientOf(
        name === 'main' || isMember(this.access.plan(), name) ? this.groups[name] : undefined,
      );
    this.access = {
      clock: this.clock,
      codec,
      ownGroup: 'main',
      firstGroup: 'main',
      plan: () => this.knownPlan ?? this.plan,
      connectionTo,
      peers: groupPeers(codec, connectionTo),
      openAt: (_, [address = '']) => {
        this.#openCount++;
        return { ...this.#clientOf(this.groupAt.get(address)), close: () => this.#openCount-- };
      },
      hosted: (name) => this.hosted.get(name) && this.#clientOf(this.hosted.get(name)),
      displacedGroup: () =>
        [...this.hosted.values()].find((it) => it.status.identity?.displaced)?.name,
      randomId: () => 'random',
    };
  }

  get members(): readonly string[] {
    return this.plan.number === 0 ? ['main'] : memberNames(this.plan);
  }

  get plannedOwners(): string[] {
    return this.plan.number === 0
      ? numbersBelow(slotCount).map(() => 'main')
      : ownersIn(this.plan.ranges);
  }

  change(event: ShardsEvent): void {
    this.publish(nextConfiguration(this.plan, event, slotCount));
  }

  publish(plan: ShardConfiguration): void {
    this.plan = plan;
    for (const name of this.members) this.update(name, { plan });
  }

  update(name: string, change: Partial<ShardStatus>): void {
    this.groups[name]!.status = { ...this.groups[name]!.status, ...change };
  }

  setOwners(owners: readonly string[]): void {
    for (const name of groupNames) this.update(name, { owned: rangesOf(slotsOf(owners, name)) });
  }

  /** Runs a command, which must end once and close its connections. */
  run<A extends unknown[]>(start: (done: (...results: A) => void) => void): A {
    const results = complete(this.clock, 20_000, start);
    checkSame('the number of connections left open', this.#openCount, 0);
    return results;
  }

  #clientOf(group: ModelGroup | undefined): GroupClient {
    const later = (run: () => void): void =>
      void this.clock.schedule(this.#dice.between(0, 3), run);
    const reply = (result: unknown) =>
      ({ type: 'done', index: 1, value: jsonCodec.encode(result) }) as const;
    const failed = { type: 'notDone', reason: 'no leader' } as const;
    const isMute = () => group === undefined || group.health === 'mute';
    return {
      query: (bytes, done) =>
        later(() => {
          if (isMute()) return void this.clock.schedule(4_500, () => done(failed));
          const [[query, ranges = []], { health, flaw, status }] = [decode(bytes), group!];
          if (health !== 'up') return done(failed);
          if (flaw?.query === query) return done(flaw!.isUnknown ? reply(null) : failed);
          const sizes = shardsIn(ranges as Shards[]).map(() => ({ keys: 1, bytes: 10 }));
          done(reply({ status, sizes, count: shardsIn(status.owned).length }[query as string]));
        }),
      execute: (bytes, done) =>
        later(() => {
          if (group?.health !== 'up' || group.failure === 'notDone') return done(failed);
          const result = this.#apply(group, codec.readOrder(bytes)!);
          done(group.failure ? { ...failed, type: group.failure } : reply(result));
        }),
      members: (done) => later(() => isMute() || done(membersOf(group!))),
    };
  }

  #apply(group: ModelGroup, order: ShardOrder): ShardVerdict {
    const [{ name }, { plan }] = [group, group.status];
    this.commands.push({ group: name, order });
    if (order.order === 'follow') {
      if (supersedes(order.configuration, plan))
        group.status = { ...group.status, plan: order.configuration };
      return { verdict: 'followed', status: group.status };
    }
    if (order.order !== 'plan' && order.order !== 'amend') return { verdict: 'recorded' };
    const planner = new ShardPlanner({
      group: name,
      isFirst: name === 'main',
      shardCount: slotCount,
    });
    const result =
      order.order === 'plan'
        ? planner.plan(order.event, plan)
        : planner.amend(order.amendment, plan);
    this.refusal = 'reason' in result ? result.reason : undefined;
    if (result.verdict === 'planned') {
      this.plan = result.configuration;
      group.status = { ...group.status, plan: this.plan };
    }
    return result;
  }
}

export function slotsOf(owners: readonly string[], name: string): number[] {
  return numbersBelow(slotCount).filter((slot) => owners[slot] === name);
}

export function membersOf({ name, address, founding }: ModelGroup): MembersReport {
  const members = [
    { id: 's1', address, role: 'voter' },
    { id: 's2', address: 'learner.invalid:1', role: 'learner' },
  ] as const;
  const fronts = { s1: addressOf(name, 'front') };
  return {
    cluster: name,
    founding,
    index: 1,
    isCommitted: true,
    members,
    wanted: [],
    retired: [],
    fronts,
  };
}
