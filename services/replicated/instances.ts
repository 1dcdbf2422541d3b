/**
 * The Raft state machine that hosts the instances of replicated statecharts. See `replicate.ts` for
 * an overview.
 *
 * The first event for a key creates its instance. `after` transitions and delayed `raise` become
 * timers, which fire once each, by log time and in deadline order. The leader runs the invoked
 * activities. A final instance is retained for `finalKeptMs`, so that readers and watchers see how
 * it ended, and rejects events meanwhile. After that it is removed, and its key can be used again.
 */
import type { LeaveOffice, Office } from '../../actors/applying/leaderContext.js';
import {
  type AppliedEntry,
  CannotApply,
  type IncrementalRestore,
  type StateMachine,
} from '../../actors/applying/stateMachine.js';
import type { FailedInstance, Failures } from '../../actors/failures.js';
import {
  type ActivityExecutor,
  ActivityRunner,
  claimActivities,
  type PendingActivity,
} from './activities/activityRunner.js';
import {
  type OperatorCommand,
  parseSystemCommand,
  type SystemCommand,
} from './activities/systemCommand.js';
import { ChangeFeed, validateAfter } from './changes/changeFeed.js';
import {
  type InstanceUpdate,
  type LocalQuery,
  localInstances,
  type Watchable,
} from './changes/watchable.js';
import { assertSameDigest, RecentDigests, StateChecks } from './divergenceDetection.js';
import { describeFailure, listFailures } from './failure.js';
import { InstanceSteps, type InstanceStepsOptions } from './instanceSteps.js';
import { InstancesSnapshotReader, writeInstancesSnapshot } from './instancesSnapshot.js';
import { unpack } from './packing/pack.js';
import { limits } from './sandbox/limits.js';
import {
  adoptNewestRules,
  decodeRelease,
  newestRules,
  type ReleaseAndRules,
  rulesUpgradeCommand,
} from './semanticsVersions.js';
import { addressOf, formatDigest, parseAddress } from './state/instance.js';
import {
  type InstanceChanges,
  type InstanceCommand,
  type InstanceQuery,
  type InstanceResult,
  type InstanceView,
  resolveAddress,
} from './state/instanceCommand.js';
import type { UpgradeQuery } from './upgrade.js';

/** Options for hosting instances. They must be identical on every server. */
export interface InstancesOptions extends InstanceStepsOptions {
  /** How often the servers compare their state digests while the state is changing, in ms. */
  readonly compareEveryMs: number;
  /** Runs activities. The default awaits their promises. */
  readonly doWork?: ActivityExecutor | undefined;
}

type InstancesStateMachine = StateMachine<
  InstanceCommand | SystemCommand,
  InstanceResult | { readonly index: number },
  InstanceQuery,
  InstanceView | InstanceChanges | undefined
>;

export class Instances implements InstancesStateMachine, Watchable {
  readonly #options: InstancesOptions;
  readonly #steps: InstanceSteps;
  readonly #changeFeed: ChangeFeed;
  readonly #digests = new RecentDigests();
  #onFailure: (failed: FailedInstance) => void = () => {};
  /** True while applying entries that this server may have applied before it restarted. */
  #isReplaying = false;
  /** The leader's activity runner and state checks. Set only while this server is the leader. */
  #leaderTasks: { readonly runner: ActivityRunner; readonly checks: StateChecks } | undefined;

  constructor(options: InstancesOptions) {
    this.#options = options;
    this.#steps = new InstanceSteps(options, (instance) => {
      if (!this.#isReplaying) this.#onFailure(describeFailure(instance));
    });
    this.#changeFeed = new ChangeFeed(this.#steps);
  }

  apply(command: InstanceCommand | SystemCommand, entry: AppliedEntry): InstanceResult {
    const { index, at: logTimeMs } = entry;
    try {
      const systemCommand = parseSystemCommand(command);
      if (systemCommand === undefined) {
        return { index, ...this.#steps.send(command as InstanceCommand, index, logTimeMs) };
      }
      return { index, ...this.#applySystemCommand(systemCommand, entry) } as InstanceResult;
    } finally {
      this.#digests.record(index, this.#steps.store.digest);
      this.#leaderTasks?.checks.schedule();
      this.#leaderTasks?.runner.reconcile();
    }
  }

  query(query: InstanceQuery & { readonly watch: true }): InstanceChanges;
  query(query: InstanceQuery & Partial<LocalQuery>): InstanceView | undefined;
  query(query: InstanceQuery & Partial<LocalQuery>): InstanceView | InstanceChanges | undefined {
    query[localInstances]?.(this);
    const { upgrade, page } = query as Partial<UpgradeQuery>;
    if (upgrade !== undefined) return this.#steps.checkUpgrade({ upgrade, page: page! }) as never;
    const address = this.#addressOf(query);
    if (query.watch === true) return this.#changeFeed.read(address, validateAfter(query));
    const instance = this.#steps.store.get(address);
    return instance === undefined ? undefined : this.#steps.viewOf(instance);
  }

  tick(logTimeMs: number): void {
    this.#steps.fireDueTimers(logTimeMs, limits.firedPerTickMax);
    this.#leaderTasks?.runner.reconcile();
  }

  dueMs(): number | undefined {
    return this.#steps.store.earliestTimer()?.timer.dueMs;
  }

  snapshot(): Iterable<Uint8Array> {
    return writeInstancesSnapshot(this.#steps.store.freeze());
  }

  restore(chunks: Iterable<Uint8Array>): void {
    const restoring = this.beginRestore();
    for (const chunk of chunks) restoring.push(chunk);
    restoring.finish();
  }

  beginRestore(): IncrementalRestore {
    return new InstancesSnapshotReader(this.#options.releases, (store) => {
      this.#digests.clear();
      this.#steps.install(store);
    });
  }

  replay() {
    this.#isReplaying = true;
    return () => {
      this.#isReplaying = false;
    };
  }

  failures(): Failures {
    return listFailures(this.#steps.store);
  }

  whenFailed(listener: (failed: FailedInstance) => void): void {
    this.#onFailure = listener;
  }

  elected(level: number): SystemCommand | undefined {
    return rulesUpgradeCommand(this.#steps.store, level);
  }

  lead(leaderContext: Office<InstanceCommand | SystemCommand>): LeaveOffice {
    const { releases, compareEveryMs, doWork } = this.#options;
    const { version } = releases.newest;
    // An empty log starts at the newest version of the machines.
    if (this.#steps.store.release === 0 && version > 1) {
      leaderContext.propose({ duty: 'upgrade', release: version });
    }
    const getActivityIndex = () => this.#steps.store.activities;
    const runner = new ActivityRunner(leaderContext, getActivityIndex, doWork);
    const checks = new StateChecks(leaderContext, this.#digests, compareEveryMs);
    this.#leaderTasks = { runner, checks };
    const cancel = adoptNewestRules(leaderContext, () => this.#steps.store);
    return () => {
      cancel();
      this.#leaderTasks = undefined;
      runner.stop();
      checks.stop();
    };
  }

  watch(query: InstanceQuery, respond: (changes: InstanceChanges) => void) {
    if (query.watch !== true) throw new Error('only a query with watch: true can be watched');
    return this.#changeFeed.waitForChange(this.#addressOf(query), validateAfter(query), respond);
  }

  observe(machine: string, key: string, listener: (update: InstanceUpdate) => void) {
    const address = this.#addressOf({ machine, key });
    listener(this.#steps.updateOf(address));
    return this.#steps.watchers.add(address, (_, update) => {
      const taggedUpdate = { ...update(), ...this.#steps.releaseTag };
      listener(this.#isReplaying ? withoutEvents(taggedUpdate) : taggedUpdate);
    });
  }

  /** The digest of all instances, equal on servers that have applied the same entries. */
  digest(): string {
    return formatDigest(this.#steps.store.digest);
  }

  get size(): { readonly instances: number; readonly timers: number; readonly activities: number } {
    const { instanceCount: instances, timerCount: timers, activities } = this.#steps.store;
    return { instances, timers, activities: activities.size };
  }

  #addressOf(query: InstanceQuery): string {
    const { machine, key } = resolveAddress(query, this.#steps.release().machines);
    return addressOf(machine.name, key);
  }

  /** Applies a system command, and returns the fields of its result other than `index`. */
  #applySystemCommand(
    command: SystemCommand,
    { index, term, at: logTimeMs }: AppliedEntry,
  ): Partial<InstanceView> | undefined {
    this.#steps.fireDueTimers(logTimeMs, limits.firedPerCommandMax);
    switch (command.duty) {
      case 'claim': {
        const claimedActivities = claimActivities(this.#steps.store, command.numbers, {
          term,
          token: index,
        });
        for (const pending of claimedActivities) this.#startClaimed(pending);
        return undefined;
      }
      case 'settle':
        this.#steps.settle(command, logTimeMs);
        return undefined;
      case 'check':
        // Skip the comparison during replay, because the machines' code may have been fixed since
        // the digest was recorded.
        if (!this.#isReplaying) assertSameDigest(this.#digests, command, term);
        return undefined;
      case 'upgrade':
        this.#upgrade(decodeRelease(command.release), command.since);
        return undefined;
      default:
        return this.#applyOperatorCommand(command, index, logTimeMs);
    }
  }

  #applyOperatorCommand(command: OperatorCommand, index: number, logTimeMs: number) {
    const { duty: action, ...query } = command;
    const { store } = this.#steps;
    if (store.rules === 1) {
      throw new Error(`${action}: a server of the cluster runs an earlier release of raftchart`);
    }
    const address = this.#addressOf(query);
    const instance = store.get(address);
    if (action === 'forget') {
      if (instance !== undefined) this.#steps.forget(instance);
      return { version: store.version };
    }
    if (instance === undefined) throw new Error(`there is no instance ${address}`);
    return this.#steps.retry(instance, index, logTimeMs);
  }

  /**
   * Starts a claimed activity if this server is the leader, because only the leader runs
   * activities.
   */
  #startClaimed({ instance, activity }: PendingActivity): void {
    if (this.#leaderTasks === undefined) return;
    const { number, source, input, claim } = activity;
    const { machine } = parseAddress(instance.address);
    this.#leaderTasks.runner.start({
      number,
      token: claim!.token,
      input: unpack(input, 'input'),
      work: this.#steps.release().machines.get(machine)?.activityFunction(source),
      title: `activity ${activity.id} of ${instance.address}`,
    });
  }

  #upgrade({ release: version, rules }: ReleaseAndRules, since: number | undefined): void {
    const { store } = this.#steps;
    if (rules > newestRules) {
      const reason = `the log uses rules ${rules}, and this release supports up to ${newestRules}`;
      const remedy = 'start it with a newer release of raftchart';
      throw new CannotApply('RAFT_VERSION', `${reason}: ${remedy}`);
    }
    if (rules > 1) {
      store.rules = Math.max(rules, store.rules);
      return;
    }
    if (version < store.release) {
      const detail = `it cannot go back to ${version}`;
      throw new Error(`the log is at version ${store.release} of the machines: ${detail}`);
    }
    const isNewer = version > store.release;
    if (isNewer && since !== undefined) this.#steps.assertUpgradable(version, since);
    store.release = version;
    this.#steps.release();
    // After an upgrade, drop the buffered changes, because watchers may lack the code of the older
    // version that produced them.
    if (isNewer) this.#steps.watchers.recent.reset(store.version);
  }
}

/**
 * Removes the emitted and rejected events from a replayed change, because they were delivered
 * before the server restarted.
 */
function withoutEvents(update: InstanceUpdate): InstanceUpdate {
  return { ...update, emitted: [], rejected: undefined };
}
