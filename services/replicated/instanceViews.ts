/** The read side of the instances: their states in the log's version of the machines. */
import type { Update } from './changes/watchable.js';
import { Watchers } from './changes/watchers.js';
import type { Instance } from './instance.js';
import type { InstanceView, OfRelease } from './instanceCommand.js';
import { limits } from './limits.js';
import { type PackedState, parsedState } from './packing/packedState.js';
import { Population } from './population.js';
import { type Release, type Releases, stateIn } from './releases.js';
import { objectionTo, unfitIn } from './unfit.js';
import type { UpgradeAnswer, UpgradeQuery } from './upgrade.js';
import type { Occasion } from './validation/stepContext.js';

/** The read side of `InstanceSteps`: presents states in the log's version of the machines. */
export class InstanceViews {
  readonly watchers = new Watchers();
  readonly #releases: Releases;
  readonly #isSimulated: boolean;
  #population = new Population();
  /** The latest log time, in ms. */
  protected at = 0;

  constructor(releases: Releases, isSimulated: boolean) {
    this.#releases = releases;
    this.#isSimulated = isSimulated;
  }

  get population(): Population {
    return this.#population;
  }

  /** Replaces all instances with those of a snapshot. */
  become(population: Population): void {
    this.#population = population;
    this.watchers.tellAll(population.version, (address) => this.updateOf(address));
  }

  /**
   * Returns the log's version of the machines, or `fallbackVersion` if the log has none yet. Throws
   * if this server lacks that version.
   */
  release(wanted = this.#releases.own.version): Release {
    return this.#releases.at(this.#population.release || wanted);
  }

  /** Tags a response with the log's version of the machines. */
  get ofRelease(): OfRelease {
    const { release } = this.#population;
    return release > 1 ? { release } : {};
  }

  viewOf(instance: Instance): InstanceView {
    return { version: instance.version, snapshot: this.#stateOf(instance), ...this.ofRelease };
  }

  updateOf(address: string): Update {
    const instance = this.#population.get(address);
    const state = instance === undefined ? undefined : this.#stateToTell(instance);
    const version = instance?.version ?? this.#population.version;
    return { version, state, emitted: [], ...this.ofRelease };
  }

  /** Counts the instances in some pages that the new version cannot resolve. */
  unfitFor({ upgrade, page }: UpgradeQuery): UpgradeAnswer {
    const { version, release, table } = this.#population;
    if (upgrade <= release) return { unfit: {}, version };
    if (!this.#releases.has(upgrade)) {
      const has = `the leader has version ${this.#releases.own.version} of the machines`;
      throw new Error(`${has}: deploy version ${upgrade} to all servers first`);
    }
    const { instances, next } = table.pagesFrom(page, limits.examinedAtOnce);
    const unfit = unfitIn(instances, this.#releases.at(upgrade), this.occasion(this.at, 0));
    return { unfit, version, ...(next === undefined ? {} : { next }) };
  }

  /** Throws if an instance changed after version `since` is incompatible with the upgrade. */
  assertFit(upgrade: number, since: number): void {
    const { rules, table } = this.#population;
    // Servers of the first release skip this check, and all servers must agree.
    if (rules === 1) return;
    const changed = function* () {
      for (const instance of table.instances()) if (instance.version > since) yield instance;
    };
    const unfit = unfitIn(changed(), this.#releases.at(upgrade), this.occasion(this.at, 0));
    const objection = objectionTo(upgrade, unfit);
    if (objection !== undefined) throw new Error(objection);
  }

  protected occasion(at: number, seed: number): Occasion {
    return { at, seed, isSimulated: this.#isSimulated };
  }

  #stateOf(instance: Instance): PackedState {
    const state = stateIn(this.release(), instance, this.occasion(this.at, 0));
    return instance.reason === undefined ? state : { ...state, error: instance.reason };
  }

  /** A watcher must not interrupt `apply`, so a failed migration is reported as an error state. */
  #stateToTell(instance: Instance): PackedState {
    try {
      return this.#stateOf(instance);
    } catch (error) {
      return { ...parsedState(instance.text), status: 'error', error: (error as Error).message };
    }
  }
}
