/** Follows the members and leaders of a run, and checks the operator's commands. */
import { votersOf } from '../../../../machines/state/membershipChange.js';
import { sitesOf } from '../../../../sim/groups/groupPlacement.js';
import type { GroupsLaw } from '../../../../sim/groups/groupsLaw.js';
import type { WorkloadContext } from '../../../../sim/groups/workload.js';
import type { Operation } from '../../../../sim/run.js';
import type { SharedProcess } from '../../../../sim/sharedProcess.js';
import { leaderOf } from '../../../../sim/simulatedServer.js';
import { isError, type RespValue } from '../../../services/kv/respClient.js';
import type { AdminSchedule, AimedRequest } from './adminSchedules.js';

export class Administration {
  readonly law: GroupsLaw;
  readonly #schedule: AdminSchedule;
  readonly #context: WorkloadContext;
  /** The voters of each group's latest applied configuration. */
  readonly #voters = new Map<string, { readonly index: number; readonly ids: readonly string[] }>();
  readonly #sometimes = {
    'the store added a member': 0,
    'a single server of the store added a member': 0,
    'the store removed a member': 0,
    'the operator began a transfer': 0,
  };

  constructor(schedule: AdminSchedule, context: WorkloadContext) {
    this.#schedule = schedule;
    this.#context = context;
    this.law = {
      name: 'Administration Completes',
      sentence: 'The operator’s commands are understood, and a change of the members ends.',
      watch: () => ({
        sometimes: this.#sometimes,
        appliedIn: ({ group }) => this.#trackVoters(group),
        isWaiting: () => this.#findOpenChange() !== undefined,
        allLeftAlone: () => this.#findOpenChange(),
        ended: (history) => history.map((operation) => this.#checkReply(operation)).find(Boolean),
      }),
    };
  }

  /** The processes that clients use. They have joined all their groups, and still have one. */
  servingProcesses(): readonly SharedProcess[] {
    const { servers, founders } = this.#schedule;
    const all = this.#context.processes();
    if (founders === undefined) return all;
    const serving = all.filter((_, number) => {
      const site = sitesOf(this.#schedule)[Math.floor(number / servers)]!;
      const isVoter = (group: string) =>
        this.#votersOf(group).includes(`s${(number % servers) + 1}`);
      return number % servers < founders ? site.some(isVoter) : site.every(isVoter);
    });
    return serving.length > 0 ? serving : all;
  }

  /** Returns a client whose number selects the process that the request is aimed at. */
  clientFor({ client, leaderOf: group }: AimedRequest): number {
    const leader = group === undefined ? undefined : this.#leaderOf(group);
    if (leader === undefined) return client;
    const site = sitesOf(this.#schedule).findIndex((groups) => groups.includes(group!));
    const target = this.#context.processes()[site * this.#schedule.servers + leader.number]!;
    const serving = this.servingProcesses();
    return client - (client % serving.length) + serving.indexOf(target);
  }

  #leaderOf(group: string) {
    return leaderOf(this.#context.groups.get(group)!.servers);
  }

  #votersOf(group: string): readonly string[] {
    return (
      this.#voters.get(group)?.ids ??
      Array.from({ length: this.#schedule.founders! }, (_, n) => `s${n + 1}`)
    );
  }

  #trackVoters(group: string): undefined {
    if (this.#schedule.founders === undefined) return;
    const { configuration, commitIndex = 0 } =
      this.#leaderOf(group)?.actor?.snapshot?.context ?? {};
    if (configuration === undefined || configuration.index > commitIndex) return;
    if (configuration.index <= (this.#voters.get(group)?.index ?? 0)) return;
    const [before, ids] = [this.#votersOf(group), votersOf(configuration)];
    this.#voters.set(group, { index: configuration.index, ids });
    if (before.some((id) => !ids.includes(id))) this.#sometimes['the store removed a member']++;
    if (ids.every((id) => before.includes(id))) return;
    this.#sometimes['the store added a member']++;
    if (before.length === 1) this.#sometimes['a single server of the store added a member']++;
  }

  #findOpenChange(): string | undefined {
    for (const group of this.#schedule.groups) {
      const { wanted = [] } = this.#leaderOf(group)?.actor?.snapshot?.context.configuration ?? {};
      if (wanted.length > 0) return `${group} still changes its members to ${wanted.join(', ')}`;
    }
    return undefined;
  }

  #checkReply({ input, output }: Operation): string | undefined {
    const [request, reply] = [input as string, output as RespValue];
    if (request.startsWith('RAFTCHART TRANSFER') && reply === 'OK')
      this.#sometimes['the operator began a transfer']++;
    const isMisread = isError(reply) && /^ERR (unknown|wrong number|syntax)/iu.test(reply.error);
    return isMisread ? `${request} got ${reply.error}` : undefined;
  }
}
