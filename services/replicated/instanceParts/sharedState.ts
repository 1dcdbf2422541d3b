/** The state that the parts of one server's `Instances` share. */
import type { LogAhead } from '../../../actors/applying/logAhead.js';
import { CannotApply } from '../../../actors/applying/stateMachine.js';
import type { FailedInstance } from '../../../actors/failedActors.js';
import { WorkerFeed } from '../leader/activities/workerFeed.js';
import { Deployment } from '../leader/deploys/deployment.js';
import { VersionUse } from '../leader/deploys/versionUse.js';
import { Diagnostics } from '../leader/diagnostics.js';
import { EntryGates } from '../leader/entryGates.js';
import { type ActionErrorListener, LeaderTasks } from '../leader/leaderTasks.js';
import { MemoryGuard } from '../leader/speculation/memoryGuard.js';
import type { EntryContext } from '../log/applying/entryContext.js';
import { type HistoryByMachine, HistoryRecorder } from '../log/applying/historyRecorder.js';
import { type DigestChecks, legacy } from '../log/legacy/legacy.js';
import { Replica } from '../log/replica.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import {
  cacheLengthMax,
  fitIntoBudget,
  type GroupMemory,
  type StoreUsage,
} from '../model/state/memoryBudget.js';
import type { ChartSet } from '../model/state/storedCharts.js';
import type { ViewsOptions } from '../reads/instanceViews.js';
import { roomFor } from '../step/adapting/migrationGrowth.js';
import { Interruptions } from '../step/interruptions.js';

export interface InstancesOptions extends ViewsOptions {
  readonly history?: HistoryByMachine | false | undefined;
  /** How long the ids of events are kept while this server leads, in ms. */
  readonly idKeptMs: number;
  /** Entries with an earlier timestamp may have other results than the log records. */
  readonly rewriteHistoryBeforeMs: number;
  readonly onActionError?: ActionErrorListener | undefined;
}

/** What the host of a server may set on its `Instances`. */
export interface HostSettings {
  readonly assumedCharts: ChartSet | undefined;
  readonly memory: GroupMemory | undefined;
}

export class SharedState {
  readonly options: InstancesOptions;
  readonly replica: Replica;
  readonly context: EntryContext;
  readonly digests: DigestChecks;
  readonly interruptions: Interruptions;
  readonly diagnostics = new Diagnostics();
  readonly getStore = (): InstanceStore => this.context.store;
  readonly workerFeed = new WorkerFeed(this.getStore);
  readonly wallMs = (): number => this.log?.clock.wallMs() ?? this.context.logTimeMs;
  readonly memoryGuard: MemoryGuard = new MemoryGuard({
    getMemory: () => this.memory,
    getStore: this.getStore,
    onWait: (work) =>
      this.diagnostics.reportMemoryWait(work, this.log?.clock.monotonicMs() ?? 0, this.memoryGuard),
  });
  /** These three are set when the server starts. */
  log: LogAhead<unknown> | undefined;
  gates: EntryGates | undefined;
  deployment: Deployment | undefined;
  /** Set while this server leads a log that has reached the floor. */
  leaderTasks: LeaderTasks | undefined;
  versionUse = new VersionUse();
  /** The index of the latest entry. It bounds the fencing tokens, so it must never lag. */
  lastIndex = 0;
  /** True while applying entries that this server may have applied before it restarted. */
  isReplaying = false;
  isDraining = false;
  /** Whether this group serves a shard. Undefined unless the machines are sharded. */
  servesShard: ((shard: number) => boolean) | undefined;
  /** The usage of the instances that a restore has dropped. It counts until the restore ends. */
  droppedUsage: StoreUsage | undefined;
  onFailure: (failed: FailedInstance) => void = () => {};
  readonly #settings: HostSettings;

  constructor(options: InstancesOptions, settings: HostSettings) {
    this.#settings = settings;
    const given = options.interrupter;
    const report = (): void =>
      this.diagnostics.onWarning({ type: 'stepInterrupted', isReloading: false });
    this.interruptions = given === undefined ? new Interruptions() : Interruptions.of(given);
    const interrupter = given && this.interruptions.counting(given, report);
    this.options = { ...options, interrupter };
    const { history = {} } = options;
    const wallMs = this.wallMs;
    this.digests = new legacy.DigestChecks({ getStore: this.getStore, wallMs });
    const replica = (this.replica = new Replica(this.options, this.digests));
    const context = (this.context = replica.context);
    context.wallMs = wallMs;
    context.getRoom = () => roomFor(context.store, this.memory);
    const showsPayloads = options.isSimulated === true || options.codeVersions.isDevelopment;
    if (history !== false) context.history = new HistoryRecorder(context, history, showsPayloads);
  }

  get assumedCharts(): ChartSet | undefined {
    return this.#settings.assumedCharts;
  }

  get memory(): GroupMemory | undefined {
    return this.#settings.memory;
  }

  get usage(): StoreUsage {
    return this.droppedUsage ?? this.context.store;
  }

  fitIntoBudget(store = this.context.store): void {
    const memory = this.memory?.own;
    if (memory === undefined) return;
    fitIntoBudget(store, memory, this.usage);
    this.context.watchers.recent.lengthMax = cacheLengthMax(memory);
  }

  /** Throws if the server has not passed its log to the state machine. */
  assertHasLog(): void {
    if (this.log !== undefined) return;
    throw new CannotApply(
      'RAFT_VERSION',
      'a wrapper around the state machine of `replicate` lacks some of its members: ' +
        'build the wrapper on `boundMembers(stateMachine)`, and restart all servers together',
    );
  }
}
