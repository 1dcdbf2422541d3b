/**
 * Request routing: the `CommandPort` of a process in a sharded cluster. Each command runs in the
 * Raft group that owns its slots, whether or not this process hosts a server of that group.
 *
 * A request passes these stages once, in this order:
 *
 * 1. `singleGroupStage.ts` sends it straight to the group while the cluster has only one.
 * 2. `routingSupervisor.ts` records it, so that it ends even if a later stage throws.
 * 3. `slotRouting.ts` finds its slots, and picks the part that handles its kind:
 *    - `scatterGather.ts` and `slotScan.ts` implement the commands on the whole keyspace, and
 *      `pipelinedKeyspaceReads.ts` orders those reads among the writes of a pipeline.
 *    - `scriptRouting.ts` implements the commands on the scripts of all groups.
 * 4. The shard router (`../../platform/sharding/shards/routing/shardRouter.ts`) keeps the order
 *    within each slot, batches commands, finds the owner and follows redirects. `slotRouter.ts`
 *    sets it up for the store.
 * 5. If the keys belong to several groups, `splitCommand.ts` splits the command. Writes then use
 *    two-phase commit (`crossGroupWrites.ts`), and reads an optimistic read with validation
 *    (`crossGroupReads.ts`).
 *
 * The host supplies the local and remote groups. `groupsSlotMap.ts` describes them to
 * cluster-aware clients.
 *
 * A command waits for as long as its group's queue advances, and each connection limits its own
 * pending commands. A full queue admits no further connections, and so bounds the total.
 *
 * Invariant: the commands of a connection that share a slot take effect in submission order,
 * wherever the slot moves.
 *
 * Limits: FLUSHALL, DBSIZE and KEYS are not atomic across groups. RENAME and COPY across groups,
 * and EXEC with a command on the whole keyspace, fail with CROSSSLOT.
 */

import { WaitingCalls } from '../../../actors/overload/waitingCalls.js';
import type { Backpressure } from '../../../actors/routing/queryEvaluator.js';
import type { Clock } from '../../../actors/time/clock.js';
import { overloadRefusal } from '../../../machines/state/outcome.js';
import {
  type GroupAccess,
  groupNamesOf,
  type HostedGroup,
} from '../../platform/host/connections/hostedGroup.js';
import type {
  CommandPort,
  CommandRuns,
  GroupLogs,
  OnOutcome,
  PortOutcome,
  RunningScript,
} from '../../platform/redis/commandPort.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import type { SlotMap } from '../../platform/redis/slotMap.js';
import { OwnerLoader } from '../../platform/sharding/shards/routing/ownerLoader.js';
import type { RoutingTable } from '../../platform/sharding/shards/routing/routingTable.js';
import { slotsOf } from '../store/slots.js';
import { GroupsSlotMap } from './groupsSlotMap.js';
import { runRoleOf } from './pipelinedKeyspaceReads.js';
import { RoutingSupervisor } from './routingSupervisor.js';
import { SentScripts } from './scriptRouting.js';
import { SingleGroupStage } from './singleGroupStage.js';
import { statusOf } from './slotRouter.js';
import { SlotRouting } from './slotRouting.js';

export interface GroupsPortOptions {
  /**
   * The groups that this process hosts. There is at least one. If the cluster's first group is
   * hosted here, it comes first. The list may change while the port is in use.
   */
  readonly hosted: readonly HostedGroup[];
  /** Returns the shared connection to a group that this process does not host. */
  readonly remote: (name: string) => GroupAccess;
  /** Sends a request to watch a group's log. If it is omitted, subscriptions are unavailable. */
  readonly watch?: GroupLogs['watch'];
  /** Runs a command exactly once, using a session with the group. By default no session is used. */
  readonly executeOnce?: GroupLogs['execute'];
  /** The members of `CommandPort` that describe this process and need no routing. */
  readonly processInfo: Omit<CommandPort, 'execute' | 'query' | 'isSharded' | 'runs' | 'slots'>;
  readonly clock: Clock;
  /** How long a command waits for slots that no group currently serves, in ms. Default 5,000. */
  readonly timeoutMs?: number;
}

export class GroupsPort implements CommandPort {
  readonly slots: SlotMap;
  readonly groupLogs: GroupLogs | undefined;
  readonly #options: GroupsPortOptions;
  readonly #singleGroup: SingleGroupStage;
  readonly #routing: RoutingSupervisor<SlotRouting>;
  readonly #runs: CommandRuns = {
    roleOf: runRoleOf,
    execute: (commands, done) => this.#executeRun(commands, done),
  };
  readonly #routingTable: RoutingTable;
  readonly #sentScripts = new SentScripts();
  readonly #queues = new Map<string, WaitingCalls>();
  /** The connections that have written. A refusal could leave a hole in their pipelines. */
  readonly #admitted = new WeakSet<object>([this]);

  constructor(options: GroupsPortOptions) {
    const { hosted, remote, executeOnce, clock, timeoutMs = 5_000 } = options;
    const access = (name: string): GroupAccess => {
      for (const group of hosted) if (group.name === name && !group.isRemoved) return group.port;
      return remote(name);
    };
    const { routingTable } = new OwnerLoader({
      hosted,
      shardCount: slotCount,
      groups(): readonly string[] {
        const { groups, leaving } = routingTable.plan;
        const names = Object.keys({ ...groups, ...leaving });
        return names.filter((name) => !hosted.some((group) => group.name === name));
      },
      queryStatus: (name, done) =>
        access(name).query(slotCodec.statusQuery, (outcome) => done(statusOf(outcome))),
      clock,
    });
    const sentScripts = this.#sentScripts;
    this.#routing = new RoutingSupervisor(
      { clock, access },
      (environment) =>
        new SlotRouting({
          ...environment,
          routingTable,
          hosted,
          sentScripts,
          executeOnce,
          timeoutMs,
        }),
    );
    this.#options = options;
    this.#routingTable = routingTable;
    this.#singleGroup = new SingleGroupStage(hosted, clock, this.#routing);
    this.groupLogs = options.watch && {
      names: () => groupNamesOf(routingTable.plan, hosted),
      execute: (name, command, done) => access(name).execute(command, done),
      watch: options.watch,
    };
    this.slots = new GroupsSlotMap({ hosted, routingTable, access, clock });
  }

  execute(command: Uint8Array, done: OnOutcome, connection: object = this): void {
    const queue = this.#queueOf(command);
    const nowMs = this.#options.clock.monotonicMs();
    if (!this.#admitted.has(connection)) {
      if (queue.isFull(nowMs)) return done(overloadRefusal);
      this.#admitted.add(connection);
    }
    const call = queue.add(nowMs);
    try {
      const onOutcome = this.#sentScripts.track(command, (outcome) => {
        queue.remove(call);
        done(outcome);
      });
      if (!this.#singleGroup.tryExecute(command, onOutcome, connection))
        this.#routing.run('execute', command, onOutcome);
    } catch (error) {
      queue.remove(call);
      throw error;
    }
  }

  executeOnce(command: Uint8Array, done: OnOutcome): void {
    this.#routing.run('executeOnce', command, done);
  }

  query(query: Uint8Array, done: OnOutcome, whenWritable?: Backpressure): void {
    if (this.#singleGroup.isActive) this.#singleGroup.query(query, done, whenWritable);
    else this.#routing.run('query', query, done, whenWritable);
  }

  peek(query: Uint8Array): Uint8Array | undefined {
    const slots = slotsOf(query);
    const ownsSlots = ({ name }: HostedGroup) =>
      slots !== 'all' && slots.every((slot) => this.#routingTable.groupOf(slot) === name);
    return this.#options.hosted.find(ownsSlots)?.port.peek?.(query).value;
  }

  status(): Readonly<Record<string, string | number>> {
    return this.#options.processInfo.status();
  }

  wallMs(): number {
    return this.#options.processInfo.wallMs();
  }

  workMs(): number {
    return this.#options.processInfo.workMs?.() ?? 0;
  }

  sendOverdueHeartbeats(): void {
    this.#options.processInfo.sendOverdueHeartbeats?.();
  }

  runningScripts(): readonly RunningScript[] {
    return this.#options.processInfo.runningScripts?.() ?? [];
  }

  get isSharded(): boolean {
    return !this.#singleGroup.isActive;
  }

  get defaultLogName(): string {
    return this.#options.hosted[0]!.name;
  }

  get runs(): CommandRuns | undefined {
    return this.isSharded ? this.#runs : undefined;
  }

  get slowLog() {
    return this.#options.processInfo.slowLog;
  }

  get memory() {
    return this.#options.processInfo.memory;
  }

  get admin() {
    return this.#options.processInfo.admin;
  }

  whenUnexpected(listener: (error: unknown) => void): void {
    this.#routing.onError = listener;
  }

  #queueOf(command: Uint8Array): WaitingCalls {
    const slots = this.isSharded ? slotsOf(command) : 'all';
    const hasKey = slots !== 'all' && slots.length > 0;
    const group = hasKey ? this.#routingTable.groupOf(slots[0]!) : this.defaultLogName;
    return this.#queues.get(group) ?? this.#queues.set(group, new WaitingCalls()).get(group)!;
  }

  /**
   * Executes a batch of pipelined commands as a single request to the routing supervisor. The
   * request ends when all commands have completed, or when one of them throws.
   */
  #executeRun(
    commands: readonly Uint8Array[],
    done: (position: number, outcome: PortOutcome) => void,
  ): void {
    const pending = new Set(commands.keys());
    const onOutcome = (position: number, outcome: PortOutcome): void => {
      if (pending.delete(position)) done(position, outcome);
    };
    this.#routing.run('executeRun', { commands, onOutcome }, (outcome) => {
      for (const position of pending) onOutcome(position, outcome);
    });
  }
}
