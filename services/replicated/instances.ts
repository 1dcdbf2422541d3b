/**
 * The Raft state machine that hosts the instances of replicated statecharts. See `replicate.ts` for
 * an overview. This class is the interface that a server and its wrappers see. It passes each call
 * to its part in `instanceParts/`: entries, snapshots, status, leadership, shards or reads.
 *
 * `start` creates an instance, and so does the first event unless the machine is a workflow.
 * `after` transitions and delayed `raise` become timers, which fire once each, by log time and in
 * deadline order. The leader runs the invoked activities. A final instance is retained for
 * `finalKeptMs`, so that readers and watchers see how it ended, and rejects events meanwhile. After
 * that it is removed, and its key stays used for `idKeptMs`.
 */

import type { LeaderCleanup, LeaderContext } from '../../actors/applying/leaderContext.js';
import type { EntryGate, LogAhead } from '../../actors/applying/logAhead.js';
import type { Steps } from '../../actors/applying/slicing.js';
import { type AppliedEntry, type IncrementalRestore } from '../../actors/applying/stateMachine.js';
import type { FailedInstance, Failures, InstanceWarning } from '../../actors/failedActors.js';
import type {
  HasMachineOverviews,
  InstanceStatistics,
  MachineOverview,
} from '../platform/operations/monitoring/machineOverview.js';
import type {
  IncrementalTake,
  Shardable,
  ShardPiece,
} from '../platform/sharding/shardable/shardable.js';
import type { Shards } from '../platform/sharding/shardable/shardRanges.js';
import { EntryHandler } from './instanceParts/entryHandler.js';
import { Leadership } from './instanceParts/leadership.js';
import { ReadHandler } from './instanceParts/readHandler.js';
import { ShardHandler } from './instanceParts/shardHandler.js';
import { type InstancesOptions, SharedState } from './instanceParts/sharedState.js';
import { SnapshotHandler } from './instanceParts/snapshotHandler.js';
import { StatusReports } from './instanceParts/statusReports.js';
import type { ServerWorker } from './leader/activities/serverWorker.js';
import { Deployment } from './leader/deploys/deployment.js';
import { type GroupOf, type RouteCommand } from './leader/outboxSender.js';
import { attachSearch, type SearchHooks } from './leader/searchHooks.js';
import type { EntryContext } from './log/applying/entryContext.js';
import { legacy } from './log/legacy/legacy.js';
import { type ChartsInUse, chartsInUse } from './log/sharding/chartsInUse.js';
import { shardsOfRequest } from './log/sharding/shardsOfRequest.js';
import {
  beginImport,
  exportShards,
  type LevelPrerequisite,
  lastShardThatFits,
  measureShards,
  prerequisiteOf,
} from './log/sharding/shardTransfer.js';
import { isClientCall, type Stored } from './model/state/commandCodec.js';
import { describeInstanceCommand } from './model/state/describeCommand.js';
import { forecastIds, type IdForecast } from './model/state/ids/idForecast.js';
import { formatDigest } from './model/state/instance.js';
import {
  type InstanceChanges,
  type InstanceCommand,
  type InstanceQuery,
  type InstanceResult,
  type InstanceView,
} from './model/state/instanceCommand.js';
import { describeUsage, type GroupMemory, type StoreUsage } from './model/state/memoryBudget.js';
import { shardCount } from './model/state/shardMapping.js';
import { unparsedStateOf } from './model/state/stateText.js';
import type { ChartSet } from './model/state/storedCharts.js';
import { type SystemCommand } from './model/systemCommand.js';
import { type WireQuery } from './queries.js';
import {
  type InstanceUpdate,
  type LocalQuery,
  localInstances,
  type Watchable,
} from './reads/changes/watchable.js';
import type { InstanceViews } from './reads/instanceViews.js';
import { describeMachines } from './reads/listing/describeMachines.js';
import { listFailures } from './step/failure.js';

type InstancesStateMachine = Shardable<
  InstanceCommand | Stored<SystemCommand>,
  InstanceResult | { readonly index: number },
  InstanceQuery,
  InstanceView | InstanceChanges | undefined
>;

export class Instances implements InstancesStateMachine, Watchable, HasMachineOverviews {
  readonly shardCount = shardCount;
  readonly stateReports: StatusReports;
  /** The charts of stored instances, if the log does not record them. Set it before the start. */
  assumedCharts: ChartSet | undefined;
  /** Set by a process that limits the memory of its groups. */
  memory: GroupMemory | undefined;
  readonly #state: SharedState;
  readonly #context: EntryContext;
  readonly #entries: EntryHandler;
  readonly #snapshots: SnapshotHandler;
  readonly #leadership: Leadership;
  readonly #shards: ShardHandler;
  readonly #reads: ReadHandler;

  constructor(options: InstancesOptions) {
    const state = (this.#state = new SharedState(options, this));
    this.#context = state.context;
    this.#reads = new ReadHandler(state);
    this.#leadership = new Leadership(state);
    this.#entries = new EntryHandler(state, this.#leadership, this.#reads.queries.feeds);
    this.#snapshots = new SnapshotHandler(state, this.#reads.queries.feeds);
    this.#shards = new ShardHandler(state, this.#entries);
    this.stateReports = new StatusReports(state);
  }

  /** Declares that all results are encoded as JSON at once, so their states need no parsing. */
  useJsonResults(): void {
    this.#context.hasJsonResults = true;
    this.#context.watchers.recent.stateOf = unparsedStateOf;
  }

  [attachSearch](hooks?: SearchHooks): InstanceViews {
    if (hooks === undefined) return this.#context;
    const { intercept, onTransitions } = hooks;
    this.#leadership.intercept = intercept;
    this.#context.onTransitions = onTransitions;
    return this.#context;
  }

  // ---- entries

  lookAhead(log: LogAhead<any>): EntryGate {
    return this.#entries.lookAhead(log);
  }

  apply(stored: InstanceCommand | Stored<SystemCommand>, entry: AppliedEntry): InstanceResult {
    return this.#entries.apply(stored, entry);
  }

  tick(logTimeMs: number, index?: number): void {
    this.#entries.tick(logTimeMs, index);
  }

  dueMs(): number | undefined {
    return this.#entries.dueMs();
  }

  isUrgent(command: unknown): boolean {
    return !isClientCall(command);
  }

  describeCommand(command: unknown): string {
    return describeInstanceCommand(command);
  }

  // ---- snapshots and replay

  snapshot(): Iterable<Uint8Array> {
    return this.#snapshots.snapshot();
  }

  restore(chunks: Iterable<Uint8Array>): void {
    const snapshotReader = this.beginRestore();
    for (const chunk of chunks) snapshotReader.push(chunk);
    snapshotReader.finish();
  }

  beginRestore(): IncrementalRestore {
    return this.#snapshots.beginRestore();
  }

  replay(): () => void {
    return this.#snapshots.replay();
  }

  // ---- status

  /** How this server's machines relate to those of the log, once the server has started. */
  deployment(): Pick<Deployment, 'lacksCode' | 'unfit'> | undefined {
    return this.#state.deployment;
  }

  failures(): Failures {
    return listFailures(this.#context.store, this.#state.options.codeVersions.newest);
  }

  machineOverviews(): readonly MachineOverview[] {
    return describeMachines(this.#context);
  }

  whenFailed(listener: (failed: FailedInstance) => void): void {
    this.#state.onFailure = listener;
  }

  whenWarned(listener: (warning: InstanceWarning) => void): void {
    this.stateReports.whenWarned(listener);
  }

  instanceStatistics(nowMs: number): InstanceStatistics {
    return this.stateReports.instanceStatistics(nowMs);
  }

  /** The digest of all instances, equal on servers that have applied the same entries. */
  digest(): string {
    return formatDigest(this.#context.store.digest);
  }

  /** Says what takes the most memory, and how to free it. */
  describeUsage(): string {
    return describeUsage(this.#context.store, this.#state.memory?.own);
  }

  /** Measures the growth of the ids up to `startMs`, the cluster time of this server's start. */
  forecastIds(startMs: number): Steps<IdForecast> {
    return forecastIds(this.#context.store, this.#state.options.idKeptMs, startMs);
  }

  /** The memory that the instances take. */
  get usage(): StoreUsage {
    return this.#state.usage;
  }

  get size(): { readonly instances: number; readonly timers: number; readonly activities: number } {
    const { instanceCount: instances, timerCount: timers, activities } = this.#context.store;
    return { instances, timers, activities: activities.size };
  }

  // ---- leadership

  elected(level: number): Stored<SystemCommand> | undefined {
    return this.#leadership.elected(level);
  }

  lead(context: LeaderContext<InstanceCommand | Stored<SystemCommand>>): LeaderCleanup {
    return this.#leadership.lead(context);
  }

  drain(worker?: ServerWorker): boolean {
    return this.#leadership.drain(worker);
  }

  passAttempts(worker: ServerWorker): boolean {
    return this.#leadership.passAttempts(worker);
  }

  resumeAttempts(): void {
    this.#leadership.resumeAttempts();
  }

  // ---- sharding

  isOverBudget(): boolean {
    return this.#context.isOverBudget;
  }

  shardsOf(request: unknown): readonly number[] {
    return legacy.isSealedAsUnknown(this.#context.store, request) ? [] : shardsOfRequest(request);
  }

  whenServing(serves: (shard: number) => boolean): void {
    this.#shards.whenServing(serves);
  }

  whenRouting(route: RouteCommand<Stored<SystemCommand>>, groupOf?: GroupOf): void {
    this.#leadership.whenRouting(route, groupOf);
  }

  give(shards: Shards, from: Uint8Array | undefined, bytesMax: number): ShardPiece {
    return exportShards(this.#context.store, this.#state.lastIndex, { shards, from, bytesMax });
  }

  fit(shards: Shards, bytesMax: number): number {
    return lastShardThatFits(this.#context.store, shards, bytesMax);
  }

  measure(shards: Shards): { readonly keys: number; readonly bytes: number } {
    return measureShards(this.#context.store, shards);
  }

  bytesOf(shards: Shards): number {
    return this.measure(shards).bytes;
  }

  prerequisiteOf(): LevelPrerequisite | undefined {
    return prerequisiteOf(this.#context.store);
  }

  chartsInUse(): ChartsInUse | undefined {
    return chartsInUse(this.#context.store);
  }

  take(chunk: Uint8Array, index: number): void {
    this.#shards.take(chunk, index);
  }

  beginTake(): IncrementalTake {
    return beginImport(this.#state.getStore);
  }

  drop(shards: Shards): void {
    this.#shards.drop(shards);
  }

  // ---- reads and watches

  query(query: InstanceQuery & { readonly watch: true }): InstanceChanges;
  query(query: InstanceQuery & Partial<LocalQuery>): InstanceView | undefined;
  query(query: WireQuery & Partial<LocalQuery>): object | undefined {
    query[localInstances]?.(this);
    return this.#reads.queries.read(query);
  }

  watch(query: InstanceQuery, respond: (changes: InstanceChanges) => void): () => void {
    return this.#reads.queries.watch(query, respond as (response: object) => void);
  }

  observe(machine: string, key: string, listener: (update: InstanceUpdate) => void): () => void {
    return this.#reads.observe(machine, key, listener);
  }
}
