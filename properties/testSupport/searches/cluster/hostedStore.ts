/** The store in the search `cluster`. Its workloads share one history, which is checked whole. */

import { rangeContaining } from '../../../../services/sharding/shardable/shardRanges.js';
import type { GroupsLaw } from '../../../../sim/groups/groupsLaw.js';
import type { GroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import type { SimulatedGroupsOptions } from '../../../../sim/groups/simulatedGroups.js';
import type { WorkloadContext } from '../../../../sim/groups/workload.js';
import { KvWorkload, type KvWorkloadOptions, slotView } from '../../../kv/kvWorkload.js';
import type { Pipeline } from '../../../kv/loadWriter.js';
import { kvSimulation } from '../../../kv/playKv.js';
import { NewestShardStatuses } from '../../../laws/shards/moveLaws.js';
import { injectPortFaults } from '../kv/portFaults.js';

export class HostedStore {
  /** The invariants of the groups. Those of the history belong to `clients`. */
  readonly invariants: Pick<SimulatedGroupsOptions<Pipeline>, 'laws' | 'groupsLaws'>;
  clients!: KvWorkload;
  readonly #schedule: GroupsSchedule<Pipeline>;
  readonly #losesResponses: boolean;
  readonly #statuses = new NewestShardStatuses(slotView);

  /** Only a run that loses responses may disconnect a blocked client. */
  constructor(schedule: GroupsSchedule, losesResponses: boolean) {
    this.#schedule = { ...schedule, load: [] };
    this.#losesResponses = losesResponses;
    const { laws, groupsLaws = [] } = kvSimulation({ schedule: this.#schedule, seed: 0 });
    const observer: GroupsLaw = {
      name: 'Owners',
      sentence: '',
      watch: () => ({ sometimes: {}, appliedIn: (it) => void this.#statuses.record(it) }),
    };
    this.invariants = { laws, groupsLaws: [...groupsLaws, observer] };
  }

  /** Returns the simulator's workload, which launches the processes and joins the groups. */
  start(context: WorkloadContext, isLosingResponses: () => boolean): KvWorkload {
    const failCalls: KvWorkloadOptions['failCalls'] = (port, site) =>
      injectPortFaults(port, site, context.tracer.timeline, isLosingResponses);
    const options = this.#losesResponses ? { failCalls } : {};
    this.clients = new KvWorkload(this.#schedule, context, options);
    return this.clients;
  }

  /** Whether each group has slots. */
  get isReady(): boolean {
    const owners = this.#statuses.all.filter(([, { owned }]) => owned.length > 0);
    return owners.length === this.#schedule.groups.length;
  }

  serves(group: string, slot: number): boolean {
    return this.#statuses.all.some(
      ([name, { owned }]) => name === group && rangeContaining(owned, slot) !== undefined,
    );
  }
}
