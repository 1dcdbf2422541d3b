/**
 * Applies events, timers and activity outcomes to the instances of one server. Each step is
 * computed as a draft and stored only if it succeeds. Every change follows from the log.
 */

import type { EventObject } from 'xstate';
import { findPendingActivity, outcomeEvent } from './activities/activityRunner.js';
import type { SettleCommand } from './activities/systemCommand.js';
import { Watchers } from './changes/changeFeed.js';
import type { InstanceUpdate } from './changes/watchable.js';
import {
  inactiveInstanceError,
  markFailed,
  restoreFailed,
  UnhandledActivityError,
} from './failure.js';
import type { HostedMachine, StepResult, TimerCommand } from './hostedMachine.js';
import { type MachineRelease, migratedStateOf, type Releases } from './machineVersions.js';
import { unpack } from './packing/pack.js';
import {
  type PackedState,
  parseState,
  stringifyState,
  unpackError,
} from './packing/packedState.js';
import { limits } from './sandbox/limits.js';
import {
  type Activity,
  addressOf,
  type Instance,
  parseAddress,
  type Timer,
} from './state/instance.js';
import {
  type InstanceCommand,
  type InstanceView,
  type ReleaseTag,
  resolveAddress,
  unpackEvent,
} from './state/instanceCommand.js';
import { InstanceStore } from './state/instanceStore.js';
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
    const event = unpackEvent(command);
    const address = addressOf(machine.name, key);
    // Fire this instance's overdue timers before the event, even if that exceeds the limit on
    // timers per log entry.
    this.#fireInstanceTimers(address, logTimeMs);
    const stepContext = this.stepContext(logTimeMs, seedOf(index, address));
    const instance = this.store.get(address);
    if (instance === undefined) return this.#createInstance(machine, key, event, stepContext);
    const draft = this.#draftEvent(release, instance, event, stepContext);
    if (draft !== undefined) return this.#storeDraft(address, draft);
    return this.viewOf(instance);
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
    const event = outcomeEvent(activity.id, outcome);
    const source = { at: logTimeMs, number, activity };
    this.#applyInternalEvent({ ...instance, activities }, event, source);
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
      const stepContext = this.stepContext(logTimeMs, seedOf(index, address));
      const unpacked = unpack(event, 'event') as EventObject;
      const draft = this.#draftEvent(this.release(), restored, unpacked, stepContext, lastNumber);
      if (draft !== undefined) return this.#storeDraft(address, draft);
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
    const event = unpack(timer.event, 'event') as EventObject;
    const timers = removeTimer(instance.timers, timer);
    const { number } = timer;
    this.#applyInternalEvent({ ...instance, timers }, event, { at: logTimeMs, number });
  }

  // ---- steps

  #createInstance(
    machine: HostedMachine,
    key: string,
    event: EventObject,
    stepContext: StepContext,
  ): InstanceView {
    if (this.store.instanceCount >= limits.instancesMax) {
      throw new Error(`the limit of ${limits.instancesMax} instances is reached`);
    }
    const initial = machine.begin(key, stepContext);
    const { lastNumber } = this.store;
    const { state } = initial;
    const emptyDraft: Draft = { state, timers: [], activities: [], emitted: [], lastNumber };
    const initialDraft = this.#applyStep(emptyDraft, initial, stepContext);
    // A machine whose initial state is final receives no event.
    const isActive = state.status === 'active';
    // Pass the initial state through JSON and back, so that it is treated like every later state.
    const result = isActive
      ? machine.step(parseState(stringifyState(state)), event, stepContext)
      : undefined;
    const draft =
      result === undefined ? initialDraft : this.#applyStep(initialDraft, result, stepContext);
    return this.#storeDraft(addressOf(machine.name, key), draft);
  }

  /**
   * Applies the event from a timer or an activity. The caller must already have removed that timer
   * or activity from the instance. If the machine throws, the error is reported to watchers.
   */
  #applyInternalEvent(instance: Instance, event: EventObject, source: EventSource): void {
    const { at: logTimeMs, number, activity } = source;
    const { address } = instance;
    const { lastNumber } = this.store;
    // Look up the version of the machines outside the `try`: a server that lacks that version must
    // stop instead of rejecting the event.
    const release = this.release();
    try {
      const stepContext = this.stepContext(logTimeMs, seedOf(-number, address));
      const draft = this.#draftEvent(release, instance, event, stepContext);
      if (draft === undefined) this.store.change({ ...instance, lastNumber });
      else this.#storeDraft(address, draft);
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown : new Error(String(thrown));
      const isFailure = this.store.rules > 1;
      const after = isFailure ? markFailed(instance, { event, error, activity }) : instance;
      const { version } = this.store.change({ ...after, lastNumber });
      if (isFailure) this.#onFailure(after);
      const rejected = { event, error };
      const text = JSON.stringify(this.updateOf(address).state);
      this.watchers.notify({ address, version, text, emitted: [], rejected });
    }
  }

  /** Computes the effect of an event without storing it. Returns undefined if nothing changes. */
  #draftEvent(
    release: MachineRelease,
    instance: Instance,
    event: EventObject,
    stepContext: StepContext,
    lastNumber = this.store.lastNumber,
  ): Draft | undefined {
    const { address, timers, activities } = instance;
    const state = migratedStateOf(release, instance, stepContext);
    if (state.status !== 'active') throw inactiveInstanceError(instance);
    const machine = release.machines.get(parseAddress(address).machine)!;
    const result = machine.step(state, event, stepContext);
    if (result === undefined) return undefined;
    const { error, status } = result.state;
    if (status === 'error' && this.store.rules > 1) {
      throw new UnhandledActivityError(unpackError(error).message, { cause: unpackError(error) });
    }
    const draft = { state, timers, activities, emitted: [], lastNumber };
    return this.#applyStep(draft, result, stepContext);
  }

  #applyStep(draft: Draft, result: StepResult, { at: logTimeMs }: StepContext): Draft {
    const { rules } = this.store;
    return applyStep(draft, result, { at: logTimeMs, finalKeptMs: this.#finalKeptMs, rules });
  }

  #storeDraft(address: string, draft: Draft): InstanceView {
    const { state, timers, activities, emitted, lastNumber } = draft;
    const text = stringifyState(state);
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

/** The tentative next state of an instance. It is discarded if a step throws. */
interface Draft {
  readonly state: PackedState;
  readonly timers: readonly Timer[];
  readonly activities: readonly Activity[];
  readonly emitted: readonly EventObject[];
  /** The highest timer or activity number assigned so far, across all instances. */
  readonly lastNumber: number;
}

/** The log time of a step, and how long a final instance is retained, both in ms. */
interface DraftOptions {
  readonly at: number;
  readonly finalKeptMs: number;
  /** The version of the step semantics; see `semanticsVersions.ts`. */
  readonly rules: number;
}

/** Applies a step's result to a draft. Throws if there are too many timers or activities. */
function applyStep(draft: Draft, result: StepResult, options: DraftOptions): Draft {
  const { state } = result;
  const emitted = [...draft.emitted, ...result.emitted];
  if (state.status !== 'active') {
    const number = draft.lastNumber + 1;
    const dueMs = options.at + options.finalKeptMs;
    const removalTimer: Timer = { id: undefined, dueMs, number, event: undefined };
    return { state, emitted, timers: [removalTimer], activities: [], lastNumber: number };
  }
  const { timers, lastNumber } = applyTimerCommands(draft, result.timers, options);
  if (timers.length > limits.timersPerInstanceMax) {
    const { timersPerInstanceMax: max } = limits;
    throw new Error(`an instance has ${timers.length} timers; the limit is ${max}`);
  }
  return { state, emitted, timers, ...nextActivities(draft.activities, result, lastNumber) };
}

/** Keeps the activities whose states are still active, and numbers the newly started ones. */
function nextActivities(
  before: readonly Activity[],
  { invocations, started: startedActivities }: StepResult,
  previousNumber: number,
): Pick<Draft, 'activities' | 'lastNumber'> {
  if (invocations.length === 0) return { activities: [], lastNumber: previousNumber };
  let lastNumber = previousNumber;
  const activities = before.filter(
    ({ id }) =>
      invocations.includes(id) && !startedActivities.some((activity) => activity.id === id),
  );
  for (const started of startedActivities) activities.push({ ...started, number: ++lastNumber });
  if (activities.length > limits.activitiesPerInstanceMax) {
    const { activitiesPerInstanceMax: max } = limits;
    throw new Error(`an instance has ${activities.length} activities; the limit is ${max}`);
  }
  return { activities, lastNumber };
}

function applyTimerCommands(
  { timers: before, lastNumber: previousNumber }: Draft,
  commands: readonly TimerCommand[],
  { at, rules }: DraftOptions,
): Pick<Draft, 'timers' | 'lastNumber'> {
  let timers = before;
  let lastNumber = previousNumber;
  for (const command of commands) {
    const { id } = command;
    if (command.type === 'cancel' || rules === 1) timers = cancelTimer(timers, id);
    if (command.type === 'cancel') continue;
    const dueMs = at + command.delayMs;
    timers = [...timers, { id, dueMs, number: ++lastNumber, event: command.event }];
  }
  return { timers, lastNumber };
}

/** Cancels the most recently armed timer with this id. */
function cancelTimer(timers: readonly Timer[], id: string | undefined): readonly Timer[] {
  const latest = timers.findLast((timer) => id !== undefined && timer.id === id);
  return latest === undefined ? timers : removeTimer(timers, latest);
}

/** Removes a timer. As in XState, other timers with the same id can then no longer be cancelled. */
function removeTimer(timers: readonly Timer[], removed: Timer): readonly Timer[] {
  const sharesId = ({ id }: Timer) => id !== undefined && id === removed.id;
  const others = timers.filter((timer) => timer !== removed);
  return others.map((timer) => (sharesId(timer) ? { ...timer, id: undefined } : timer));
}
