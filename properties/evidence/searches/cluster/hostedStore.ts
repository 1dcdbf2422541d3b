/** The store in the search `cluster`. Its workloads share one history, which is checked whole. */

import { rangeContaining } from '../../../../services/platform/sharding/shardable/shardRanges.js';
import type { GroupsLaw } from '../../../../sim/groups/groupsLaw.js';
import type { GroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import type { SimulatedGroupsOptions } from '../../../../sim/groups/simulatedGroups.js';
import type { WorkloadContext } from '../../../../sim/groups/workload.js';
import type { Heal } from '../../../../sim/heal.js';
import { NewestShardStatuses } from '../../../laws/shards/moveLaws.js';
import { isBehindEndlessWait, isEndlessWait } from '../../../services/kv/delivery.js';
import { slotView } from '../../../services/kv/kvWorkload.js';
import type { Pipeline } from '../../../services/kv/loadWriter.js';
import { kvSimulation } from '../../../services/kv/playKv.js';
import { type CheckedClients, checkedClients, type DenseKvSchedule } from '../kv/kvSearch.js';

export class HostedStore {
  /** The invariants of the groups. Those of the history belong to `clients`. */
  readonly invariants: Pick<SimulatedGroupsOptions<Pipeline>, 'laws' | 'groupsLaws'>;
  clients!: CheckedClients;
  readonly #schedule: DenseKvSchedule;
  /** For each process, sets its `maxmemory` in bytes, or restores it. */
  readonly #limitSetters: ((bytes?: number) => void)[] = [];
  readonly #statuses = new NewestShardStatuses(slotView);

  /** Only a run that loses responses may disconnect a blocked client. */
  constructor(schedule: GroupsSchedule, losesResponses: boolean) {
    this.#schedule = { ...schedule, load: [], hasPortFaults: losesResponses };
    const { laws, groupsLaws = [] } = kvSimulation({ schedule: this.#schedule, seed: 0 });
    const observer: GroupsLaw = {
      name: 'Owners',
      sentence: '',
      watch: () => ({ sometimes: {}, appliedIn: (it) => void this.#statuses.record(it) }),
    };
    this.invariants = { laws, groupsLaws: [...groupsLaws, observer] };
  }

  /** Returns the simulator's workload, which launches the processes and joins the groups. */
  start(context: WorkloadContext, isLosingResponses: () => boolean): CheckedClients {
    this.clients = checkedClients(
      this.#schedule,
      context,
      isLosingResponses,
      ({ memory }, site) => {
        this.#limitSetters[site.number] = (bytes = memory!.startupMaxBytes) =>
          site.whenRunning(() => memory!.setMaxBytes(bytes));
      },
    );
    return this.clients;
  }

  /** Lowers the `maxmemory` of these processes. A restart restores it too. */
  limitMemory(processes: readonly number[], bytes: number): Heal {
    for (const process of processes) this.#limitSetters[process]!(bytes);
    return () => processes.forEach((process) => this.#limitSetters[process]!());
  }

  /** Describes a request that has yet to end. A pop without a timeout need not. */
  get pendingRequest(): string | undefined {
    const { history } = this.clients;
    const pending = history.find(
      (it) => it.returned === undefined && !isEndlessWait(it) && !isBehindEndlessWait(it, history),
    );
    return pending && `${pending.input} gets no reply`;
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
