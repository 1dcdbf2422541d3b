/** Reads the instances of one server, for queries and watchers. */
import { Watchers } from './changes/changeFeed.js';
import type { InstanceUpdate } from './changes/watchable.js';
import {
  type MachineRelease,
  migratedStateOf,
  migrationsFrom,
  type Releases,
} from './machineVersions.js';
import { type PackedState, parseState } from './packing/packedState.js';
import { actorSystemRules } from './semanticsVersions.js';
import type { Instance } from './state/instance.js';
import type { InstanceView, ReleaseTag } from './state/instanceCommand.js';
import { InstanceStore } from './state/instanceStore.js';
import type { Interrupter } from './timeouts/interrupter.js';
import { MigrationTimeout, withinTimeLimit } from './timeouts/timeLimit.js';
import type { StepContext } from './validation/stepContext.js';

export class InstanceViews {
  readonly watchers = new Watchers();
  readonly #releases: Releases;
  readonly #isSimulated: boolean;
  #store = new InstanceStore();
  /** The timestamp of the most recently applied log entry, in ms. */
  logTimeMs = 0;
  onTransitions: StepContext['onTransitions'];

  /** Whether an entry is being applied. Its results must not depend on this server's speed. */
  isInEntry = false;
  readonly #interrupter: Interrupter | undefined;
  /** The instances whose migration has timed out here, so that no read or check repeats it. */
  readonly #timeouts = new WeakMap<Instance, { release: MachineRelease; error: Error }>();

  constructor(releases: Releases, isSimulated: boolean, interrupter: Interrupter | undefined) {
    this.#interrupter = interrupter;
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
   * Throws if this server lacks the code of that version.
   */
  release(fallbackVersion = this.#releases.newest.version): MachineRelease {
    return this.#releases.get(this.#store.release || fallbackVersion);
  }

  /** The tag that is added to responses. It says which version of the machines the log uses. */
  get releaseTag(): ReleaseTag {
    const { release } = this.#store;
    return release > 1 ? { release } : {};
  }

  viewOf(instance: Instance): InstanceView {
    return {
      version: instance.version,
      snapshot: this.#migratedState(instance),
      ...this.releaseTag,
    };
  }

  /** Whether states that were produced by machine version `version` need migrating before use. */
  needsMigration(version: number): boolean {
    return version < this.#store.release && migrationsFrom(this.release(), version).length > 0;
  }

  updateOf(address: string): InstanceUpdate {
    const instance = this.#store.get(address);
    const state = instance === undefined ? undefined : this.stateOf(instance);
    const version = instance?.version ?? this.#store.version;
    return { version, state, emitted: [], ...this.releaseTag };
  }

  protected stepContext(logTimeMs: number, seed: number): StepContext {
    const { onTransitions } = this;
    return { at: logTimeMs, seed, isSimulated: this.#isSimulated, onTransitions };
  }

  /** Runs the code of `release` for a read or a check of an instance, within its time limit. */
  protected runCheck<T>(release: MachineRelease, instance: Instance, compute: () => T): T {
    const known = this.#timeouts.get(instance);
    if (known?.release === release) throw known.error;
    try {
      return withinTimeLimit(this.#interrupter, release.stepTimeoutMs, compute);
    } catch (error) {
      if (error instanceof MigrationTimeout) this.#timeouts.set(instance, { release, error });
      throw error;
    }
  }

  #migrate(instance: Instance): PackedState {
    const release = this.release();
    if (!this.needsMigration(instance.release) || instance.failure?.hasTimedOut)
      return parseState(instance.text);
    const rules = Math.max(this.#store.rules, actorSystemRules);
    const migrate = () =>
      migratedStateOf(release, instance, this.stepContext(this.logTimeMs, 0), rules);
    return this.isInEntry ? migrate() : this.runCheck(release, instance, migrate);
  }

  #migratedState(instance: Instance): PackedState {
    const state = this.#migrate(instance);
    return instance.reason === undefined ? state : { ...state, error: instance.reason };
  }

  /**
   * Returns the state that watchers see. If its migration throws, returns an error state. With
   * `throwsOnTimeout`, a timeout is thrown instead, so that a scan does not wait for many of them.
   */
  stateOf(instance: Instance, throwsOnTimeout = false): PackedState {
    try {
      return this.#migratedState(instance);
    } catch (error) {
      if (throwsOnTimeout && error instanceof MigrationTimeout) throw error;
      return { ...parseState(instance.text), status: 'error', error: (error as Error).message };
    }
  }
}
