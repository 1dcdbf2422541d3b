/**
 * What a server does for its instances while it leads: side effects, messages and upgrades. These
 * tasks start only once the log has reached the floor.
 */
import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import type { Cancel } from '../../../actors/time/clock.js';
import { findPendingActivity } from '../log/applying/activityClaims.js';
import type { Replica } from '../log/replica.js';
import { IdExpiry, type IdExpiryOptions } from '../model/state/ids/idExpiry.js';
import { parseAddress } from '../model/state/instance.js';
import type { Delivery, Draft, LeaderAction } from '../model/stepResult.js';
import type { SystemCommand } from '../model/systemCommand.js';
import { type Heartbeat, workerLimits } from '../model/workerProtocol.js';
import type { Interrupter } from '../sandbox/interrupter.js';
import { runDetached } from '../sandbox/nodeActivityScope.js';
import { logicNameOf } from '../step/activity.js';
import { publicAddressOf } from '../step/machineVersions.js';
import { ActivityRunner } from './activities/activityRunner.js';
import { RateExpiry } from './activities/rateExpiry.js';
import { ratePolicyOf } from './activities/ratePolicy.js';
import type { WorkerFeed } from './activities/workerFeed.js';
import type { Deployment } from './deploys/deployment.js';
import { describeOutdated } from './deploys/outdatedWorkers.js';
import type { Diagnostics } from './diagnostics.js';
import { DueCommand, feedsCommand, restoredCommand } from './dueCommand.js';
import { EarlyRemoval } from './earlyRemoval.js';
import { FeedRetention } from './feedRetention.js';
import { type GroupOf, OutboxSender, type RouteCommand } from './outboxSender.js';
import type { SearchHooks } from './searchHooks.js';
import type { MemoryGuard } from './speculation/memoryGuard.js';

export type ActionErrorListener = (error: unknown, address: string) => void;

export interface LeaderOptions
  extends Pick<SearchHooks, 'intercept'>,
    Pick<IdExpiryOptions, 'idKeptMs' | 'getMemory'> {
  readonly replica: Replica;
  readonly diagnostics: Diagnostics;
  readonly memoryGuard: MemoryGuard;
  readonly interrupter: Interrupter | undefined;
  readonly workerFeed: WorkerFeed;
  readonly deployment: Deployment;
  /** Sends a command to the group that owns its shards. Undefined without shards. */
  readonly route: RouteCommand | undefined;
  readonly groupOf?: GroupOf | undefined;
  /** Returns the command that compares the states of the servers, if one is due. */
  readonly getDigestCommand: () => SystemCommand | undefined;
  readonly isDraining: () => boolean;
  readonly onActionError: ActionErrorListener | undefined;
}

/** An activity that waits this long is reported, in ms. The shipped alert has the same limit. */
const activityWaitWarningMs = 30_000;
const waitWarningIntervalMsMax = 600_000;

export class LeaderTasks {
  readonly leaderContext: LeaderContext<SystemCommand>;
  readonly runner: ActivityRunner;
  readonly deployment: Deployment;
  readonly feedRetention: FeedRetention;
  readonly #options: LeaderOptions;
  readonly #rateExpiry: RateExpiry;
  readonly #outboxSender: OutboxSender;
  readonly #idExpiry: IdExpiry;
  readonly #earlyRemoval: EarlyRemoval;
  readonly #dueCommand: DueCommand;
  /** The active code with which each worker was last compared. */
  readonly #comparedWorkers = new Map<string, string>();
  readonly #stopDeploying: () => void;
  #cancelWaitCheck: Cancel | undefined;

  constructor(leaderContext: LeaderContext<SystemCommand>, options: LeaderOptions) {
    const { replica, diagnostics, deployment, route } = options;
    const views = replica.context;
    const { codeVersions } = views;
    const { version } = codeVersions.newest;
    const getStore = () => views.store;
    this.leaderContext = leaderContext;
    this.deployment = deployment;
    this.#options = options;
    // An empty log starts at the newest version of the machines. A group that has no shards yet
    // waits, and adopts the version of the first shards that migrate to it.
    if (views.store.machinesVersion === 0 && version > 1 && views.store.servesAnyShard)
      leaderContext.propose({ kind: 'upgrade', release: version });
    options.memoryGuard.lead(leaderContext.clock, (wait) => route?.(wait, () => {}));
    this.runner = new ActivityRunner({
      leaderContext,
      getStore,
      onAttemptEnded: (attempt) => diagnostics.reportAttempt(attempt),
      onActionError: options.onActionError,
      instanceAt: (address) => publicAddressOf(codeVersions.newest, address),
      intercept: options.intercept,
      knownWorkers: options.workerFeed.workers,
      replacesWorkers: codeVersions.isDevelopment || views.isSimulated,
      memoryGuard: options.memoryGuard,
      onDue: () => this.#scheduleWaitCheck(),
      isDraining: options.isDraining,
      logicOf: (name, source) => views.versionCode().machines.get(name)?.activityLogic(source),
      ratePolicyOf: (logic) => ratePolicyOf(views.versionCode(), logic),
      getCode: () => codeVersions.codeFor(views.store.machinesVersion),
      interrupter: options.interrupter,
      hasCode: () => !deployment.lacksCode,
      getLogTimeMs: () => views.logTimeMs,
    });
    this.#rateExpiry = new RateExpiry(leaderContext, getStore);
    const send: RouteCommand = (command, done, group) =>
      route!(
        command,
        (isApplied, result) => {
          // While the receivers take no messages, this group may apply no entry.
          diagnostics.checkOutbox(views.store, leaderContext.clock.wallMs());
          done(isApplied, result);
        },
        group,
      );
    const getPauseMs = () => replica.flushPauseMs;
    this.#outboxSender = new OutboxSender(
      leaderContext,
      getStore,
      route && send,
      getPauseMs,
      options.groupOf,
    );
    this.#idExpiry = new IdExpiry({ ...options, leaderContext, getStore });
    this.#earlyRemoval = new EarlyRemoval({
      leaderContext,
      getStore,
      getMemory: options.getMemory,
      isBeyondReserve: () => options.memoryGuard.isBeyondReserve,
      onRemoval: (count) => diagnostics.onWarning({ type: 'finishedRemovedEarly', count }),
    });
    this.#dueCommand = new DueCommand(
      leaderContext,
      () =>
        options.getDigestCommand() ??
        feedsCommand(views) ??
        restoredCommand(views, leaderContext.restoreTag),
    );
    this.feedRetention = new FeedRetention(leaderContext, getStore, () => {
      const { usedBytes = 0, leastFreeBytes = 0 } = options.getMemory() ?? {};
      if (leastFreeBytes >= 0) return leastFreeBytes < usedBytes / 3 ? 'short' : 'free';
      return options.memoryGuard.isBeyondReserve ? 'exhausted' : 'full';
    });
    this.#stopDeploying = deployment.lead(leaderContext);
    this.#scheduleWaitCheck();
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    const { store, logTimeMs } = this.#options.replica.context;
    this.runner.reconcile();
    this.#rateExpiry.reconcile();
    this.#outboxSender.reconcile();
    this.#idExpiry.reconcile();
    this.#earlyRemoval.reconcile();
    this.#dueCommand.reconcile();
    this.feedRetention.reconcile();
    this.#options.memoryGuard.reconcile();
    this.#options.diagnostics.checkOutbox(store, logTimeMs);
    this.#scheduleWaitCheck();
  }

  /** This needs a timer, because a group whose activities all hang applies no entries. */
  #scheduleWaitCheck(delayMs = activityWaitWarningMs): void {
    const { replica, diagnostics } = this.#options;
    if (this.#cancelWaitCheck !== undefined || this.runner.longestWait === undefined) return;
    this.#cancelWaitCheck = this.leaderContext.clock.schedule(delayMs, () => {
      const { number = 0, ms = 0 } = this.runner.longestWait ?? {};
      const pending = findPendingActivity(replica.context.store, number);
      this.#cancelWaitCheck = undefined;
      if (pending === undefined || ms < activityWaitWarningMs) return this.#scheduleWaitCheck();
      diagnostics.onWarning({
        type: 'activityWaiting',
        ...parseAddress(pending.instance.address),
        activity: logicNameOf(pending.activity.source),
        ms: Math.round(ms),
      });
      // A large backlog may be intended, so the warnings become rarer.
      this.#scheduleWaitCheck(Math.min(ms, waitWarningIntervalMsMax));
    });
  }

  onHeartbeat(heartbeat: Heartbeat): void {
    const { replica, diagnostics } = this.#options;
    const [{ store, codeVersions }, { worker }] = [replica.context, heartbeat];
    const active = `${store.semanticsLevel} ${store.machinesVersion} ${store.charts?.hash}`;
    this.runner.workers.onHeartbeat(heartbeat);
    if (heartbeat.hasLeft || this.#comparedWorkers.get(worker) === active) return;
    if (this.#comparedWorkers.size >= workerLimits.workersMax) this.#comparedWorkers.clear();
    this.#comparedWorkers.set(worker, active);
    const reason = describeOutdated(heartbeat, store, codeVersions);
    if (reason !== undefined) diagnostics.onWarning({ type: 'workerDiffers', worker, reason });
  }

  runSideEffects({ address, activities, activityEvents, effects }: Draft): void {
    if (effects.length > 0) this.#runActions(address, effects);
    this.runner.reconcile();
    for (const { actor, event } of activityEvents) {
      const receiver = activities.find((activity) => activity.actor === actor);
      if (receiver !== undefined) this.runner.send(receiver.number, event);
    }
  }

  reportUndelivered(address: string, error: Error): void {
    this.leaderContext.clock.defer(() => this.#options.onActionError?.(error, address));
  }

  stop(): void {
    this.#cancelWaitCheck?.();
    this.#stopDeploying();
    this.runner.stop();
    this.#rateExpiry.stop();
    this.#options.memoryGuard.reset();
    this.#outboxSender.stop();
    this.#idExpiry.stop();
    this.#earlyRemoval.stop();
    this.#dueCommand.stop();
    this.feedRetention.stop();
  }

  /** Runs a machine's plain function actions at most once, after their step is applied. */
  #runActions(address: string, actions: readonly LeaderAction[]): void {
    const { machinesVersion } = this.#options.replica.context.store;
    const send = (delivery: Delivery) =>
      runDetached(() =>
        this.leaderContext.propose({ kind: 'relay', address, delivery, release: machinesVersion }),
      );
    const onError = (error: unknown) => this.#options.onActionError?.(error, address);
    this.leaderContext.clock.defer(() => {
      for (const action of actions) {
        const run = () => new Promise((resolve) => resolve(action(send))).catch(onError);
        void runDetached(run, `an action of ${address}`);
      }
    });
  }
}
