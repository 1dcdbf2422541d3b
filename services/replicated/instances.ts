/**
 * The Raft state machine that hosts the instances of replicated statecharts. See `replicate.ts` for
 * an overview. This class passes the server's calls on: entries to `entryGates.ts` and
 * `replica.ts`, reads to `queries.ts`, and leadership to `leaderTasks.ts`.
 *
 * `start` creates an instance, and so does the first event unless the machine is a workflow.
 * `after` transitions and delayed `raise` become timers, which fire once each, by log time and in
 * deadline order. The leader runs the invoked activities. A final instance is retained for
 * `finalKeptMs`, so that readers and watchers see how it ended, and rejects events meanwhile. After
 * that it is removed, and its key stays used for `idKeptMs`.
 */

import type { LeaderCleanup, LeaderContext } from '../../actors/applying/leaderContext.js';
import { mapProposals } from '../../actors/applying/leaderContext.js';
import type { EntryGate, LogAhead } from '../../actors/applying/logAhead.js';
import type { StateReports } from '../../actors/applying/stateMachine.js';
import {
  type AppliedEntry,
  CannotApply,
  type IncrementalRestore,
  type LogBudget,
} from '../../actors/applying/stateMachine.js';
import type { FailedInstance, Failures, InstanceWarning } from '../../actors/failedActors.js';
import type { VersionStatus } from '../../actors/versionStatus.js';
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
import type { ServerWorker } from './leader/activities/serverWorker.js';
import { WorkerFeed } from './leader/activities/workerFeed.js';
import { hasCodeFor } from './leader/deploys/activations.js';
import { Deployment, type DeploymentHost } from './leader/deploys/deployment.js';
import { serverStatus } from './leader/deploys/describeVersions.js';
import { VersionUse } from './leader/deploys/versionUse.js';
import { Diagnostics } from './leader/diagnostics.js';
import { EntryGates } from './leader/entryGates.js';
import { type ActionErrorListener, LeaderTasks } from './leader/leaderTasks.js';
import { type GroupOf, type RouteCommand } from './leader/outboxSender.js';
import { attachSearch, type SearchHooks } from './leader/searchHooks.js';
import { MemoryGuard } from './leader/speculation/memoryGuard.js';
import type { Entries } from './log/applying/entries.js';
import type { EntryContext, EntryObserver } from './log/applying/entryContext.js';
import {
  dropDisabledHistories,
  type HistoryByMachine,
  HistoryRecorder,
} from './log/applying/historyRecorder.js';
import { traceStep } from './log/applying/stepSpans.js';
import { InstancesSnapshotReader, writeInstancesSnapshot } from './log/instancesSnapshot.js';
import { type DigestChecks, legacy } from './log/legacy/legacy.js';
import { Replica } from './log/replica.js';
import { type ChartsInUse, chartsInUse } from './log/sharding/chartsInUse.js';
import { shardsOfRequest } from './log/sharding/shardsOfRequest.js';
import {
  beginImport,
  dropShards,
  exportShards,
  importShards,
  type LevelPrerequisite,
  lastShardThatFits,
  measureShards,
  prerequisiteOf,
} from './log/sharding/shardTransfer.js';
import { withBufferPaths } from './model/packing/tagPaths.js';
import { UnhandledActivityError } from './model/rejection.js';
import { adoptNewestSemantics, semanticsUpgradeCommand } from './model/semanticsVersions.js';
import { isClientCall, type Stored, toStored } from './model/state/commandCodec.js';
import { describeInstanceCommand } from './model/state/describeCommand.js';
import { firesAtMs, formatDigest, type Instance } from './model/state/instance.js';
import {
  type InstanceChanges,
  type InstanceCommand,
  type InstanceQuery,
  type InstanceResult,
  type InstanceView,
} from './model/state/instanceCommand.js';
import type { InstanceStore } from './model/state/instanceStore.js';
import {
  cacheLengthMax,
  describeUsage,
  fitIntoBudget,
  fitsBeside,
  type GroupMemory,
  logBudgetOf,
  type StoreUsage,
} from './model/state/memoryBudget.js';
import { shardCount } from './model/state/shardMapping.js';
import { unparsedStateOf } from './model/state/stateText.js';
import type { ChartSet } from './model/state/storedCharts.js';
import { announcedIdsOf } from './model/state/storedCharts.js';
import { type SystemCommand } from './model/systemCommand.js';
import { Queries, type WireQuery } from './queries.js';
import {
  type InstanceUpdate,
  type LocalQuery,
  localInstances,
  type Watchable,
} from './reads/changes/watchable.js';
import type { InstanceViews, ViewsOptions } from './reads/instanceViews.js';
import { describeMachines } from './reads/listing/describeMachines.js';
import { roomFor } from './step/adapting/migrationGrowth.js';
import { chartSetOf } from './step/adapting/skeleton.js';
import { describeFailure, listFailures } from './step/failure.js';
import { Interruptions } from './step/interruptions.js';
import { publicNameOf } from './step/machineVersions.js';

export interface InstancesOptions extends ViewsOptions {
  readonly history?: HistoryByMachine | false | undefined;
  /** How long the ids of events are kept while this server leads, in ms. */
  readonly idKeptMs: number;
  /** Entries with an earlier timestamp may have other results than the log records. */
  readonly rewriteHistoryBeforeMs: number;
  readonly onActionError?: ActionErrorListener | undefined;
}

type InstancesStateMachine = Shardable<
  InstanceCommand | Stored<SystemCommand>,
  InstanceResult | { readonly index: number },
  InstanceQuery,
  InstanceView | InstanceChanges | undefined
>;

const hiddenLogReason =
  'a wrapper around the state machine of `replicate` lacks some of its members: ' +
  'build the wrapper on `boundMembers(stateMachine)`, and restart all servers together';

function hiddenLogError(): Error {
  return new CannotApply('RAFT_VERSION', hiddenLogReason);
}

export class Instances implements InstancesStateMachine, Watchable, HasMachineOverviews {
  readonly shardCount = shardCount;
  readonly stateReports: StateReports = this;
  readonly #options: InstancesOptions;
  readonly #replica: Replica;
  readonly #context: EntryContext;
  readonly #queries: Queries;
  readonly #getStore = (): InstanceStore => this.#context.store;
  readonly #workerFeed = new WorkerFeed(this.#getStore);
  readonly #digests: DigestChecks;
  readonly #diagnostics = new Diagnostics();
  #versionUse = new VersionUse();
  #onFailure: (failed: FailedInstance) => void = () => {};
  #isDraining = false;
  #serverWorker: ServerWorker | undefined;
  /** True while applying entries that this server may have applied before it restarted. */
  #isReplaying = false;
  #leaderTasks: LeaderTasks | undefined;
  /** Starts the tasks of a leader whose log has yet to reach the floor. */
  #startTasks: (() => void) | undefined;
  /** The index of the latest entry. It bounds the fencing tokens, so it must never lag. */
  #lastIndex = 0;
  /** Whether this group serves a shard. Undefined unless the machines are sharded. */
  #servesShard: ((shard: number) => boolean) | undefined;
  #route: RouteCommand | undefined;
  #groupOf: GroupOf | undefined;
  /** Both are undefined unless the state machine can read ahead in its log. */
  #gates: EntryGates | undefined;
  #deployment: Deployment | undefined;
  /** The charts of stored instances, if the log does not record them. Set it before the start. */
  assumedCharts: ChartSet | undefined;
  /** Set by a process that limits the memory of its groups. */
  memory: GroupMemory | undefined;
  readonly #wallMs = (): number => this.#log?.clock.wallMs() ?? this.#context.logTimeMs;
  readonly #memoryGuard: MemoryGuard = new MemoryGuard({
    getMemory: () => this.memory,
    getStore: this.#getStore,
    onWait: (work) =>
      this.#diagnostics.reportMemoryWait(
        work,
        this.#log?.clock.monotonicMs() ?? 0,
        this.#memoryGuard,
      ),
  });
  /** The usage of the instances that a restore has dropped. It counts until the restore ends. */
  #droppedUsage: StoreUsage | undefined;
  readonly #interruptions: Interruptions;
  #log: LogAhead<unknown> | undefined;
  #intercept: SearchHooks['intercept'] | undefined;

  constructor(options: InstancesOptions) {
    const given = options.interrupter;
    const report = (): void =>
      this.#diagnostics.onWarning({ type: 'stepInterrupted', isReloading: false });
    this.#interruptions = given === undefined ? new Interruptions() : Interruptions.of(given);
    const interrupter = given && this.#interruptions.counting(given, report);
    this.#options = { ...options, interrupter };
    const { history = {} } = options;
    const wallMs = this.#wallMs;
    this.#digests = new legacy.DigestChecks({ getStore: this.#getStore, wallMs });
    const replica = (this.#replica = new Replica(this.#options, this.#digests));
    const context = (this.#context = replica.context);
    context.wallMs = wallMs;
    context.getRoom = () => roomFor(context.store, this.memory);
    context.observer = this.#createObserver();
    const showsPayloads = options.isSimulated === true || options.releases.isDevelopment;
    if (history !== false) context.history = new HistoryRecorder(context, history, showsPayloads);
    const [workerFeed, diagnostics] = [this.#workerFeed, this.#diagnostics];
    const appliedUntilMs = (): number =>
      Math.max(context.logTimeMs, this.#log?.entryAt(this.#lastIndex + 1)?.stampMs ?? wallMs());
    this.#queries = new Queries({
      replica,
      workerFeed,
      diagnostics,
      appliedUntilMs,
      appliedTerm: () => this.#log?.entryAt(this.#lastIndex)?.term,
      isReplaying: () => this.#isReplaying && this.#log?.entryAt(this.#lastIndex + 1) !== undefined,
      getLog: () => this.#log,
    });
  }

  /** Declares that all results are encoded as JSON at once, so their states need no parsing. */
  useJsonResults(): void {
    this.#context.hasJsonResults = true;
    this.#context.watchers.recent.stateOf = unparsedStateOf;
  }

  #createDeployment(log: DeploymentHost['log']): Deployment {
    return new Deployment({
      log,
      releases: this.#options.releases,
      getStore: this.#getStore,
      tryInstance: (instance, target) => this.#replica.upgrader.tryInstance(instance, target),
      getMemory: () => this.memory,
      assumedCharts: this.assumedCharts,
      isReplaying: () => this.#isReplaying,
      onUnfit: (reason) => this.#diagnostics.onWarning({ type: 'machinesUnfit', reason }),
    });
  }

  // ---- entries

  lookAhead(log: LogAhead<any>): EntryGate {
    const { releases, interrupter, rewriteHistoryBeforeMs } = this.#options;
    const real = this.#replica;
    const host = { log, releases, getStore: this.#getStore };
    const deployment = this.#createDeployment(log);
    const gates = new EntryGates({
      ...host,
      interrupter,
      rewriteHistoryBeforeMs,
      real,
      view: new Replica(this.#options),
      hasCodeFor: (store) => hasCodeFor(store, releases),
      memoryGuard: this.#memoryGuard,
      reserve: (invoked, term) => this.#leaderTasks?.runner.reserve(invoked, term) === true,
      plan: () => deployment.plan(),
      activate: (activation, { stampMs }) => {
        const { store, watchers } = this.#context;
        const { machinesVersion, version } = store;
        deployment.beforeActivation(activation, stampMs);
        real.upgrader.activate(activation);
        if (machinesVersion !== 0 && machinesVersion !== activation.release)
          watchers.recent.reset(version);
      },
    });
    [this.#log, this.#gates, this.#deployment] = [log, gates, deployment];
    return (index) => {
      // The ticks of moves and transactions have no index, but their timers can claim activities.
      this.#lastIndex = index;
      this.#digests.beforeEntry();
      deployment.onEntry(index);
      return gates.admit(index);
    };
  }

  apply(stored: InstanceCommand | Stored<SystemCommand>, entry: AppliedEntry): InstanceResult {
    // A wrapper may hide `replay` too. Only the entries of a server can purge its log.
    if (this.#log === undefined && entry.purge !== undefined) throw hiddenLogError();
    try {
      return this.#beginCall(stored, entry.index).apply(stored, entry) as InstanceResult;
    } finally {
      this.#endCall();
    }
  }

  tick(logTimeMs: number, index = this.#lastIndex): void {
    this.#beginCall(undefined, index).tick(logTimeMs, index);
    if (this.#leaderTasks) this.#diagnostics.checkTimers(this.#context.store, logTimeMs);
    this.#endCall();
  }

  dueMs(): number | undefined {
    const { store } = this.#context;
    // A log of an earlier release gets its first charts with the next step, which a timer may take.
    const hasCharts = (store.charts ?? this.assumedCharts) !== undefined;
    if (hasCharts && this.#deployment?.lacksCode === true) return undefined;
    if (this.#replica.upgrader.isAdapting) return 0;
    const earliest = store.earliestTimer();
    return earliest && firesAtMs(earliest.timer);
  }

  #beginCall(command: unknown, index: number): Entries {
    this.#lastIndex = index;
    const { feeds } = this.#context.store;
    if (feeds && this.#log) feeds.entry = this.#log.entryAt(index)!;
    if (this.#gates !== undefined) this.#context.runner = this.#gates.beginCall(command);
    return this.#replica.chooseSemantics();
  }

  #endCall(): void {
    // If the entry ends early instead, its seal follows, which is a call too.
    if (this.#gates?.expectsCalls === true) return;
    this.#fitIntoBudget();
    this.#versionUse.update(this.#context.store, this.#lastIndex);
    this.#reconcile();
  }

  #fitIntoBudget(store = this.#context.store): void {
    const memory = this.memory?.own;
    if (memory === undefined) return;
    fitIntoBudget(store, memory, this.usage);
    this.#context.watchers.recent.lengthMax = cacheLengthMax(memory);
  }

  #reconcile(): void {
    this.#serverWorker?.reconcile(this.#context.store);
    this.#workerFeed.reconcile();
    this.#queries.feeds.reconcile();
    this.#deployment?.reconcile();
    this.#leaderTasks?.reconcile();
    this.#startTasks?.();
  }

  #createObserver(): EntryObserver {
    return {
      onFailure: (instance, error) => this.#reportFailure(instance, error),
      onRejection: (address, event, error) =>
        this.#leaderTasks && this.#diagnostics.reportRejection(address, event, error),
      onTracedStep: (step) =>
        this.#leaderTasks &&
        traceStep(step, this.#leaderTasks.leaderContext.clock, this.#options.releases.all()),
      onSideEffects: (draft) => this.#leaderTasks?.runSideEffects(draft),
      onUndelivered: (sender, error) => this.#leaderTasks?.reportUndelivered(sender, error),
      onDeadLetter: (receiver, event, error) =>
        this.#leaderTasks && this.#diagnostics.reportDeadLetter(receiver, event, error),
      onDropped: (receiver, event, reason, count) =>
        this.#leaderTasks && this.#diagnostics.reportDropped(receiver, event, reason, count),
      onNotCreated: (address, reason) =>
        this.#leaderTasks &&
        this.#diagnostics.reportNotCreated(address, reason, this.#context.release()),
      onClaim: (pending) => this.#leaderTasks?.runner.start(pending),
      onOutcome: (outcome) => this.#leaderTasks?.runner.onOutcome(outcome),
      onHeartbeat: (heartbeat) => {
        this.#workerFeed.onHeartbeat(heartbeat, this.#context.logTimeMs);
        this.#leaderTasks?.onHeartbeat(heartbeat);
      },
      onLinkWait: (wait) => this.#memoryGuard.onLinkWait(wait),
      onFeedProgress: (report) => this.#leaderTasks?.feedRetention.onProgress(report),
      onDigest: (check, { term, at }) => {
        const mode = this.#isReplaying ? 'replayed' : 'live';
        const isIgnored = at < this.#options.rewriteHistoryBeforeMs;
        this.#digests.onDigest(check, term, isIgnored ? 'ignored' : mode);
      },
    };
  }

  #reportFailure(instance: Instance, error: Error): void {
    const failed = describeFailure(instance, this.#options.releases.newest);
    // The stack of an activity's error is known only to the leader that ran the attempt.
    const isWrapper = error instanceof UnhandledActivityError;
    if (!isWrapper) this.#diagnostics.keepStack(instance.address, failed.error, error);
    if (this.#isReplaying) return;
    this.#onFailure({ ...failed, ...this.#diagnostics.stackField(instance.address, failed.error) });
  }

  // ---- snapshots and replay

  snapshot(): Iterable<Uint8Array> {
    this.#context.assertReadable();
    return writeInstancesSnapshot(this.#context.store.freeze());
  }

  restore(chunks: Iterable<Uint8Array>): void {
    const snapshotReader = this.beginRestore();
    for (const chunk of chunks) snapshotReader.push(chunk);
    snapshotReader.finish();
  }

  beginRestore(): IncrementalRestore {
    const install = (store: InstanceStore): void => {
      this.#digests.onRestore();
      this.#releaseStore();
      this.#droppedUsage = undefined;
      this.#versionUse = new VersionUse();
      this.#versionUse.update(store, 0);
      if (this.#servesShard !== undefined) store.setServed(this.#servesShard);
      this.#replica.upgrader.rescan();
      this.#replica.install(store);
      dropDisabledHistories(store, this.#options.history);
      this.#queries.feeds.reconcile();
      this.#deployment?.onEntry(0);
      this.#deployment?.reconcile();
    };
    return new InstancesSnapshotReader(this.#options.releases, install, (store) => {
      const memory = this.memory?.own;
      if (memory !== undefined && !fitsBeside(store, memory)) this.#dropStore();
      this.#fitIntoBudget(store);
    });
  }

  /** Makes room for a snapshot. Its server stops if the restore fails, so nothing is lost. */
  #dropStore(): void {
    const { bytes, heldBytes, heapBytes } = this.#context.store;
    if (heldBytes === 0) return;
    this.#droppedUsage = { bytes, heldBytes, heapBytes };
    this.#releaseStore();
    this.#context.dropStore();
  }

  /** Ends all references that would keep a replaced store in memory. */
  #releaseStore(): void {
    this.#gates?.releaseStore();
    this.#deployment?.releaseStore();
  }

  replay() {
    if (this.#log === undefined) throw hiddenLogError();
    this.#isReplaying = true;
    return () => {
      this.#isReplaying = false;
      this.#digests.assertReplayMatches();
    };
  }

  // ---- status

  /** How this server's machines relate to those of the log, once the server has started. */
  deployment(): Pick<Deployment, 'lacksCode' | 'unfit'> | undefined {
    return this.#deployment;
  }

  isUrgent(command: unknown): boolean {
    return !isClientCall(command);
  }

  describeCommand(command: unknown): string {
    return describeInstanceCommand(command);
  }

  [attachSearch](hooks?: SearchHooks): InstanceViews {
    if (hooks === undefined) return this.#context;
    const { intercept, onTransitions } = hooks;
    this.#intercept = intercept;
    this.#context.onTransitions = onTransitions;
    return this.#context;
  }

  failures(): Failures {
    return listFailures(this.#context.store, this.#options.releases.newest);
  }

  versions(snapshotIndex: number): VersionStatus {
    const deployed = this.#options.releases.newest.version;
    const active = this.#context.store.machinesVersion;
    const oldestNeeded = this.#versionUse.oldestAfter(snapshotIndex);
    const { charts } = this.#context.store;
    const chartSets = announcedIdsOf(this.#options.releases.all().map(chartSetOf), charts);
    const wantsToLead = this.#interruptions.count === 0 && !this.#isDraining;
    const own = {
      active,
      deployed,
      oldestNeeded,
      chartSets,
      wantsToLead,
      ...this.#deployment?.role,
    };
    const status = this.#leaderTasks?.deployment.groupStatus(own) ?? serverStatus(own);
    if (active === 0 || this.#deployment === undefined) return status;
    return this.#deployment.describe(status, this.#versionUse.replaysWithCode(snapshotIndex));
  }

  loggedFeatureLevel(): number {
    return this.#context.store.semanticsLevel;
  }

  holdsReads(): boolean {
    return this.#context.store.isBelowFloor;
  }

  snapshotNeed(snapshotIndex: number): 'due' | 'unsafe' | undefined {
    if (!this.#digests.isVerified(this.#isReplaying)) return 'unsafe';
    return this.#versionUse.needsSnapshot(snapshotIndex) ? 'due' : undefined;
  }

  replayCostFactor(): number {
    return 4;
  }

  logBudget(): LogBudget | undefined {
    const memory = this.memory?.own;
    return memory && logBudgetOf(memory);
  }

  machineOverviews(): readonly MachineOverview[] {
    return describeMachines(this.#context);
  }

  whenFailed(listener: (failed: FailedInstance) => void): void {
    this.#onFailure = listener;
  }

  whenWarned(listener: (warning: InstanceWarning) => void): void {
    const { newest } = this.#options.releases;
    this.#diagnostics.onWarning = (warning) =>
      listener(
        'machine' in warning
          ? { ...warning, machine: publicNameOf(newest, warning.machine) }
          : warning,
      );
  }

  instanceStatistics(nowMs: number): InstanceStatistics {
    const runningCount = this.#leaderTasks?.runner.runningCount ?? 0;
    const statistics = this.#diagnostics.statistics(this.#context.store, nowMs, runningCount);
    const { count, bytes } = this.#context.store.receipts;
    const ids = { count, bytes, keptMs: this.#options.idKeptMs };
    const activityWaitMs = this.#leaderTasks?.runner.longestWait?.ms ?? 0;
    return { ...statistics, ids, activityWaitMs, interruptedSteps: this.#interruptions.count };
  }

  // ---- leadership

  elected(level: number): Stored<SystemCommand> | undefined {
    const { store } = this.#context;
    // A new group does not wait for its last server.
    const isNew = store.semanticsLevel === 1 && store.machinesVersion === 0;
    const knownLevel = isNew ? this.#log?.lowestKnownLevel() : undefined;
    const command = semanticsUpgradeCommand(store, knownLevel ?? level);
    return command && toStored(command);
  }

  lead(context: LeaderContext<InstanceCommand | Stored<SystemCommand>>): LeaderCleanup {
    const leaderContext = mapProposals(context, (command: SystemCommand) =>
      withBufferPaths(toStored(command)),
    );
    const stopAdopting = adoptNewestSemantics(leaderContext, this.#getStore);
    let stopTasks: LeaderCleanup | undefined;
    this.#startTasks = () => {
      if (this.#context.store.isBelowFloor) return;
      this.#startTasks = undefined;
      stopTasks = this.#runTasks(leaderContext);
    };
    this.#startTasks();
    return () => {
      this.#startTasks = undefined;
      stopAdopting();
      stopTasks?.();
    };
  }

  #runTasks(leaderContext: LeaderContext<SystemCommand>): LeaderCleanup {
    if (this.#deployment === undefined) throw hiddenLogError();
    const tasks = new LeaderTasks(leaderContext, {
      replica: this.#replica,
      memoryGuard: this.#memoryGuard,
      diagnostics: this.#diagnostics,
      workerFeed: this.#workerFeed,
      deployment: this.#deployment,
      route: this.#route,
      groupOf: this.#groupOf,
      getDigestCommand: () => this.#digests.dueCommand(),
      idKeptMs: this.#options.idKeptMs,
      getMemory: () => this.memory,
      interrupter: this.#options.interrupter,
      intercept: this.#intercept,
      isDraining: () => this.#isDraining,
      onActionError: this.#options.onActionError,
    });
    this.#leaderTasks = tasks;
    const stopHandOver = this.#interruptions.lead({
      leaderContext,
      // A group records its charts only with its first step.
      activeCharts: () =>
        this.#context.store.charts?.deployId ?? chartSetOf(this.#options.releases.newest).id,
      handOver: (to) => this.#log?.handOver(to),
    });
    return () => {
      stopHandOver();
      this.#leaderTasks = undefined;
      tasks.stop();
    };
  }

  /**
   * Starts no further attempt on this server, and passes the running ones to `worker` if another
   * server can take their outcomes. Returns whether no attempt depends on this server's leadership.
   */
  drain(worker?: ServerWorker): boolean {
    this.#isDraining = true;
    this.#serverWorker ??= worker;
    return this.#leaderTasks?.runner.drain(this.#mayPassAttempts ? worker : undefined) ?? true;
  }

  /**
   * Like `drain`, but only until `resumeAttempts` or the end of this leadership. Returns true at
   * once if the attempts cannot be passed on.
   */
  passAttempts(worker: ServerWorker): boolean {
    this.#serverWorker ??= worker;
    return !this.#mayPassAttempts || (this.#leaderTasks?.runner.drain(worker) ?? true);
  }

  resumeAttempts(): void {
    this.#leaderTasks?.runner.resume();
  }

  get #mayPassAttempts(): boolean {
    return this.#log?.hasPeers() === true;
  }

  // ---- sharding

  isOverBudget(): boolean {
    return this.#context.isOverBudget;
  }

  shardsOf(request: unknown): readonly number[] {
    return legacy.isSealedAsUnknown(this.#context.store, request) ? [] : shardsOfRequest(request);
  }

  whenServing(serves: (shard: number) => boolean): void {
    this.#gates?.onOtherChange();
    this.#servesShard = serves;
    this.#context.store.setServed(serves);
    this.#replica.upgrader.rescan();
    this.#reconcile();
  }

  whenRouting(route: RouteCommand<Stored<SystemCommand>>, groupOf?: GroupOf): void {
    this.#route = (command, done, group) => route(toStored(command), done, group);
    this.#groupOf = groupOf;
  }

  give(shards: Shards, from: Uint8Array | undefined, bytesMax: number): ShardPiece {
    return exportShards(this.#context.store, this.#lastIndex, { shards, from, bytesMax });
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
    this.#lastIndex = index;
    this.#gates?.onOtherChange();
    const { store, watchers } = this.#context;
    const { machinesVersion } = store;
    const arrival = importShards(store, chunk, index, this.#log?.entryAt(index));
    this.#versionUse.update(store, index);
    this.#fitIntoBudget();
    this.#replica.upgrader.rescan();
    if (machinesVersion !== 0 && machinesVersion !== store.machinesVersion)
      watchers.recent.reset(store.version);
    watchers.recent.addArrival({ ...arrival, version: store.version });
  }

  beginTake(): IncrementalTake {
    return beginImport(this.#getStore);
  }

  drop(shards: Shards): void {
    this.#gates?.onOtherChange();
    dropShards(this.#context.store, shards);
    this.#replica.upgrader.rescan();
  }

  // ---- reads and watches

  query(query: InstanceQuery & { readonly watch: true }): InstanceChanges;
  query(query: InstanceQuery & Partial<LocalQuery>): InstanceView | undefined;
  query(query: WireQuery & Partial<LocalQuery>): object | undefined {
    query[localInstances]?.(this);
    return this.#queries.read(query);
  }

  watch(query: InstanceQuery, respond: (changes: InstanceChanges) => void): () => void {
    return this.#queries.watch(query, respond as (response: object) => void);
  }

  observe(machine: string, key: string, listener: (update: InstanceUpdate) => void) {
    const address = this.#context.addressOf({ machine, key });
    if (!this.#context.store.isPlaceholder) listener(this.#context.updateOf(address));
    return this.#context.watchers.follow(address, -1, (update) => {
      const taggedUpdate = {
        ...update(),
        ...this.#context.tagOf(this.#context.store.get(address)),
      };
      listener(this.#isReplaying ? withoutEvents(taggedUpdate) : taggedUpdate);
    });
  }

  /** The digest of all instances, equal on servers that have applied the same entries. */
  digest(): string {
    return formatDigest(this.#context.store.digest);
  }

  /** Says what takes the most memory, and how to free it. */
  describeUsage(): string {
    return describeUsage(this.#context.store, this.memory?.own);
  }

  /** The memory that the instances take. */
  get usage(): StoreUsage {
    return this.#droppedUsage ?? this.#context.store;
  }

  get size(): { readonly instances: number; readonly timers: number; readonly activities: number } {
    const { instanceCount: instances, timerCount: timers, activities } = this.#context.store;
    return { instances, timers, activities: activities.size };
  }
}

/** Removes the emitted and rejected events from a replayed change; they were delivered before. */
function withoutEvents(update: InstanceUpdate): InstanceUpdate {
  return { ...update, emitted: [], rejected: undefined };
}
