/** The instances of a server, and how it tells them: as the machines of its log have them. */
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

export class InstanceViews {
  readonly watchers = new Watchers();
  readonly #releases: Releases;
  readonly #isSimulated: boolean;
  #population = new Population();
  /** Log time as it was last told, ms. */
  protected at = 0;

  constructor(releases: Releases, isSimulated: boolean) {
    this.#releases = releases;
    this.#isSimulated = isSimulated;
  }

  get population(): Population {
    return this.#population;
  }

  /** Everything is as a snapshot says. */
  become(population: Population): void {
    this.#population = population;
    this.watchers.tellAll(population.version, (address) => this.updateOf(address));
  }

  /**
   * The machines that the log is at; before its first command those that the command is for. Throws
   * where this server has not got them.
   */
  release(wanted = this.#releases.own.version): Release {
    return this.#releases.at(this.#population.release || wanted);
  }

  /** By which machines the states are that are told. */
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

  /** The instances of some pages that an upgrade could not take along. */
  unfitFor({ upgrade, page }: UpgradeQuery): UpgradeAnswer {
    const { version, release, table } = this.#population;
    if (upgrade <= release) return { unfit: {}, version };
    if (!this.#releases.has(upgrade)) {
      const has = `the leader has version ${this.#releases.own.version} of the machines`;
      throw new Error(`${has}: give all servers version ${upgrade} first`);
    }
    const { instances, next } = table.pagesFrom(page, limits.examinedAtOnce);
    const unfit = unfitIn(instances, this.#releases.at(upgrade), this.occasion(this.at, 0));
    return { unfit, version, ...(next === undefined ? {} : { next }) };
  }

  /** Throws where instances that have changed since cannot be taken along by an upgrade. */
  assertFit(upgrade: number, since: number): void {
    const { rules, table } = this.#population;
    // Servers of the first release do not look at them.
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

  /** Whoever watches must not stop what is applied: that a state cannot be had is told as one. */
  #stateToTell(instance: Instance): PackedState {
    try {
      return this.#stateOf(instance);
    } catch (error) {
      return { ...parsedState(instance.text), status: 'error', error: (error as Error).message };
    }
  }
}
