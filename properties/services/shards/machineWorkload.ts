/**
 * The clients of a simulated cluster that runs a user's sharded state machine. Each client uses the
 * router of `ShardedClient`. Each scheduled request is a list. A single command is executed on its
 * own, several commands form a transaction, and several queries form a consistent read.
 */
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import { RaftError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import type { CallOutcome } from '../../../machines/client/clientContext.js';
import {
  parseRedirect,
  type Shardable,
} from '../../../services/platform/sharding/shardable/shardable.js';
import type { ShardsEvent } from '../../../services/platform/sharding/shards/planning/nextConfiguration.js';
import {
  MachineRouter,
  type MachineRouterOptions,
  TransactionRefused,
} from '../../../services/platform/sharding/shards/routing/machineRouter.js';
import { OwnerLoader } from '../../../services/platform/sharding/shards/routing/ownerLoader.js';
import type { Settled } from '../../../services/platform/sharding/shards/routing/routedCall.js';
import {
  jsonShardCodec,
  type ShardCodec,
} from '../../../services/platform/sharding/shards/shardCodec.js';
import type { ShardStatus } from '../../../services/platform/sharding/shards/shardStatus.js';
import { type Linearization, linearizationOf } from '../../../sim/analysis/linearization.js';
import { GroupClient } from '../../../sim/groups/groupClients.js';
import type { GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { GroupLoadItem, GroupLoss } from '../../../sim/groups/groupsSchedule.js';
import type { Workload, WorkloadContext } from '../../../sim/groups/workload.js';
import type { Model } from '../../../sim/linearizability/model.js';
import type { Operation } from '../../../sim/run.js';
import { exactClock } from '../../../sim/time/exactClock.js';
import { undecidedLaw } from '../../laws/clients/linearizability.js';
import { NewestShardStatuses, statusView } from '../../laws/shards/moveLaws.js';
import { AppliedCommands } from './appliedCommands.js';
import type { ClusterFaults } from './clusterFaults.js';
import { withCoWrittenParts } from './lostData.js';
import type { MachineRequest } from './machineModel.js';
import { joinEvent, planCommand } from './planCommands.js';

/** The id of the client that acts as the operator: its commands change the shard plan. */
const operatorClientId = 9;
/** The virtual time, in ms, at which the operator adds the groups to the shard plan. */
const joinAtMs = 500;

/** Returns the operator's requests: the other groups join the first, and then the plan changes. */
export function operatorLoad({ schedule, planEvents }: ClusterFaults) {
  if (schedule.groups.length === 1) return [];
  const changes = [{ at: joinAtMs, event: joinEvent(schedule.groups.slice(1)) }, ...planEvents];
  return changes.map(({ at, event }) => ({ at, client: operatorClientId, command: [event] }));
}

/** The timeout of a request to one group, and of a call with all its retries, in ms. */
const [requestTimeoutMs, callTimeoutMs] = [1_000, 2_000];
const retryDelayMs = 50;

type RouterOptions = MachineRouterOptions<any, any, any>;

type Executor = Pick<MachineRouter<any, unknown>, 'execute'>;

export interface MachineWorkloadOptions {
  readonly machine: Shardable<unknown, unknown, unknown, unknown>;
  /** The sequential specification for checking results, or undefined to skip that check. */
  readonly model: Model<any, MachineRequest, readonly unknown[]> | undefined;
  /** The options of each client's router. By default, its timeout suits a short run. */
  readonly routing: Pick<RouterOptions, 'batching'> & Partial<RouterOptions>;
  /** Puts a batcher in front of each client's router, for single commands. */
  readonly createBatcher?: (execute: Executor['execute'], clock: Clock) => Executor;
}

type MachineOperation = Operation<MachineRequest, readonly unknown[]>;

interface Client {
  readonly owners: OwnerLoader;
  readonly executor: Executor;
  readonly router: MachineRouter<unknown, unknown, unknown, unknown>;
}

export class MachineWorkload implements Workload<readonly unknown[]> {
  readonly history: MachineOperation[] = [];
  readonly laws: readonly GroupsLaw[];
  /** Must observe the state machine of each server. Otherwise the check has to search. */
  readonly applied: AppliedCommands;
  readonly #options: MachineWorkloadOptions;
  readonly #context: WorkloadContext;
  readonly #states: NewestShardStatuses;
  readonly #clients = new Map<number, Client>();
  #operator: GroupClient | undefined;
  /** The clock of the clients. It includes the idle time. */
  readonly #clock: Clock;
  #idleMs = 0;
  #idleSinceMs = Number.POSITIVE_INFINITY;
  /** Describes the first call that its session's expiry has ended after the idle time. */
  #idleFailure: string | undefined;
  #batchCount = 0;
  #isUndecided = false;
  /** For each shard whose data may have been lost with its group, the time of the loss. */
  readonly #lostShards = new Map<number, number>();

  constructor(options: MachineWorkloadOptions, context: WorkloadContext) {
    this.#options = options;
    this.#context = context;
    const monotonicMs = (): number => context.clock.nowMs + this.#idleMs;
    this.#clock = { ...exactClock(context.clock), monotonicMs };
    this.applied = new AppliedCommands(options.machine, context.clock);
    this.#states = new NewestShardStatuses(statusView(options.machine.shardCount));
    this.laws = [
      this.#serializabilityLaw(),
      undecidedLaw(() => (this.#isUndecided ? 'the check gave up' : undefined)),
      {
        name: 'Idle Time Is Harmless',
        sentence: 'No call fails because its client has been idle.',
        watch: () => ({ sometimes: {}, ended: () => this.#idleFailure }),
      },
    ];
  }

  request({ client, command, query, group }: GroupLoadItem<readonly unknown[]>): void {
    // A command for one group, such as an upgrade, is not routed and not part of the history.
    if (group !== undefined)
      return void this.#connectOperator().send(group, 'command', command![0], () => {});
    if (client === operatorClientId) return this.#changePlan(command![0] as ShardsEvent, false);
    const input = command ? { commands: command } : { queries: query as readonly unknown[] };
    const shards = this.#shardsOf(input);
    const lostCount = shards.filter((shard) => this.#lostShards.has(shard)).length;
    // Skip a request that spans lost and intact shards, since it may be applied only in part.
    if (lostCount > 0 && lostCount < shards.length) return;
    const { clock, tracer } = this.#context;
    const kind = command ? 'command' : 'query';
    const operation: MachineOperation = {
      client,
      kind,
      input,
      called: clock.nowMs,
      outcome: 'unknown',
    };
    const index = this.history.push(operation) - 1;
    tracer.requested(index, operation);
    this.#send(client, input, (settled) => {
      operation.returned = clock.nowMs;
      operation.outcome = outcomeOf(settled);
      if ('value' in settled) operation.output = settled.value;
      tracer.settled(index, operation);
    });
  }

  /** Returns the idle time that has passed before a virtual time, in ms. */
  idleMsBefore(virtualMs: number): number {
    return virtualMs >= this.#idleSinceMs ? this.#idleMs : 0;
  }

  /** Each client reads, as one of `connect` does while it follows the plan. */
  onIdle(ms: number): void {
    [this.#idleMs, this.#idleSinceMs] = [ms, this.#context.clock.nowMs];
    for (const { owners } of this.#clients.values()) owners.reload();
  }

  /** Checks the history so far for linearizability. Returns undefined if there is no model. */
  linearize(): Linearization | undefined {
    const { model } = this.#options;
    const history = this.history.map((operation): MachineOperation => {
      const { client, kind, input, called, returned = Number.POSITIVE_INFINITY } = operation;
      const lostMs = this.#shardsOf(input!).flatMap((shard) => this.#lostShards.get(shard) ?? []);
      if (!lostMs.some((ms) => returned >= ms)) return operation;
      const outcome = lostMs.some((ms) => called >= ms) ? 'notDone' : 'unknown';
      return { client, kind, input, called, outcome };
    });
    return model && linearizationOf(history, model, this.applied.witness);
  }

  #shardsOf({ commands, queries }: MachineRequest): readonly number[] {
    return (commands ?? queries!).flatMap(
      (item) => this.#options.machine.shardsOf(item) as number[],
    );
  }

  #send(
    client: number,
    { commands, queries }: MachineRequest,
    done: (settled: Settled<readonly unknown[]>) => void,
  ): void {
    const { owners, router, executor } = this.#clientOf(client);
    const onSingleResult = (settled: Settled) =>
      done('value' in settled ? { value: [settled.value] } : settled);
    owners.whenLoaded(() => {
      if (commands?.length === 1) executor.execute(commands[0], onSingleResult);
      else if (commands !== undefined) router.transaction(commands, done);
      else if (queries!.length === 1) router.query(queries![0], onSingleResult);
      else router.read(queries!, done);
    });
  }

  #clientOf(number: number): Client {
    const existing = this.#clients.get(number);
    if (existing !== undefined) return existing;
    const { machine, routing, createBatcher } = this.#options;
    const [clock, groupClient] = [this.#clock, this.#connect(number)];
    const codec = jsonShardCodec as ShardCodec<unknown, unknown>;
    const owners = new OwnerLoader({
      groups: () => [...this.#context.groups.keys()],
      queryStatus: (group, done) =>
        groupClient.send(group, 'query', codec.statusQuery, (outcome) =>
          done(
            outcome.type === 'done'
              ? (codec.readAnswer(jsonCodec.decode(outcome.bytes)) as ShardStatus)
              : undefined,
          ),
        ),
      clock,
    });
    const router = new MachineRouter<unknown, unknown, unknown, unknown>({
      machine,
      codec,
      routingTable: owners.routingTable,
      clock,
      timeoutMs: callTimeoutMs,
      ...routing,
      send: (group, kind, request, done) => {
        if (this.#isBatch(request)) this.#batchCount++;
        groupClient.send(group, kind === 'execute' ? 'command' : 'query', request, (outcome) => {
          if (outcome.type === 'notDone' || outcome.type === 'unknown') owners.reload();
          if (this.#idleMs > 0 && 'cause' in outcome && outcome.cause === 'sessionExpired')
            this.#idleFailure ??= `a call of client ${number} failed: ${outcome.reason}`;
          done(toSettled(outcome));
        });
      },
    });
    const executor = createBatcher?.(router.execute.bind(router), clock) ?? router;
    this.#clients.set(number, { owners, router, executor });
    return { owners, router, executor };
  }

  /** Whether a request is a batch of commands that the router sent as one one-phase transaction. */
  #isBatch(request: unknown): boolean {
    const order = jsonShardCodec.transactions!.readOrder(request);
    if (order?.order !== 'run' || order.commands.length < 2) return false;
    return order.commands.every((command) =>
      this.history.some(
        ({ input }) => input!.commands?.length === 1 && input!.commands[0] === command,
      ),
    );
  }

  #connect(client: number): GroupClient {
    const { groups } = this.#context;
    const colocatedWith = groups.values().next().value!.servers.length;
    return new GroupClient({
      client,
      groups,
      colocatedWith,
      clock: this.#clock,
      timeoutMs: requestTimeoutMs,
    });
  }

  #connectOperator(): GroupClient {
    return (this.#operator ??= this.#connect(operatorClientId));
  }

  /** Sends a plan change to each group in turn, until it reaches the group that stores the plan. */
  #changePlan(event: ShardsEvent, isRepeated: boolean, attempt = 0): void {
    const groups = [...this.#context.groups.keys()];
    if (attempt >= groups.length && !isRepeated) return;
    this.#connectOperator().send(
      groups[attempt % groups.length]!,
      'command',
      planCommand(event),
      (outcome) => {
        const verdict =
          outcome.type === 'done' && jsonShardCodec.readAnswer(jsonCodec.decode(outcome.bytes));
        if (verdict && !('reason' in verdict)) return;
        const retry = () => this.#changePlan(event, isRepeated, attempt + 1);
        this.#context.clock.schedule(isRepeated ? retryDelayMs : 0, retry);
      },
    );
  }

  #onLoss(loss: GroupLoss): void {
    const { shardCount } = this.#options.machine;
    const shards = Array.from({ length: shardCount }, (_, shard) => shard);
    const heldShards = shards.filter((shard) => this.#states.isHeldBy(loss.group, shard));
    const writes = this.history.filter(({ kind }) => kind === 'command');
    for (const shard of withCoWrittenParts(
      heldShards,
      writes.map(({ input }) => this.#shardsOf(input!)),
    ))
      this.#lostShards.set(shard, this.#context.clock.nowMs);
    this.#states.forget(loss);
    this.#changePlan({ type: 'lose', groups: [loss.group] }, true);
  }

  #serializabilityLaw(): GroupsLaw {
    const sometimes = {
      'a history was strictly serializable': 0,
      'commands shared a batch': 0,
    };
    const ended = () => {
      const result = this.linearize();
      if (result?.verdict === 'linearizable') sometimes['a history was strictly serializable']++;
      sometimes['commands shared a batch'] = this.#batchCount;
      this.#isUndecided = result?.verdict === 'undecided';
      return result?.explanation;
    };
    return {
      name: 'Strict Serializability',
      sentence: 'One order of all requests explains every result, and respects real time.',
      watch: () => ({
        sometimes: this.#options.model === undefined ? {} : sometimes,
        appliedIn: (applied) => {
          this.#states.record(applied);
          this.applied.onApplied(applied);
          return undefined;
        },
        groupLost: (loss) => this.#onLoss(loss),
        isWaiting: () => this.history.some(({ returned }) => returned === undefined),
        ended,
      }),
    };
  }
}

function toSettled(outcome: CallOutcome): Settled {
  if (outcome.type === 'done') return { value: jsonCodec.decode(outcome.bytes) };
  if (outcome.type === 'threw')
    return { error: new RaftError('RAFT_APPLY_THREW', 'done', outcome.message) };
  return { error: new RaftError('RAFT_TIMEOUT', outcome.type, outcome.reason) };
}

function outcomeOf(settled: Settled): Operation['outcome'] {
  if ('value' in settled) return 'done';
  const { error } = settled;
  if (error instanceof TransactionRefused || parseRedirect(error) !== undefined) return 'notDone';
  return error instanceof RaftError ? error.outcome : 'notDone';
}
