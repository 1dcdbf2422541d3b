/**
 * Sharding: one state machine partitioned over several Raft groups, with live shard migration.
 *
 * The state is divided into numbered shards (`Shardable`). `sharded` wraps a group's state machine
 * with a replicated table of the shards that the group owns. A request for any other shard is
 * rejected with a redirect before it has any effect. Control commands (`controlCommands.ts`) share
 * the log with the machine's own commands.
 *
 * A move transfers a range of shards from a source group to a destination group:
 *
 * 1. `begin`: the source freezes the shards. The entry's index is the move id.
 * 2. `stage`: the source's leader sends all chunks but the last to the destination's log.
 * 3. `decide`: with the last chunk, the destination installs or rejects the shards. This entry is
 *    the commit point.
 * 4. `end`: the source drops the shards, or serves them again.
 *
 * The plan says which group should own which shards. It lives in the log of one group, the planner,
 * whose leader broadcasts it. Each group's leader moves away the shards assigned elsewhere.
 *
 * Parts:
 * - `groupShardMetadata.ts`, `shardTable.ts`, `incomingMoves.ts`: a group's replicated metadata.
 * - `shardController.ts`, `nextConfiguration.ts`: the plan and its transitions.
 * - `shardMover.ts`, `rebalancer.ts`, `planBroadcaster.ts`: the duties of a group's leader.
 * - `destinations.ts`, `moveRateLimit.ts`, `moveWindow.ts`: when a move may start, and its size.
 * - `shardedSlicing.ts`: predicts the work of a long entry, so that it can run in slices.
 * - `shardedWatches.ts`: ends the watches of shards that leave.
 * - `shardedSnapshot.ts`, `shardCodec.ts`: the stored formats.
 * - `shardedClient.ts`, `moveShards.ts`: the client side.
 * - `../transactions/`: atomic commands over shards of several groups.
 *
 * Invariants:
 * - At most one group serves a shard at any time, and a move loses no acknowledged write.
 * - The destination's first decision is final, and late or duplicate commands have no effect. So a
 *   new leader can resume any move from the log.
 * - A shard is not transferred while a transaction has locked it.
 *
 * Limits: the shard count is fixed. A migrating shard serves neither reads nor writes, and stays
 * frozen while its destination has no quorum. When a group is declared lost, the shards that only
 * it had restart empty. The operator must ensure that such a group no longer serves clients,
 * because it stops only when it learns the new plan.
 */

import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { UpcomingCalls } from '../../../../actors/applying/logAhead.js';
import type {
  AppliedEntry,
  IncrementalRestore,
  StateMachine,
  Surroundings,
} from '../../../../actors/applying/stateMachine.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import { boundMembers } from '../shardable/delegateMembers.js';
import {
  escapeRedirect,
  type Shardable,
  ShardElsewhere,
  type ShardHolder,
  type ShardObjection,
} from '../shardable/shardable.js';
import type { Shards } from '../shardable/shardRanges.js';
import type { ShardSlicing } from '../shardable/shardSlicing.js';
import { ShardChanges, type ShardReading } from '../transactions/shardChanges.js';
import { ShardTransactions } from '../transactions/shardTransactions.js';
import type { ShardOrder, ShardVerdict } from './controlCommands.js';
import { GroupShards, type PackedGroupShards } from './groupShardMetadata.js';
import { hasProvisionalPlan } from './identity/provisionalPlan.js';
import { Destinations, type ProbeDestination } from './moves/destinations.js';
import { Rebalancer } from './moves/rebalancer.js';
import { ShardMover } from './moves/shardMover.js';
import { PlanBroadcaster } from './planning/planBroadcaster.js';
import { PlanExchange, type ShardNeighbours } from './planning/planExchange.js';
import { leaderRouter } from './routing/leaderRouter.js';
import type { ShardActivity } from './shardActivity.js';
import { jsonShardCodec, type ShardCodec } from './shardCodec.js';
import {
  incarnationsOf,
  isGroupDrained,
  isGroupLost,
  type ShardConfiguration,
  unplanned,
} from './shardConfiguration.js';
import { ShardedSlicing } from './shardedSlicing.js';
import { ShardedRestore, withMetadata } from './shardedSnapshot.js';
import { ShardedWatches } from './shardedWatches.js';
import type { ShardStatus } from './shardStatus.js';

export interface ShardLeaderOptions<C> {
  readonly leaderContext: LeaderContext<C>;
  readonly group: string;
  readonly machine: Pick<Shardable<C, unknown>, 'give' | 'fit' | 'bytesOf'>;
  readonly codec: ShardCodec<C, unknown>;
  readonly neighbours: ShardNeighbours<C>;
  readonly probe?: ProbeDestination | undefined;
  /** Returns the current metadata. Restoring a snapshot replaces the metadata. */
  readonly shards: () => GroupShards;
  /** Whether a transaction has locked any of the shards. Locked shards may still change. */
  readonly isLocked: (shards: Shards) => boolean;
  /** Returns the group's status with the transactions that lock its shards. */
  readonly report: () => ShardStatus;
}

/**
 * Sends the plan to the first group that responds. From the response, a new leader learns whether
 * its own group has been declared lost.
 */
function refreshPlan<C>(exchange: PlanExchange<C>, [group, ...others]: readonly string[]): void {
  if (group === undefined) return;
  exchange.sendPlan(group, (status) => status ?? refreshPlan(exchange, others));
}

/** Returns the other groups, with the planner first. Returns none if this group is the planner. */
function groupsToAsk({ planner, groups }: ShardConfiguration, group: string): readonly string[] {
  if (planner === group) return [];
  const names = Object.keys(groups).filter((name) => name !== group && name !== planner);
  return planner === undefined ? names : [planner, ...names];
}

/** A group leader's sharding tasks: moving and rebalancing shards, and broadcasting the plan. */
export class ShardLeader<C> {
  readonly destinations: Destinations;
  readonly #options: ShardLeaderOptions<C>;
  readonly #exchange: PlanExchange<C>;
  readonly #mover: ShardMover<C>;
  readonly #broadcaster: PlanBroadcaster<C>;
  readonly #rebalancer: Rebalancer<C>;
  #cancelRelease: Cancel | undefined;

  constructor(options: ShardLeaderOptions<C>) {
    const { shards, report } = options;
    const status = () => shards().status;
    const exchange = new PlanExchange({
      ...options,
      plan: () => status().plan,
      isProvisional: () => hasProvisionalPlan(options.group, status()),
    });
    this.#options = options;
    this.#exchange = exchange;
    const destinations = new Destinations(options.leaderContext.clock, options.probe);
    this.destinations = destinations;
    this.#mover = new ShardMover({
      ...options,
      destinations,
      table: () => shards().table,
      onDecided: (range, isTaken, bytes) => this.#rebalancer.onDecided(range, isTaken, bytes),
    });
    const onBroadcast = () => this.#rebalancer.reconcile();
    const mayBegin = () => this.#broadcaster.isBroadcastComplete;
    this.#broadcaster = new PlanBroadcaster({ ...options, exchange, status: report, onBroadcast });
    this.#rebalancer = new Rebalancer({ ...options, exchange, destinations, status, mayBegin });
    refreshPlan(exchange, groupsToAsk(status().plan, options.group));
    this.releaseLostLocks();
  }

  /**
   * A prepare can arrive after its first participant was given up, and no coordinator may be left
   * to end it. Every control command releases such locks, so this proposes one without effect.
   */
  releaseLostLocks(): void {
    const { shards, report, leaderContext, codec } = this.#options;
    const { plan } = shards().status;
    if (plan.lost === undefined || this.#cancelRelease !== undefined) return;
    if (report().transactions?.some(({ from }) => isGroupLost(plan, from)) !== true) return;
    this.#cancelRelease = scheduleRetry(leaderContext.clock, 'proposal', () => {
      this.#cancelRelease = undefined;
      this.releaseLostLocks();
      leaderContext.propose(codec.order({ order: 'follow', configuration: unplanned }));
    });
  }

  /**
   * Finds out whether a group is drained, and cannot have committed a transaction that is open
   * here. The planner must confirm the plan, because the group may have joined again.
   */
  confirmDrained(other: string, done: (isDrained: boolean) => void): void {
    const { group, shards } = this.#options;
    const { plan, identity } = shards().status;
    // A group without an identity does not report its transactions to the planner.
    if (identity === undefined || !isGroupDrained(plan, other)) done(false);
    else if (plan.planner === group) done(true);
    else this.#exchange.sendPlan(plan.planner!, (status) => done(status !== undefined));
  }

  /** Call this after applying a control command or restoring a snapshot. */
  reconcile(): void {
    this.#mover.reconcile();
    this.#broadcaster.reconcile();
    this.#rebalancer.reconcile();
  }

  stop(): void {
    this.#cancelRelease?.();
    this.#mover.stop();
    this.#broadcaster.stop();
    this.#rebalancer.stop();
  }
}

export interface ShardedOptions<C, R> {
  /** The name by which the other groups know this group. */
  readonly group: string;
  /** True for the first group, which starts with all shards. Later groups start with none. */
  readonly isFirst: boolean;
  /** Sends commands to the other groups. */
  readonly neighbours: ShardNeighbours<C>;
  /** The encoding of control commands. Default: JSON. */
  readonly codec?: ShardCodec<C, R> | undefined;
  /**
   * Asks a destination group for its clock time and free memory before shards move there. By
   * default, every group is assumed to have enough memory and a synchronized clock.
   */
  readonly probe?: ProbeDestination | undefined;
}

/** A state machine that owns a subset of the shards. */
export interface ShardedStateMachine<C, R, Q = never, A = never> extends StateMachine<C, R, Q, A> {
  /** Returns the local shard status, which may be stale. The object is reused until it changes. */
  shardStatus(): ShardStatus;
  /** Returns what this server knows of moves and transactions, for monitoring. */
  shardActivity?(): ShardActivity;
}

/**
 * Wraps a shardable state machine so that it serves only the shards that its group owns. Given a
 * factory of such machines, returns a factory of wrapped ones.
 *
 * @example
 * ```ts
 * import { type Cluster, createCluster, fromShardReducer, moveShards } from 'raftchart';
 * import { ShardedClient, sharded } from 'raftchart';
 *
 * type Add = { account: number; amount: number };
 * const accounts = fromShardReducer({
 *   shardCount: 16,
 *   initial: 0,
 *   shardOf: ({ account }: Add) => account,
 *   apply: (sum, { amount }) => ({ state: sum + amount, result: sum + amount }),
 * });
 * const groups: Record<string, Cluster<Add, number, number, number>> = {};
 * const neighbours = { execute: (group: string, add: Add) => groups[group].execute(add) };
 * for (const group of ['west', 'east']) {
 *   const stateMachine = sharded(accounts, { group, isFirst: group === 'west', neighbours });
 *   groups[group] = await createCluster({ servers: 1, stateMachine });
 * }
 * await moveShards(groups.west, { first: 8, last: 15, to: 'east' });
 *
 * const bank = new ShardedClient({ groups, machine: accounts() });
 * const transfer = [{ account: 1, amount: -20 }, { account: 9, amount: 20 }];
 * console.log((await bank.transaction(transfer)).join()); // -20,20
 * for (const cluster of Object.values(groups)) await cluster.stop();
 * ```
 */
export function sharded<C, R, Q = never, A = never>(
  machine: Shardable<C, R, Q, A>,
  options: ShardedOptions<C, R>,
): ShardedStateMachine<C, R, Q, A>;
export function sharded<C, R, Q = never, A = never>(
  createMachine: Factory<Shardable<C, R, Q, A>>,
  options: ShardedOptions<C, R>,
): Factory<ShardedStateMachine<C, R, Q, A>>;
export function sharded<C, R, Q, A>(
  machine: Shardable<C, R, Q, A> | Factory<Shardable<C, R, Q, A>>,
  options: ShardedOptions<C, R>,
): ShardedStateMachine<C, R, Q, A> | Factory<ShardedStateMachine<C, R, Q, A>> {
  assertKnownOptions('sharded', options, knownOptions);
  if (typeof machine !== 'function') return new Sharded(machine, options).asMachine();
  return (id, surroundings) => sharded(machine(id, surroundings), options);
}

const knownOptions: KnownOptions<ShardedOptions<unknown, unknown>> = {
  group: true,
  isFirst: true,
  neighbours: true,
  codec: true,
  probe: true,
};

type Factory<M> = (id: ServerId, surroundings?: Surroundings) => M;

class Sharded<C, R, Q, A> {
  readonly #machine: Shardable<C, R, Q, A>;
  readonly #options: ShardedOptions<C, R>;
  readonly #codec: ShardCodec<C, R>;
  #metadata: GroupShards;
  readonly #transactions: ShardTransactions<C, R>;
  readonly #watches: ShardedWatches<Q, A>;
  /** Whether the group owns all shards and none is moving or locked. Checks are then skipped. */
  #servesAllShards: boolean;
  #leader: ShardLeader<C> | undefined;
  readonly #moveOutcomes = { committed: 0, aborted: 0 };
  /** When each shard last changed. Undefined while no read can span several groups. */
  #shardChanges: ShardChanges | undefined;

  constructor(machine: Shardable<C, R, Q, A>, options: ShardedOptions<C, R>) {
    this.#machine = machine;
    this.#options = options;
    this.#codec = options.codec ?? (jsonShardCodec as ShardCodec<C, R>);
    this.#metadata = this.#createMetadata();
    this.#servesAllShards = options.isFirst;
    this.#transactions = new ShardTransactions<C, R>({
      ...options,
      machine: {
        shardsOf: (command) => machine.shardsOf(command),
        refuses: (command) => machine.refuses?.(command),
        tick: (at) => machine.tick?.(at),
        isOverBudget: () => machine.isOverBudget?.() === true,
        onlyReads: (command) => machine.onlyReads?.(command) === true,
        apply: (command, entry) =>
          this.#applyAndTrack(command, entry, this.#shardChanges && machine.shardsOf(command)),
      },
      codec: this.#codec.transactions,
      redirectFor: (shard) => this.#ownershipRedirect(shard),
      mayAge: (shard) => machine.mayAge?.(shard) ?? machine.whenAged !== undefined,
      isGroupLost: (group) => isGroupLost(this.#metadata.table.plan, group),
      incarnation: () => incarnationsOf(this.#metadata.table.plan)?.[options.group],
    });
    this.#watches = new ShardedWatches({
      watch: (query, answer, fail) => machine.watch!(query, answer, fail),
      redirectFor: (query) => this.#moveRedirect(machine.shardsOf(query)),
    });
    machine.whenAged?.((shards) => this.#shardChanges?.markRangeChanged(shards));
    machine.whenServing?.(this.#servesShard, () => this.#servesAllShards);
  }

  readonly #servesShard = (shard: number): boolean =>
    this.#metadata.table.redirectFor(shard) === undefined;

  /** Moves and transactions that have begun hold shards, for which other commands wait. */
  #isUrgent(command: C): boolean {
    if (this.#codec.readOrder(command) !== undefined) return true;
    const step = this.#codec.transactions?.readOrder(command);
    if (step !== undefined && step.order !== 'run') return step.order !== 'begin';
    return (step?.commands ?? [command]).every((part) => this.#machine.isUrgent?.(part) === true);
  }

  /** Returns the sharded machine. It reuses the inner methods that sharding does not affect. */
  asMachine(): ShardedStateMachine<C, R, Q, A> {
    const machine = this.#machine;
    return {
      ...boundMembers(machine),
      apply: (command, entry) => this.#apply(command, entry),
      query: (query) => this.#query(query),
      isUrgent: (command) => this.#isUrgent(command),
      ...(machine.watch && { watch: (query, answer, fail) => this.#watch(query, answer, fail) }),
      tick: (at, index) => this.#tick(at, index),
      ...(machine.shardSlicing && { slicing: this.#createSlicing(machine.shardSlicing) }),
      ...(machine.lookAhead && {
        lookAhead: (log) =>
          machine.lookAhead!({ ...log, callsAt: (index) => this.#innerCalls(log.callsAt(index)) }),
      }),
      snapshot: () => withMetadata(this.#packMetadata(), machine.snapshot()),
      restore: (chunks) => {
        const restorer = this.#beginRestore();
        for (const chunk of chunks) restorer.push(chunk);
        restorer.finish();
      },
      // The searches reach this object through its bound method.
      beginRestore: this.#beginRestore.bind(this),
      lead: (leaderContext) => {
        if (machine.whenRouting !== undefined) {
          const route = leaderRouter({
            ...this.#options,
            machine,
            clock: leaderContext.clock,
            status: () => this.#metadata.status,
            redirectTargetOf: (shard) => this.#ownershipRedirect(shard)?.to ?? '',
          });
          machine.whenRouting(route, route.groupOf);
        }
        const stopLeading = machine.lead?.(leaderContext);
        const [codec, shards] = [this.#codec, () => this.#metadata];
        const isLocked = (range: Shards) => this.#transactions.isAnyLocked(range);
        const report = () => this.#withLockHolders(this.#metadata.status);
        const options = { ...this.#options, leaderContext, machine, codec, shards };
        const leader = new ShardLeader({ ...options, isLocked, report });
        this.#leader = leader;
        const stopRecovery = this.#transactions.lead(leaderContext, (group, done) =>
          leader.confirmDrained(group, done),
        );
        return () => {
          this.#leader = undefined;
          leader.stop();
          stopRecovery();
          stopLeading?.();
        };
      },
      shardStatus: () => this.#metadata.status,
      shardActivity: () => ({
        moves: { ...this.#moveOutcomes },
        transactions: { ...this.#transactions.outcomes },
        lockHolders: this.#transactions.lockHolders,
        blocked: this.#leader?.destinations.blocked ?? [],
      }),
    };
  }

  #tick(at: number, index: number | undefined): void {
    if (index !== undefined) this.#shardChanges?.beginEntry(index);
    this.#machine.tick?.(at, index);
  }

  /** Predicts the calls that this wrapper makes to the machine, given the call that it receives. */
  #innerCalls(calls: UpcomingCalls<C>): UpcomingCalls<C> {
    const [command] = calls.commands;
    if (command === undefined) return calls;
    try {
      if (this.#codec.readOrder(command) !== undefined)
        return { commands: [undefined], isBarrier: true };
      const transactionCalls = this.#transactions.callsOf(command);
      if (transactionCalls !== undefined || this.#servesAllShards) return transactionCalls ?? calls;
      const redirect = this.#redirectFor(this.#machine.shardsOf(command), false);
      return redirect === undefined ? calls : { ...calls, isRejected: true };
    } catch {
      // The command is malformed, and `apply` rejects it.
      return { commands: [undefined] };
    }
  }

  #createSlicing(machine: ShardSlicing<C, R>): ShardedSlicing<C, R> {
    return new ShardedSlicing({
      machine,
      codec: this.#codec,
      isRedirected: (request, isQuery) =>
        !this.#servesAllShards &&
        this.#redirectFor(this.#machine.shardsOf(request), isQuery) !== undefined,
      tick: (at, index) => this.#tick(at, index),
      arrivals: () => this.#metadata.pack().sources,
      hasLocks: () => this.#transactions.locks.size > 0,
      transactions: () => this.#transactions.pack(),
    });
  }

  #createMetadata(packed?: ConstructorParameters<typeof GroupShards>[2]): GroupShards {
    const machine = this.#machine;
    const { shardCount } = machine;
    const holder: ShardHolder = {
      // The arriving shards need not be marked as changed. If this group owned them before, `drop`
      // marked them when they left.
      take: (chunk, index) => machine.take(chunk, index),
      beginTake: () => machine.beginTake?.(),
      drop: (shards) => {
        this.#shardChanges?.markRangeChanged(shards);
        machine.drop(shards);
      },
    };
    return new GroupShards(holder, { ...this.#options, shardCount }, packed);
  }

  /** Returns the metadata for a snapshot, or undefined while it is in its initial state. */
  #packMetadata(): PackedGroupShards | undefined {
    const transactions = this.#transactions.pack();
    if (this.#metadata.isPristine && transactions === undefined) return undefined;
    if (transactions === undefined) return this.#metadata.pack();
    const keepsLostLocks = this.#metadata.table.plan.lost !== undefined;
    return { ...this.#metadata.pack(), transactions, ...(keepsLostLocks && { keepsLostLocks }) };
  }

  #apply(command: C, entry: AppliedEntry): R {
    this.#shardChanges?.beginEntry(entry.index);
    const controlCommand = this.#codec.readOrder(command);
    if (controlCommand === undefined) {
      const result = this.#transactions.apply(command, entry);
      if (result === undefined) {
        return this.#serveOrRedirect(command, false, (shards) =>
          this.#applyAndTrack(command, entry, shards),
        );
      }
      this.#updateFastPath();
      this.#leader?.releaseLostLocks();
      return result;
    }
    return this.#watches.changeOwnership(() => this.#applyControlCommand(controlCommand, entry));
  }

  #applyControlCommand(command: ShardOrder, entry: AppliedEntry): R {
    this.#machine.tick?.(entry.at);
    const openCountBefore = this.#metadata.table.open.length;
    const result = this.#rejectLockedMove(command, entry) ?? this.#metadata.apply(command, entry);
    const hasMoveEnded =
      command.order === 'end' && this.#metadata.table.open.length < openCountBefore;
    if (hasMoveEnded && this.#leader !== undefined)
      this.#moveOutcomes[command.isTaken ? 'committed' : 'aborted']++;
    this.#transactions.abandonLostGroups();
    this.#onMetadataChanged();
    // Report the lock holders, so that the planner keeps a leaving group that a transaction needs.
    if (result.verdict !== 'followed' || result.status.identity === undefined)
      return this.#codec.answer(result);
    return this.#codec.answer({ ...result, status: this.#withLockHolders(result.status) });
  }

  #withLockHolders(status: ShardStatus): ShardStatus {
    const transactions = this.#transactions.lockHolders;
    return transactions.length === 0 ? status : { ...status, transactions };
  }

  #rejectLockedMove(command: ShardOrder, { at }: AppliedEntry): ShardVerdict | undefined {
    if (command.order !== 'begin') return undefined;
    const shard = this.#transactions.findLongLockedShard(command, at);
    if (shard === undefined) return undefined;
    return { verdict: 'notBegun', reason: `shard ${shard} is locked by a transaction` };
  }

  /** Applies a command and marks its `shards` as changed, unless `shards` is undefined. */
  #applyAndTrack(
    command: C,
    entry: AppliedEntry,
    shards: readonly number[] | 'all' | undefined,
  ): R {
    const machine = this.#machine;
    if (shards !== undefined && !machine.onlyReads?.(command))
      this.#shardChanges?.markChanged(shards);
    return machine.apply(command, entry);
  }

  #query(query: Q): A {
    const indexed = this.#codec.readings?.indexed;
    const queries = indexed?.readQuery(query) as readonly Q[] | undefined;
    if (queries !== undefined) {
      const answers = queries.map((part) => this.#query(part));
      const index = this.#shardChanges?.currentIndex ?? 0;
      return indexed!.answer({ index, answers }) as unknown as A;
    }
    const readings = this.#codec.readings?.readQuery(query);
    if (readings !== undefined) {
      return this.#codec.readings!.answer(
        readings.map((reading) => this.#isUnchanged(reading)),
      ) as unknown as A;
    }
    if (!this.#codec.isStatusQuery(query)) {
      return this.#serveOrRedirect(query, true, () => this.#machine.query?.(query) as A);
    }
    const fullStatus = this.#withLockHolders(this.#metadata.status);
    const blocked = this.#leader?.destinations.blocked ?? [];
    return this.#codec.answer(
      blocked.length === 0 ? fullStatus : { ...fullStatus, blocked },
    ) as unknown as A;
  }

  /** Starts a watch if the group serves its shards. Locks do not delay a watch. */
  #watch(
    query: Q,
    answer: (answer: A) => void,
    fail: (error: Error) => void = () => {},
  ): () => void {
    const machine = this.#machine;
    const redirect = this.#moveRedirect(machine.shardsOf(query));
    if (redirect === undefined) {
      return this.#watches.add(query, answer, fail, (laterRedirect) => {
        if (machine.refusal === undefined) fail(new ShardElsewhere(laterRedirect));
        else answer(machine.refusal(laterRedirect));
      });
    }
    answer(this.#rejectWithRedirect(redirect));
    return () => {};
  }

  #isUnchanged(reading: ShardReading): boolean {
    return (
      this.#shardChanges?.isUnchanged(reading) === true && !this.#redirectFor(reading.shards, true)
    );
  }

  #serveOrRedirect<T extends R | A>(
    request: C | Q,
    isQuery: boolean,
    run: (shards?: readonly number[] | 'all') => T,
  ): T {
    const shards = this.#servesAllShards ? undefined : this.#machine.shardsOf(request);
    const redirect = shards && this.#redirectFor(shards, isQuery);
    if (redirect !== undefined) return this.#rejectWithRedirect(redirect) as T;
    try {
      return run(shards);
    } catch (error) {
      throw escapeRedirect(error);
    }
  }

  /** Encodes a redirect as a result of the machine. Throws if the machine has no such encoding. */
  #rejectWithRedirect(redirect: ShardObjection): R & A {
    if (this.#machine.refusal === undefined) throw new ShardElsewhere(redirect);
    return this.#machine.refusal(redirect);
  }

  #redirectFor(shards: readonly number[] | 'all', isQuery: boolean): ShardObjection | undefined {
    return this.#transactions.lockConflict(shards, isQuery) ?? this.#moveRedirect(shards);
  }

  /** Returns a redirect if one of the shards is migrating or owned by another group. */
  #moveRedirect(shards: readonly number[] | 'all'): ShardObjection | undefined {
    const { table } = this.#metadata;
    if (shards === 'all') {
      const [open] = table.open;
      if (table.isExcluded) return { why: 'moved', shard: 0, to: table.redirectFor(0)!.to };
      return open === undefined ? undefined : { why: 'busy', shard: open.first, to: open.to };
    }
    for (const shard of shards) {
      const redirect = this.#ownershipRedirect(shard);
      if (redirect !== undefined) return redirect;
    }
    return undefined;
  }

  #ownershipRedirect(shard: number): ShardObjection | undefined {
    const redirect = this.#metadata.table.redirectFor(shard);
    if (redirect?.to !== '' || this.#machine.whenRouting === undefined) {
      return redirect && { ...redirect, shard };
    }
    // The owner is unknown, and a leader's router has no list of groups to try. So redirect to the
    // group from which this group received its first shards. Such redirects lead back to the
    // cluster's first group, which knows where each shard went.
    return { ...redirect, shard, to: this.#metadata.pack().sources[0]?.group ?? '' };
  }

  #onMetadataChanged(): void {
    this.#updateFastPath();
    this.#machine.whenServing?.(this.#servesShard, () => this.#servesAllShards);
    this.#leader?.reconcile();
  }

  #updateFastPath(): void {
    const { owned, open, isExcluded } = this.#metadata.table;
    const ownsAllShards = owned[0]?.first === 0 && owned[0].last === this.#machine.shardCount - 1;
    const hasLocks = this.#transactions.locks.size > 0;
    this.#servesAllShards = ownsAllShards && open.length === 0 && !isExcluded && !hasLocks;
    if (this.#servesAllShards) this.#shardChanges = undefined;
    else this.#shardChanges ??= new ShardChanges(this.#machine.shardCount);
  }

  #beginRestore(): IncrementalRestore {
    const restorer = new ShardedRestore(this.#machine, (packed) => {
      this.#metadata = this.#createMetadata(packed);
      this.#shardChanges = undefined;
      this.#transactions.restore(packed?.transactions);
      if (packed?.keepsLostLocks !== true) this.#transactions.abandonLostGroups();
      this.#onMetadataChanged();
    });
    return {
      push: (chunk) => restorer.push(chunk),
      finish: () => this.#watches.changeOwnership(() => restorer.finish()),
    };
  }
}
