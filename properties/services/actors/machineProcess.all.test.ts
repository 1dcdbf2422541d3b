/** The process of `raftchart serve --machines` in the simulator, under faults and shard moves. */
import process from 'node:process';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import { proposal } from '../../../machines/state/entry.js';
import { replicate } from '../../../services/replicated/replicate.js';
import { MachineProcess } from '../../../services/replicated/server/machineProcess.js';
import { sendToInstance } from '../../../services/replicated/step/messages/sendToInstance.js';
import type { SiteProcess } from '../../../sim/groups/groupPlacement.js';
import type { AppliedInGroup, GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { GroupLoadItem, GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import { simulateGroups } from '../../../sim/groups/simulatedGroups.js';
import type { Workload, WorkloadContext } from '../../../sim/groups/workload.js';
import { electionSafety } from '../../laws/raft/electionSafety.js';
import { moveLaws, statusView } from '../../laws/shards/moveLaws.js';
import { perGroupLaws } from '../../laws/shards/perGroupLaws.js';
import { drawn } from '../../search/campaign.js';
import { KvOperator } from '../kv/kvOperator.js';
import { joinEventFor } from '../kv/kvSchedules.js';
import { launchKvProcess } from '../kv/simulatedProcess.js';
import { clusterFaults, draftTime } from '../shards/clusterFaults.js';

const append = (list: 'given' | 'received') =>
  assign(({ context, event }: any) => ({ [list]: [...context[list], event.gift] }));
const account = createMachine({
  context: { given: [], received: [] },
  on: {
    give: {
      actions: [
        append('given'),
        sendToInstance(
          'account',
          ({ event }: any) => event.to,
          ({ event }: any) => ({ ...event, type: 'take' }),
        ),
      ],
    },
    take: { actions: append('received') },
  },
} as any);
const machines = replicate({ account });
const keys = ['ann', 'bob', 'eve', 'joe', 'kim', 'zoe'];
const groups = ['main', 'main/2', 'main/3'];

type Request = { readonly key: string; readonly to: string } | Parameters<KvOperator['change']>[0];

function schedules(): fc.Arbitrary<GroupsSchedule<Request>> {
  const { shardCount } = machines;
  const busyShards = keys.map((key) => machines.shardOf('account', key));
  const key = fc.constantFrom(...keys);
  const gift = fc.record({ time: draftTime(), client: fc.nat(8), key, to: key });
  return fc
    .tuple(
      clusterFaults({ groups, servers: [3], shardCount, busyShards, mayRecover: false }),
      fc.array(gift, { minLength: 20, maxLength: 30 }),
      fc.constantFrom(1, 2, 3),
    )
    .filter(([{ schedule }]) => schedule.losses!.length === 0)
    .map(([faults, gifts, together]) => {
      const sites = [groups.slice(0, together), ...groups.slice(together).map((name) => [name])];
      const schedule = { ...faults.schedule, sites };
      const join = { at: 600, event: joinEventFor(schedule, groups.slice(together)) };
      const changes = [...(together < 3 ? [join] : []), ...faults.planEvents].map(
        ({ at, event }) => ({
          at,
          client: 9,
          command:
            event.type === 'join' ? joinEventFor(schedule, Object.keys(event.groups)) : event,
        }),
      );
      const load = gifts.map(({ time, client, ...command }) => ({
        at: faults.timeOf(time),
        client,
        command,
      }));
      return { ...schedule, load: [...changes, ...load].sort((a, b) => a.at - b.at) as never };
    });
}

class Gifts implements Workload<Request> {
  readonly history = [];
  readonly laws: readonly GroupsLaw[];
  readonly #schedule: GroupsSchedule<Request>;
  readonly #context: WorkloadContext;
  readonly #operator: KvOperator;
  readonly #processes: (readonly [SiteProcess, MachineProcess])[] = [];
  readonly #newest = new Map<string, AppliedInGroup>();
  readonly #acknowledged: number[] = [];
  readonly #sometimes = { 'a gift was acknowledged': 0, 'a stamped command was applied': 0 };
  #lastGift = 0;

  constructor(schedule: GroupsSchedule<Request>, context: WorkloadContext) {
    this.#schedule = schedule;
    this.#context = context;
    this.#operator = new KvOperator(context);
    const watch = () => ({
      sometimes: this.#sometimes,
      appliedIn: (applied: AppliedInGroup) => this.#record(applied),
      isWaiting: () => this.#findProblem() !== undefined,
      allLeftAlone: () => this.#findProblem(),
    });
    this.laws = [{ name: 'Gifts Arrive', sentence: 'Each gift is received once.', watch }];
  }

  launch(site: SiteProcess): void {
    launchKvProcess(site, this.#schedule, this.#context, {}, (options, platform) => {
      const server = new MachineProcess(machines, options, platform, { isSimulated: true });
      this.#processes[site.number] = [site, server];
      return server;
    });
  }

  /** Offers a gift to every group. Only the owner of the account accepts it. */
  request({ client, command }: GroupLoadItem<Request>): void {
    if ('type' in command!) return this.#operator.change(command);
    const [site, server] = this.#processes[client % this.#processes.length] ?? [];
    site?.whenRunning(() => {
      for (const group of server!.groupNames()) {
        const event = { type: 'give', to: command!.to, gift: ++this.#lastGift };
        const bytes = jsonCodec.encode({ machine: 'account', key: command!.key, event });
        server!.connections
          .portTo(group, () => {})
          .request(proposal('command', bytes) as never, ({ type }) => {
            if (type !== 'done') return;
            this.#acknowledged.push(event.gift);
            this.#sometimes['a gift was acknowledged']++;
          });
      }
    });
  }

  #record(applied: AppliedInGroup): undefined {
    if (applied.index < (this.#newest.get(applied.group)?.index ?? 0)) return;
    this.#newest.set(applied.group, applied);
    if (applied.bytes?.[0] === 1 && applied.bytes[9] === 0x7b)
      this.#sometimes['a stamped command was applied']++;
  }

  #findProblem(): string | undefined {
    const [given, received]: [number[], number[]] = [[], []];
    for (const key of keys) {
      const views = [...this.#newest.values()].flatMap(({ machine }) => {
        try {
          return [machine.query!(jsonCodec.encode({ machine: 'account', key }))];
        } catch {
          return [];
        }
      });
      if (views.length !== 1) return `${views.length} groups serve ${key}`;
      for (const gift of views[0]?.snapshot.context.given ?? []) given.push(gift);
      for (const gift of views[0]?.snapshot.context.received ?? []) received.push(gift);
    }
    const lost = this.#acknowledged.find((gift) => !given.includes(gift));
    if (lost !== undefined) return `gift ${lost} was acknowledged, and is lost`;
    const [sent, taken] = [[...new Set(given)], received].map((list) =>
      list.sort((a, b) => a - b).join(),
    );
    return sent === taken ? undefined : `given: ${sent}; received: ${taken}`;
  }
}

describe('processes that host machines', () => {
  it('deliver each message once, and keep one owner for each shard', () => {
    const reached = new Set<string>();
    for (let run = 0; run < Number(process.env['MACHINE_RUNS'] ?? 3); run++) {
      const { schedule, seed } = drawn(schedules(), 1, run) as {
        schedule: GroupsSchedule<Request>;
        seed: number;
      };
      const { violations, sometimes } = simulateGroups({
        schedule,
        seed,
        workload: (context) => new Gifts(schedule, context),
        laws: [electionSafety, ...perGroupLaws],
        groupsLaws: moveLaws(statusView(machines.shardCount)),
      });
      expect(violations, `run ${run}`).toEqual([]);
      for (const [name, count] of Object.entries(sometimes)) if (count > 0) reached.add(name);
    }
    expect([...reached]).toEqual(
      expect.arrayContaining([
        'a gift was acknowledged',
        'a stamped command was applied',
        'a shard moved to another group',
      ]),
    );
  });
});
