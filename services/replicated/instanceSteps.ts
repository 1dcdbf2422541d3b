/**
 * Applies events, timers and activity outcomes to the instances of one server. Each step is
 * computed as a draft and stored only if it succeeds. Every change follows from the log.
 */

import { findPendingActivity } from './activities/activityRunner.js';
import type { SettleCommand } from './activities/systemCommand.js';
import { Watchers } from './changes/changeFeed.js';
import type { InstanceUpdate } from './changes/watchable.js';
import { markFailed, restoreFailed } from './failure.js';
import {
  beginDraft,
  type Draft,
  type DraftOptions,
  joinDrafts,
  removeTimer,
  stepDraft,
} from './instanceDraft.js';
import { type MachineRelease, migratedStateOf, type Releases } from './machineVersions.js';
import { describeEvent, type PackedState, parseState } from './packing/packedState.js';
import { limits } from './sandbox/limits.js';
import { type Activity, addressOf, type Instance, type Timer } from './state/instance.js';
import {
  type InstanceCommand,
  type InstanceView,
  type ReleaseTag,
  resolveAddress,
  unpackEvent,
} from './state/instanceCommand.js';
import { InstanceStore } from './state/instanceStore.js';
import { activityDelivery, type Delivery } from './stepResult.js';
import {
  countIncompatible,
  type UpgradeCheckResult,
  type UpgradeQuery,
  upgradeProblem,
} from './upgrade.js';
import { type StepContext, seedOf } from './validation/stepContext.js';

/**
 * Read access to the instances. Each state is returned in the format of the active machine version.
 */
export class InstanceViews {
  readonly watchers = new Watchers();
  readonly #releases: Releases;
  readonly #isSimulated: boolean;
  #store = new InstanceStore();
  /** The latest log time, in ms. */
  protected logTimeMs = 0;

  constructor(releases: Releases, isSimulated: boolean) {
    this.#releases = releases;
    this.#isSimulated = isSimulated;
  }

  get store(): InstanceStore {
    return this.#store;
  }

  install(store: InstanceStore): void {
    this.#store = store;
    this.watchers.notifyAll(store.version, (address) => this.updateOf(address));
  }

  /**
   * Returns the version of the machines that the log uses, or `fallbackVersion` if it has none yet.
   * Throws if this server lacks that version.
   */
  release(fallbackVersion = this.#releases.newest.version): MachineRelease {
    return this.#releases.get(this.#store.release || fallbackVersion);
  }

  /** The tag for responses, which says which version of the machines the log uses. */
  get releaseTag(): ReleaseTag {
    const { release } = this.#store;
    return release > 1 ? { release } : {};
  }

  viewOf(instance: Instance): InstanceView {
    return { version: instance.version, snapshot: this.#stateOf(instance), ...this.releaseTag };
  }

  updateOf(address: string): InstanceUpdate {
    const instance = this.#store.get(address);
    const state = instance === undefined ? undefined : this.#stateForWatchers(instance);
    const version = instance?.version ?? this.#store.version;
    return { version, state, emitted: [], ...this.releaseTag };
  }

  /**
   * Counts the instances whose state the new version cannot resolve. Each call scans one batch of
   * the instance table, starting at `page`.
   */
  checkUpgrade({ upgrade, page }: UpgradeQuery): UpgradeCheckResult {
    const { version, release, table } = this.#store;
    if (upgrade <= release) return { unfit: {}, version };
    if (!this.#releases.has(upgrade)) {
      const reason = `the leader has version ${this.#releases.newest.version} of the machines`;
      throw new Error(`${reason}: deploy version ${upgrade} to all servers first`);
    }
    const { instances, next } = table.pagesFrom(page, limits.upgradeCheckBatchSize);
    const unfit = this.#countIncompatible(instances, upgrade);
    return { unfit, version, ...(next === undefined ? {} : { next }) };
  }

  /**
   * Throws if an instance that has changed after change number `since` is incompatible with version
   * `upgrade` of the machines.
   */
  assertUpgradable(upgrade: number, since: number): void {
    const { rules, table } = this.#store;
    // Skip the check while the log uses version 1 of the step semantics. Servers of this package's
    // first release do not make this check, and all servers must reach the same result.
    if (rules === 1) return;
    const changedInstances = function* () {
      for (const instance of table.instances()) if (instance.version > since) yield instance;
    };
    const problem = upgradeProblem(upgrade, this.#countIncompatible(changedInstances(), upgrade));
    if (problem !== undefined) throw new Error(problem);
  }

  #countIncompatible(instances: Iterable<Instance>, upgrade: number) {
    const release = this.#releases.get(upgrade);
    return countIncompatible(instances, release, this.stepContext(this.logTimeMs, 0));
  }

  protected stepContext(logTimeMs: number, seed: number): StepContext {
    return { at: logTimeMs, seed, isSimulated: this.#isSimulated };
  }

  #stateOf(instance: Instance): PackedState {
    const state = migratedStateOf(this.release(), instance, this.stepContext(this.logTimeMs, 0));
    return instance.reason === undefined ? state : { ...state, error: instance.reason };
  }

  /**
   * Returns the state to send to watchers. If the migration fails, returns an error state instead
   * of throwing, because a watcher must not interrupt `apply`.
   */
  #stateForWatchers(instance: Instance): PackedState {
    try {
      return this.#stateOf(instance);
    } catch (error) {
      return { ...parseState(instance.text), status: 'error', error: (error as Error).message };
    }
  }
}

export interface InstanceStepsOptions {
  readonly releases: Releases;
  /** How long a final instance is retained, in ms of log time. */
  readonly finalKeptMs: number;
  readonly isSimulated?: boolean | undefined;
}

interface EventSource {
  readonly at: number;
  readonly number: number;
  readonly activity?: Activity;
}

export class InstanceSteps extends InstanceViews {
  readonly #finalKeptMs: number;
  readonly #onFailure: (instance: Instance) => void;

  constructor(
    { releases, finalKeptMs, isSimulated = false }: InstanceStepsOptions,
    onFailure: (instance: Instance) => void,
  ) {
    super(releases, isSimulated);
    this.#onFailure = onFailure;
    this.#finalKeptMs = finalKeptMs;
  }

  /** Applies an event, creating the instance if needed. An event that throws has no effect. */
  send(command: InstanceCommand, index: number, logTimeMs: number): InstanceView {
    const release = this.release(command.release ?? 1);
    this.store.release = release.version;
    this.fireDueTimers(logTimeMs, limits.firedPerCommandMax);
    const { machine, key } = resolveAddress(command, release.machines);
    unpackEvent(command);
    const delivery: Delivery = { event: command.event as never };
    const address = addressOf(machine.name, key);
    // Fire this instance's overdue timers before the event, even if that exceeds the limit on
    // timers per log entry.
    this.#fireInstanceTimers(address, logTimeMs);
    const options = this.#draftOptions(logTimeMs, seedOf(index, address));
    const instance = this.store.get(address);
    if (instance === undefined) return this.#createInstance(release, address, delivery, options);
    const draft = stepDraft(release, instance, delivery, options);
    return draft.isChanged ? this.#storeDraft(draft) : this.viewOf(instance);
  }

  // ---- activities

  /**
   * Applies the outcome of an activity, unless the activity was cancelled or a later leader has
   * claimed it.
   */
  settle(outcome: SettleCommand, logTimeMs: number): void {
    const { number, token } = outcome;
    const pending = findPendingActivity(this.store, number);
    if (pending === undefined || pending.activity.claim?.token !== token) return;
    const { instance, activity } = pending;
    const activities = instance.activities.filter((other) => other !== activity);
    const delivery =
      outcome.error === undefined
        ? activityDelivery(activity, 'done', outcome.output)
        : activityDelivery(activity, 'error', outcome.error);
    const source = { at: logTimeMs, number, activity };
    this.#applyInternalEvent({ ...instance, activities }, delivery, source);
  }

  /**
   * Resumes a failed instance: redelivers the event on which its machine threw, or reruns the
   * failed activity. Throws, with no effect, if the instance fails again.
   */
  retry(instance: Instance, index: number, logTimeMs: number): InstanceView {
    const { address } = instance;
    const { store } = this;
    const { instance: restored, event, lastNumber } = restoreFailed(instance, store.lastNumber);
    if (event !== undefined) {
      const options = { ...this.#draftOptions(logTimeMs, seedOf(index, address)), lastNumber };
      const delivery = { event, to: instance.failure?.to };
      const draft = stepDraft(this.release(), restored, delivery, options);
      if (draft.isChanged) return this.#storeDraft(draft);
    }
    const after = store.change({ ...restored, lastNumber });
    const { version, text } = after;
    this.watchers.notify({ address, version, text, emitted: [] });
    return this.viewOf(after);
  }

  // ---- timers

  /**
   * Fires up to `firedMax` due timers. Timers armed meanwhile wait for the next entry, so that a
   * timer that re-arms itself cannot starve the others.
   */
  fireDueTimers(logTimeMs: number, firedMax: number): void {
    this.logTimeMs = logTimeMs;
    const { lastNumber } = this.store;
    for (let fired = 0; fired < firedMax; fired++) {
      const due = this.store.earliestTimer();
      if (due === undefined || due.timer.dueMs > logTimeMs || due.timer.number > lastNumber) return;
      this.#fireTimer(due.instance, due.timer, logTimeMs);
    }
  }

  /**
   * Removes a final instance whose retention has expired. One exception applies after the log has
   * moved from version 1 to version 2 of the step semantics (`semanticsVersions.ts`). An instance
   * that had ended in an error then becomes a failed instance instead.
   */
  #expire(instance: Instance): void {
    const { error, ...state } = parseState(instance.text);
    if (state.status !== 'error' || this.store.rules === 1) return this.forget(instance);
    const { lastNumber } = this.store;
    const failure = { timers: [], activities: [] };
    const reason = error ?? null;
    const text = JSON.stringify(state);
    this.store.change({ ...instance, text, timers: [], failure, reason, lastNumber });
  }

  /** Removes an instance in any state. The next event for its key creates a new one. */
  forget(instance: Instance): void {
    this.store.remove(instance);
    const { address } = instance;
    const { version } = this.store;
    this.watchers.notify({ address, version, text: undefined, emitted: [] });
  }

  #fireInstanceTimers(address: string, logTimeMs: number): void {
    const due = this.store.get(address)?.timers.filter(({ dueMs }) => dueMs <= logTimeMs) ?? [];
    for (const { number } of due.toSorted(byDeadline)) {
      const instance = this.store.get(address);
      // An earlier timer may have cancelled this one or removed the instance.
      const timer = instance?.timers.find((other) => other.number === number);
      if (timer !== undefined) this.#fireTimer(instance!, timer, logTimeMs);
    }
  }

  #fireTimer(instance: Instance, timer: Timer, logTimeMs: number): void {
    if (timer.event === undefined) return this.#expire(instance);
    const delivery = { event: timer.event, to: timer.to };
    const timers = removeTimer(instance.timers, timer);
    const { number } = timer;
    this.#applyInternalEvent({ ...instance, timers }, delivery, { at: logTimeMs, number });
  }

  // ---- steps

  #createInstance(
    release: MachineRelease,
    address: string,
    delivery: Delivery,
    options: DraftOptions,
  ): InstanceView {
    if (this.store.instanceCount >= limits.instancesMax) {
      throw new Error(`the limit of ${limits.instancesMax} instances is reached`);
    }
    const initial = beginDraft(release, address, undefined, options);
    // A machine whose initial state is final receives no event.
    if (initial.state.status !== 'active') return this.#storeDraft(initial);
    const { lastNumber } = initial;
    const next = stepDraft(release, initial, delivery, { ...options, lastNumber });
    return this.#storeDraft(joinDrafts(initial, next));
  }

  /**
   * Applies the event from a timer or an activity. The caller must already have removed that timer
   * or activity from the instance. If the machine throws, the error is reported to watchers.
   */
  #applyInternalEvent(instance: Instance, delivery: Delivery, source: EventSource): void {
    const { at: logTimeMs, number, activity } = source;
    const { address } = instance;
    const { lastNumber } = this.store;
    // Look up the version of the machines outside the `try`: a server that lacks that version must
    // stop instead of rejecting the event.
    const release = this.release();
    try {
      const options = this.#draftOptions(logTimeMs, seedOf(-number, address));
      const draft = stepDraft(release, instance, delivery, options);
      if (draft.isChanged) this.#storeDraft(draft);
      else this.store.change({ ...instance, lastNumber });
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown : new Error(String(thrown));
      const isFailure = this.store.rules > 1;
      const after = isFailure ? markFailed(instance, { delivery, error, activity }) : instance;
      const { version } = this.store.change({ ...after, lastNumber });
      if (isFailure) this.#onFailure(after);
      const rejected = { event: describeEvent(delivery.event), error };
      const text = JSON.stringify(this.updateOf(address).state);
      this.watchers.notify({ address, version, text, emitted: [], rejected });
    }
  }

  #draftOptions(logTimeMs: number, seed: number): DraftOptions {
    const { rules, lastNumber } = this.store;
    const stepContext = this.stepContext(logTimeMs, seed);
    return { stepContext, rules, finalKeptMs: this.#finalKeptMs, lastNumber };
  }

  #storeDraft(draft: Draft): InstanceView {
    const { address, state, text, timers, activities, emitted, lastNumber } = draft;
    if (this.store.timerCount + timers.length > limits.timersMax) {
      throw new Error(`the limit of ${limits.timersMax} pending timers is reached`);
    }
    const { release } = this.store;
    const next = { address, text, timers, activities, lastNumber, release };
    const { version } = this.store.change(next);
    this.watchers.notify({ address, version, text, emitted });
    return { version, snapshot: state, ...this.releaseTag };
  }
}

function byDeadline(a: Timer, b: Timer): number {
  return a.dueMs - b.dueMs || a.number - b.number;
}
