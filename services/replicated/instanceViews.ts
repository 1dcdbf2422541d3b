/** Reads the instances of one server, for queries and watchers. */
import { Watchers } from './changes/changeFeed.js';
import type { InstanceUpdate } from './changes/watchable.js';
import { type MachineRelease, migratedStateOf, type Releases } from './machineVersions.js';
import { type PackedState, parseState } from './packing/packedState.js';
import type { Instance } from './state/instance.js';
import type { InstanceView, ReleaseTag } from './state/instanceCommand.js';
import { InstanceStore } from './state/instanceStore.js';
import type { StepContext } from './validation/stepContext.js';

export class InstanceViews {
  readonly watchers = new Watchers();
  readonly #releases: Releases;
  readonly #isSimulated: boolean;
  #store = new InstanceStore();
  /** The timestamp of the most recently applied log entry, in ms. */
  logTimeMs = 0;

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
    return version < this.#store.release && this.release().migrate !== undefined;
  }

  updateOf(address: string): InstanceUpdate {
    const instance = this.#store.get(address);
    const state = instance === undefined ? undefined : this.stateOf(instance);
    const version = instance?.version ?? this.#store.version;
    return { version, state, emitted: [], ...this.releaseTag };
  }

  protected stepContext(logTimeMs: number, seed: number): StepContext {
    return { at: logTimeMs, seed, isSimulated: this.#isSimulated };
  }

  #migratedState(instance: Instance): PackedState {
    const state = migratedStateOf(this.release(), instance, this.stepContext(this.logTimeMs, 0));
    return instance.reason === undefined ? state : { ...state, error: instance.reason };
  }

  /** Returns the state that watchers see. If its migration throws, returns an error state. */
  stateOf(instance: Instance): PackedState {
    try {
      return this.#migratedState(instance);
    } catch (error) {
      return { ...parseState(instance.text), status: 'error', error: (error as Error).message };
    }
  }
}
