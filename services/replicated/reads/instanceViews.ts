/** Reads the instances of one server, for queries and watchers. */

import type { MemorySize } from '../../platform/operations/memory/processMemory.js';
import { type PackedState, parseState } from '../model/packing/packedState.js';
import { Rejection } from '../model/rejection.js';
import { addressOf, type Instance } from '../model/state/instance.js';
import {
  type InstanceQuery,
  type InstanceView,
  resolveAddress,
  type VersionTag,
} from '../model/state/instanceCommand.js';
import { InstanceStore } from '../model/state/instanceStore.js';
import type { Catalog } from '../model/state/storedCharts.js';
import type { Interrupter } from '../sandbox/interrupter.js';
import type { StepContext } from '../sandbox/stepContext.js';
import { previewMigration } from '../step/adapting/previewMigration.js';
import { MachineCode } from '../step/machineCode.js';
import {
  type CodeVersions,
  migrationsFrom,
  type VersionCode,
  versionedStateOf,
} from '../step/machineVersions.js';
import { MigrationTimeout, withinTimeLimit } from '../step/timeLimit.js';
import { Watchers } from './changes/changeFeed.js';
import type { InstanceUpdate } from './changes/watchable.js';

export interface ViewsOptions {
  readonly codeVersions: CodeVersions;
  readonly interrupter?: Interrupter | undefined;
  readonly isSimulated?: boolean | undefined;
}

function withReason(state: PackedState, { reason }: Instance): PackedState {
  return reason === undefined ? state : { ...state, error: reason };
}

export class InstanceViews {
  /** Returns what a migration may add to the memory of the instances, if that is limited. */
  getRoom: () => MemorySize | undefined = () => undefined;
  /** Returns the server's present time in ms. No result of an entry may depend on it. */
  wallMs: () => number = () => this.logTimeMs;
  code: MachineCode = new MachineCode(this);
  readonly watchers = new Watchers();
  readonly codeVersions: CodeVersions;
  readonly isSimulated: boolean;
  #store = new InstanceStore();
  /** The timestamp of the most recently applied log entry, in ms. */
  logTimeMs = 0;
  onTransitions: StepContext['onTransitions'];

  /** Whether an entry is being applied. Its results must not depend on this server's speed. */
  isInEntry = false;
  /** Whether this is the leader's view, whose results go into the log. */
  isEvaluating = false;
  readonly interrupter: Interrupter | undefined;
  /** The instances whose migration has timed out here, so that no read or check repeats it. */
  readonly #timeouts = new WeakMap<Instance, { version: number; error: Error }>();

  constructor({ codeVersions, isSimulated = false, interrupter }: ViewsOptions) {
    this.interrupter = interrupter;
    this.codeVersions = codeVersions;
    this.isSimulated = isSimulated;
    this.#store.indexFields(codeVersions.newest.indexes);
  }

  get store(): InstanceStore {
    return this.#store;
  }

  install(store: InstanceStore): void {
    this.#store = store;
    this.watchers.notifyAll(store.revision, (address) => this.updateOf(address));
  }

  /** Frees the instances until the next `install`. Watchers wait, and other reads are rejected. */
  dropStore(): void {
    this.#store = new InstanceStore(this.#store.counters);
    this.#store.isPlaceholder = true;
    this.watchers.recent.reset(this.#store.revision);
  }

  assertReadable(): void {
    if (this.#store.isPlaceholder)
      throw new Rejection('overloaded', 'this server is installing a snapshot; try again later');
  }

  /** Returns this server's code for the log's version. */
  versionCode(): VersionCode {
    return this.code.versionCode();
  }

  /** Throws for an unknown machine or an invalid key. */
  addressOf(query: InstanceQuery): string {
    // During a deploy, a read may name a machine that only this server has.
    const isOwn = !this.isInEntry && this.versionCode().machines.has(query.machine);
    const catalog = isOwn ? this.versionCode() : this.catalog();
    const { machine, key } = resolveAddress(query, catalog.machines);
    return addressOf(machine.name, key);
  }

  /** Returns the names of the machines that the log uses. It is the same on every server. */
  catalog(senderVersion?: number): Catalog {
    return this.#store.charts ?? this.code.versionCode(senderVersion);
  }

  /** Returns the tag for an instance's state, which has its own version unless it is migrated. */
  tagOf(instance: Instance | undefined): VersionTag {
    if (instance === undefined || instance.release >= this.#store.machinesVersion)
      return this.versionTag;
    return { ...this.storedTagOf(instance), ...(this.code.migratesReads && this.versionTag) };
  }

  /** Returns the tag for the result of `storedStateOf`. */
  storedTagOf({ release: machinesVersion, failure }: Instance): VersionTag {
    const isAwaiting =
      machinesVersion < this.#store.machinesVersion &&
      !this.isInEntry &&
      this.code.showsStoredStates &&
      failure?.refusedBy === undefined;
    return isAwaiting
      ? { release: machinesVersion, awaitsMigration: true }
      : { release: machinesVersion };
  }

  storedStateOf(instance: Instance): PackedState {
    return withReason(parseState(instance.text), instance);
  }

  /** The tag that is added to responses. It says which version of the machines the log uses. */
  get versionTag(): VersionTag {
    const { machinesVersion } = this.#store;
    return machinesVersion > 1 ? { release: machinesVersion } : {};
  }

  viewOf(instance: Instance): InstanceView {
    return {
      version: instance.version,
      snapshot: this.#migratedState(instance),
      ...this.tagOf(instance),
    };
  }

  /** Whether states that were produced by machine version `version` need migrating before use. */
  needsMigration(version: number): boolean {
    if (version >= this.#store.machinesVersion || !this.code.migratesReads) return false;
    return migrationsFrom(this.versionCode(), version).length > 0;
  }

  /** Returns an instance if watchers see its text as it is: without an error or a migration. */
  shownAsStored(address: string): Instance | undefined {
    const instance = this.#store.get(address);
    const isCurrent = instance?.release === this.#store.machinesVersion;
    return isCurrent && instance.reason === undefined ? instance : undefined;
  }

  updateOf(address: string): InstanceUpdate {
    const instance = this.#store.get(address);
    const state = instance === undefined ? undefined : this.stateOf(instance);
    const revision = instance?.version ?? this.#store.revision;
    return { version: revision, state, emitted: [], ...this.tagOf(instance) };
  }

  /** Returns monotonic time in ms. It stands still where no time limit applies, as in a search. */
  nowMs(): number {
    return this.interrupter?.nowMs() ?? 0;
  }

  /** Runs the code of `release` for a read or a check of an instance, within its time limit. */
  runCheck<T>(versionCode: VersionCode, instance: Instance, compute: () => T): T {
    const known = this.#timeouts.get(instance);
    if (known?.version === versionCode.version) throw known.error;
    try {
      return withinTimeLimit(this.interrupter, versionCode.stepTimeoutMs, compute);
    } catch (error) {
      if (error instanceof MigrationTimeout)
        this.#timeouts.set(instance, { version: versionCode.version, error });
      throw error;
    }
  }

  #migrate(instance: Instance): PackedState {
    const versionCode = this.versionCode();
    if (!this.needsMigration(instance.release) || instance.failure?.hasTimedOut)
      return parseState(instance.text);
    const { code } = this;
    const context = code.stepContext(0);
    const migrate = (at: number) =>
      code.semantics.migrate(versionCode, versionedStateOf(instance), { ...context, at });
    if (this.isInEntry) return migrate(context.at);
    return previewMigration(parseState(instance.text), (offsetMs) =>
      this.runCheck(versionCode, instance, () => migrate(context.at + offsetMs)),
    );
  }

  #migratedState(instance: Instance): PackedState {
    return withReason(this.#migrate(instance), instance);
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
