/**
 * The server side of an upgrade of the machines.
 *
 * Under version 4 of the step semantics, every instance is adapted to the new machines
 * (`instanceUpgrade.ts`), because an idle instance may gain a timer or an invocation. The work is
 * spread over log entries, so that no server blocks. Each tick entry adapts the next few instances
 * in the table, and a step adapts its own instance first. `store.upgradedFrom` is set until all are
 * adapted. Under earlier semantics, only the state is migrated, at the instance's next step.
 */
import { CannotApply } from '../../actors/applying/stateMachine.js';
import { supports } from '../../actors/capabilities.js';
import type { Draft, DraftOptions } from './instanceDraft.js';
import {
  hostedMachineOf,
  MissingState,
  type ReleaseChange,
  upgradeDraft,
} from './instanceUpgrade.js';
import { type MachineRelease, migratedStateOf, type Releases } from './machineVersions.js';
import { parseState } from './packing/packedState.js';
import { olderServerReason } from './runInSandbox.js';
import { actorSystemRules } from './semanticsVersions.js';
import { type Instance, parseAddress } from './state/instance.js';
import type { InstanceStore } from './state/instanceStore.js';
import { endOfRehearsal } from './timeouts/rehearsal.js';
import { MigrationTimeout } from './timeouts/timeLimit.js';
import { IncompatibilityList, type UpgradeCheckResult, type UpgradeQuery } from './upgrade.js';

/** How many instances one query checks, or one log entry upgrades. Rounded up to whole pages. */
const instancesPerBatch = 256;

/**
 * The maximum number of recently changed instances that get a full check when the upgrade is
 * applied. To avoid blocking, the others get only a check of their state, and are marked as failed
 * later if they cannot be adapted.
 */
const recheckedMax = 1_000;

export interface UpgraderHost {
  readonly releases: Releases;
  getStore(): InstanceStore;
  draftOptions(): DraftOptions;
  store(draft: Draft): void;
  forget(instance: Instance): void;
  /** Runs the code of `release` for an instance outside any log entry, within its time limit. */
  runCheck(release: MachineRelease, instance: Instance, compute: () => void): void;
  /** Runs the machines' code for an instance as a step of the current log entry. */
  runStep<T>(instance: Instance, compute: () => T): T;
  /** Marks an instance as failed because it could not be adapted, despite the earlier check. */
  fail(instance: Instance, error: Error): void;
}

export class Upgrader {
  readonly #host: UpgraderHost;
  /**
   * The first table page that may hold an instance that is not adapted yet. Undefined if all such
   * instances are in migrating shards. This is a local hint: starting from page 0 gives the same
   * result.
   */
  #nextPage: number | undefined = 0;
  #hasSkippedInstances = false;

  constructor(host: UpgraderHost) {
    this.#host = host;
  }

  get isAdapting(): boolean {
    return this.#host.getStore().upgradedFrom > 0 && this.#nextPage !== undefined;
  }

  /** Restarts the search for instances to upgrade. Call it after a shard move or a restore. */
  rescan(): void {
    this.#nextPage = 0;
    this.#hasSkippedInstances = false;
  }

  /** Continues the search where another upgrader of the same instances stands. */
  continueFrom(other: Upgrader): void {
    this.#nextPage = other.#nextPage;
    this.#hasSkippedInstances = other.#hasSkippedInstances;
  }

  /** Scans one batch of the table for instances that are incompatible with the new version. */
  check({ upgrade, page }: UpgradeQuery): UpgradeCheckResult {
    const { releases } = this.#host;
    const { version, release, rules, table } = this.#host.getStore();
    if (upgrade <= release)
      return { unfit: {}, version, ...(this.isAdapting && { isAdapting: true }) };
    if (!releases.has(upgrade)) {
      const reason = `the leader has version ${releases.newest.version} of the machines`;
      throw new Error(`${reason}: deploy version ${upgrade} to all servers first`);
    }
    const { instances, next } = table.pagesFrom(page, instancesPerBatch);
    const target = releases.get(upgrade);
    const names = release === 0 ? [] : [...releases.get(release).machines.keys()];
    const removed = names.find((name) => !target.machines.has(name));
    if (removed !== undefined && !supports(rules, 'versionedOptions'))
      throw new Error(`the machine ${removed} cannot be removed while ${olderServerReason}`);
    const { obstacles, hasTimedOut } = findIncompatibilities(instances, (instance) =>
      this.#host.runCheck(target, instance, () => this.#tryAdapting(instance, target)),
    );
    const { unfit, keys } = obstacles;
    return { unfit, keys, version, ...(next === undefined || hasTimedOut ? {} : { next }) };
  }

  /**
   * Switches the log to `version`. Throws if an instance that has changed since the store version
   * `since` is incompatible.
   */
  begin(version: number, since: number | undefined): void {
    const store = this.#host.getStore();
    const { rules, table } = store;
    // Skip the check under step semantics 1, to agree with raftchart 0.1.0, which has no check.
    if (since !== undefined && rules > 1) {
      const target = this.#host.releases.get(version);
      const changedInstances = [...table.instances()].filter(
        (instance) => instance.version > since,
      );
      let budget = rules >= actorSystemRules ? recheckedMax : 0;
      const { obstacles } = findIncompatibilities(changedInstances, (instance) => {
        const tryUpgrade = budget-- > 0 ? this.#tryAdapting : this.#tryMigrating;
        this.#host.runStep(instance, () => tryUpgrade(instance, target));
      });
      const problem = obstacles.describe(version);
      if (problem !== undefined) throw new Error(problem);
    }
    if (rules >= actorSystemRules) store.upgradedFrom ||= store.release;
    store.release = version;
    this.rescan();
  }

  /** Adapts the next batch of instances, if an upgrade is in progress. */
  sweep(): void {
    if (!this.isAdapting) return;
    const store = this.#host.getStore();
    for (let count = 0; this.#nextPage !== undefined; ) {
      const { instances, next } = store.table.pagesFrom(this.#nextPage, 1);
      const outdated = instances.filter((instance) => this.#isOutdated(instance));
      const servedInstances = outdated.filter(({ address }) => store.isServed(address));
      const isFull = count >= instancesPerBatch || (count > 0 && store.isOverBudget);
      if (servedInstances.length > 0 && isFull) return;
      for (const { address } of servedInstances) this.adapt(address);
      count += servedInstances.length;
      this.#hasSkippedInstances ||= servedInstances.length < outdated.length;
      this.#nextPage = next;
    }
    if (!this.#hasSkippedInstances) store.upgradedFrom = 0;
  }

  /** Upgrades one instance if the upgrade has not reached it yet. Returns true if it did so. */
  adapt(address: string | undefined): boolean {
    const store = this.#host.getStore();
    if (store.upgradedFrom === 0 || address === undefined) return false;
    const instance = store.get(address);
    if (instance === undefined || !this.#isOutdated(instance) || !store.isServed(address))
      return false;
    // Look up the versions outside the `try`, because a server that lacks one of them must stop.
    const release = this.#host.releases.get(store.release);
    const previous = this.#previousReleaseOf(instance);
    if (isLeftBehind(instance, release)) {
      this.#host.forget(instance);
      return true;
    }
    try {
      const upgrade = () =>
        upgradeDraft({ previous, release }, instance, this.#host.draftOptions());
      this.#host.store(this.#host.runStep(instance, upgrade));
    } catch (cause) {
      if (cause === endOfRehearsal) throw cause;
      const problem = reasonOf(cause) ?? 'the new chart lacks its state';
      const reason = `version ${release.version} cannot take it over: ${problem}`;
      this.#host.fail(instance, new Error(reason, { cause }));
    }
    return true;
  }

  /**
   * Adapts all instances at once and outside the log, and forgets those that cannot follow. Only
   * the development server may do so, since it has no peers. Returns them, each with its error.
   */
  convert(change: ReleaseChange): readonly (readonly [Instance, unknown])[] {
    const store = this.#host.getStore();
    if (store.release === 0) return [];
    const options = this.#host.draftOptions();
    store.release = change.release.version;
    const unfit: [Instance, unknown][] = [];
    for (const instance of Array.from(store.table.instances())) {
      try {
        const draft = upgradeDraft(change, instance, { ...options, lastNumber: store.lastNumber });
        const isSame =
          instance.release === store.release &&
          instance.text === draft.text &&
          describePendingWork(instance) === describePendingWork(draft);
        if (!isSame) this.#host.store(draft);
      } catch (error) {
        if (!isLeftBehind(instance, change.release)) unfit.push([instance, error]);
        this.#host.forget(instance);
      }
    }
    return unfit;
  }

  #isOutdated({ release, failure }: Instance): boolean {
    const store = this.#host.getStore();
    return release < store.release && failure?.refusedBy !== store.release;
  }

  /** Returns the machine version under which an instance last ran. Its state may be even older. */
  #previousReleaseOf(instance: Instance): MachineRelease {
    const { upgradedFrom, release } = this.#host.getStore();
    return this.#host.releases.get(Math.max(instance.release, upgradedFrom || release));
  }

  readonly #tryAdapting = (instance: Instance, release: MachineRelease): void => {
    const options = this.#host.draftOptions();
    if (isLeftBehind(instance, release)) return;
    if (options.rules < actorSystemRules) this.#tryMigrating(instance, release);
    const draft = upgradeDraft(
      { previous: this.#previousReleaseOf(instance), release },
      instance,
      options,
    );
    if (
      options.rules >= actorSystemRules ||
      describePendingWork(draft) === describePendingWork(instance)
    )
      return;
    throw new Error(`its timers or invocations must change, but ${olderServerReason}`);
  };

  /** Checks only that the state can be migrated, as version 2 of the step semantics does. */
  readonly #tryMigrating = (instance: Instance, release: MachineRelease): void => {
    const { stepContext, rules } = this.#host.draftOptions();
    if (isLeftBehind(instance, release)) return;
    const hosted = hostedMachineOf(release, instance.address);
    if (!hosted.hasState(migratedStateOf(release, instance, stepContext, rules))) {
      throw new MissingState();
    }
  };
}

/** Whether an instance has finished and its machine is removed. An upgrade then drops it. */
export function isLeftBehind(
  { address, text }: Pick<Instance, 'address' | 'text'>,
  release: MachineRelease,
): boolean {
  return !release.machines.has(parseAddress(address).machine) && parseState(text).status === 'done';
}

/** Tries each instance. Stops after one that times out, because all others may take as long. */
function findIncompatibilities(
  instances: readonly Instance[],
  tryUpgrade: (instance: Instance) => void,
) {
  const obstacles = new IncompatibilityList();
  for (const instance of instances) {
    try {
      tryUpgrade(instance);
    } catch (error) {
      if (error instanceof CannotApply) throw error;
      const { machine, key } = parseAddress(instance.address);
      const subject = `${machine} in ${JSON.stringify(parseState(instance.text).value)}`;
      const reason = reasonOf(error);
      obstacles.add(reason === undefined ? subject : `${subject}\n${reason}`, 1, [key]);
      if (error instanceof MigrationTimeout) return { obstacles, hasTimedOut: true };
    }
  }
  return { obstacles, hasTimedOut: false };
}

/** Returns why an instance cannot be adapted, or undefined if the new chart lacks its state. */
export function reasonOf(thrown: unknown): string | undefined {
  if (thrown instanceof MissingState) return undefined;
  return (thrown instanceof Error ? thrown.message : String(thrown)).slice(0, 300);
}

/** Describes an instance's timers and activities, to detect whether an upgrade changes them. */
function describePendingWork(
  instance: Pick<Instance, 'timers' | 'activities' | 'failure'>,
): string {
  const { timers, activities } = instance.failure ?? instance;
  const timerParts = timers.flatMap(({ event, dueMs }) =>
    event === undefined ? [] : [[event, dueMs]],
  );
  const parts = [...timerParts, ...activities.map(({ id, source }) => [id, source])];
  return parts
    .map((part) => JSON.stringify(part))
    .sort()
    .join();
}
