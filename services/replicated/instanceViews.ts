/** The read side of the instances: their states in the log's version of the machines. */
import type { InstanceUpdate } from './changes/watchable.js';
import { Watchers } from './changes/watchers.js';
import { type PackedState, parseState } from './packing/packedState.js';
import { type MachineRelease, migratedStateOf, type Releases } from './releases.js';
import { limits } from './sandbox/limits.js';
import type { Instance } from './state/instance.js';
import type { InstanceView, ReleaseTag } from './state/instanceCommand.js';
import { InstanceStore } from './state/instanceStore.js';
import {
  countIncompatible,
  type UpgradeCheckResult,
  type UpgradeQuery,
  upgradeProblem,
} from './upgrade.js';
import type { StepContext } from './validation/stepContext.js';

/** The base class of `InstanceSteps`. */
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
   * Returns the log's version of the machines, or `fallbackVersion` if the log has none yet. Throws
   * if this server lacks that version.
   */
  release(fallbackVersion = this.#releases.newest.version): MachineRelease {
    return this.#releases.get(this.#store.release || fallbackVersion);
  }

  /** Tags a response with the log's version of the machines. */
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

  /** Counts the instances in some pages that the new version cannot resolve. */
  checkUpgrade({ upgrade, page }: UpgradeQuery): UpgradeCheckResult {
    const { version, release, table } = this.#store;
    if (upgrade <= release) return { unfit: {}, version };
    if (!this.#releases.has(upgrade)) {
      const reason = `the leader has version ${this.#releases.newest.version} of the machines`;
      throw new Error(`${reason}: deploy version ${upgrade} to all servers first`);
    }
    const { instances, next } = table.pagesFrom(page, limits.upgradeCheckBatchSize);
    const incompatible = countIncompatible(
      instances,
      this.#releases.get(upgrade),
      this.stepContext(this.logTimeMs, 0),
    );
    return { unfit: incompatible, version, ...(next === undefined ? {} : { next }) };
  }

  /** Throws if an instance changed after version `since` is incompatible with the upgrade. */
  assertUpgradable(upgrade: number, since: number): void {
    const { rules, table } = this.#store;
    // Servers of the first release skip this check, and all servers must agree.
    if (rules === 1) return;
    const changed = function* () {
      for (const instance of table.instances()) if (instance.version > since) yield instance;
    };
    const incompatible = countIncompatible(
      changed(),
      this.#releases.get(upgrade),
      this.stepContext(this.logTimeMs, 0),
    );
    const problem = upgradeProblem(upgrade, incompatible);
    if (problem !== undefined) throw new Error(problem);
  }

  protected stepContext(logTimeMs: number, seed: number): StepContext {
    return { at: logTimeMs, seed, isSimulated: this.#isSimulated };
  }

  #stateOf(instance: Instance): PackedState {
    const state = migratedStateOf(this.release(), instance, this.stepContext(this.logTimeMs, 0));
    return instance.reason === undefined ? state : { ...state, error: instance.reason };
  }

  /** A watcher must not interrupt `apply`, so a failed migration is reported as an error state. */
  #stateForWatchers(instance: Instance): PackedState {
    try {
      return this.#stateOf(instance);
    } catch (error) {
      return { ...parseState(instance.text), status: 'error', error: (error as Error).message };
    }
  }
}
