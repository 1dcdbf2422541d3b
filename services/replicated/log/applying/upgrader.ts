/**
 * The server side of an upgrade of the machines.
 *
 * Every instance is adapted to the new machines (`adaptInstance.ts`), because an idle instance may
 * gain a timer or an invocation. The work is spread over log entries, so that no server blocks.
 * Each tick entry adapts the next few instances in the table, and a step adapts its own instance
 * first. `store.upgradedFrom` is set until all are adapted.
 */

import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import type { MemorySize } from '../../../platform/operations/memory/processMemory.js';
import { parseState } from '../../model/packing/packedState.js';
import { Rejection } from '../../model/rejection.js';
import { type Instance, parseAddress } from '../../model/state/instance.js';
import { type InstanceStore, workOf } from '../../model/state/instanceStore.js';
import {
  type Activation,
  type Catalog,
  recordedAt,
  StoredCharts,
} from '../../model/state/storedCharts.js';
import type { ComputedDraft, Draft } from '../../model/stepResult.js';
import {
  hostedMachineOf,
  upgradeDraft,
  type VersionChange,
} from '../../step/adapting/adaptInstance.js';
import {
  assertKeepsConversions,
  type ParkedEvent,
  parkedEventsOf,
} from '../../step/adapting/droppedConversions.js';
import type { UpgradeCheckResult, UpgradeQuery } from '../../step/adapting/fitCheck.js';
import { FitCheck, reasonOf, type StoredInstance } from '../../step/adapting/fitCheck.js';
import { growthOf } from '../../step/adapting/migrationGrowth.js';
import { chartSetOf, previousCodeOf } from '../../step/adapting/skeleton.js';
import type { DraftOptions } from '../../step/evaluation/instanceDraft.js';
import {
  type CodeVersions,
  type VersionCode,
  versionedStateOf,
} from '../../step/machineVersions.js';
import {
  Backpressure,
  endOfSpeculation,
  MissingState,
  type Step,
  StepTimeout,
  upgradeEvent,
} from '../../step/stepRunner.js';
import { unlabelledSteps } from '../stepSemanticsOf.js';

/** How many instances one log entry upgrades. Rounded up to whole pages. */
const instancesPerBatch = 256;

/**
 * The maximum number of recently changed instances that get a full check when the upgrade is
 * applied. To avoid blocking, the others get only a check of their state, and are marked as failed
 * later if they cannot be adapted.
 */
const recheckedMax = 1_000;

export interface SweepPosition {
  /**
   * The first table page that may hold an instance that is not adapted yet. Undefined if all such
   * instances are in migrating shards. This is a local hint: starting from page 0 gives the same
   * result.
   */
  nextPage: number | undefined;
  hasSkippedInstances: boolean;
}

export interface UpgraderHost {
  readonly position: SweepPosition;
  readonly codeVersions: CodeVersions;
  /** See `InstanceViews.nowMs`. */
  readonly nowMs: () => number;
  getStore(): InstanceStore;
  /** Returns what a migration may add to the memory of the instances. */
  getRoom(): MemorySize | undefined;
  draftOptions(): DraftOptions;
  store(draft: Draft): void;
  forget(instance: Instance): void;
  /** Runs the code of `release` for an instance outside any log entry, within its time limit. */
  runCheck<T>(versionCode: VersionCode, instance: Instance, compute: () => T): T;
  runStep<T>(step: Step, compute: () => T): T;
  /** Resumes an instance whose only failure was that earlier charts could not adapt it. */
  restore(instance: Instance): void;
  /** Marks an instance as failed because it could not be adapted, despite the earlier check. */
  fail(instance: Instance, error: Error): void;
}

export class Upgrader {
  protected readonly host: UpgraderHost;

  constructor(host: UpgraderHost) {
    this.host = host;
  }

  get isAdapting(): boolean {
    return this.host.getStore().upgradedFrom > 0 && this.host.position.nextPage !== undefined;
  }

  /** Restarts the search for instances to upgrade. Call it after a shard move or a restore. */
  rescan(): void {
    this.host.position.nextPage = 0;
    this.host.position.hasSkippedInstances = false;
  }

  /** Scans one batch of the table for instances that are incompatible with the new version. */
  check({ upgrade, page }: UpgradeQuery): UpgradeCheckResult {
    const [store, check] = [this.host.getStore(), new FitCheck()];
    const { revision } = store;
    if (upgrade <= store.machinesVersion)
      return { unfit: {}, version: revision, ...(this.isAdapting && { isAdapting: true }) };
    const target = this.targetOf(upgrade);
    const trial = (instance: Instance): MemorySize => this.tryInstance(instance, target);
    const next = check.addSlice(store, { page }, trial, this.host.nowMs);
    return {
      ...check.findings(),
      version: revision,
      room: this.host.getRoom(),
      ...(next && { next }),
    };
  }

  /** Throws if an instance does not fit `target`. Returns its growth. */
  tryInstance(instance: Instance, target: VersionCode): MemorySize {
    const adapted = this.host.runCheck(target, instance, () => this.tryAdapting(instance, target));
    return growthOf(instance, adapted);
  }

  protected targetOf(version: number): VersionCode {
    const { codeVersions } = this.host;
    if (codeVersions.has(version)) return codeVersions.get(version);
    const reason = `the leader has version ${codeVersions.newest.version} of the machines`;
    throw new Rejection('invalid', `${reason}: deploy version ${version} to all servers first`);
  }

  /**
   * Switches the log to `version`. Throws if an instance that has changed since the revision
   * `since` is incompatible.
   */
  begin(version: number, since: number | undefined): void {
    const { lastNumber, semanticsLevel } = this.host.getStore();
    const step = { address: '', event: upgradeEvent, seed: 0, base: undefined, lastNumber };
    const set = this.host.runStep(step, () =>
      recordedAt(semanticsLevel, chartSetOf(this.targetOf(version))),
    );
    if (since !== undefined) this.recheck(this.host.codeVersions.codeFor(version), version, since);
    this.activate({ set, release: version, adapts: true });
  }

  /** `target` is this server's code for `version`. */
  protected recheck(target: VersionCode, version: number, since: number): void {
    const { table } = this.host.getStore();
    const changed = [...table.instances()].filter((it) => it.version > since);
    let count = 0;
    const trial = (instance: Instance): false => {
      const isFull = count++ < this.recheckedMax;
      this.#runStep(instance, () => {
        if (isFull) this.tryAdapting(instance, target);
        else this.tryMigrating(instance, target);
      });
      return false;
    };
    const check = new FitCheck((error) => {
      if (error instanceof CannotApply || error instanceof Backpressure) throw error;
      return this.isTimeout(error);
    });
    for (const instance of changed) check.add(instance, trial);
    const problem = check.refusalOf(version);
    if (problem !== undefined) throw new Rejection('unfit', problem);
  }

  protected get recheckedMax(): number {
    return recheckedMax;
  }

  protected isTimeout(error: unknown): boolean {
    return error instanceof StepTimeout;
  }

  /** Switches the log to other charts. */
  activate({ set, release: machinesVersion, adapts, relabels }: Activation): void {
    const store = this.host.getStore();
    if (relabels) {
      store.charts = new StoredCharts({ ...store.charts!.packed, active: set });
      return;
    }
    const isInUse = store.upgradedFrom === 0 && [0, set.version].includes(store.machinesVersion);
    store.charts = store.charts?.with(set) ?? StoredCharts.first(set, isInUse);
    if (adapts) store.upgradedFrom ||= store.machinesVersion;
    store.machinesVersion = machinesVersion;
    this.rescan();
  }

  /** A step without `base` is only a trial. */
  #runStep<T>(instance: Instance, compute: () => T, base?: Instance, isSweep = false): T {
    const store = this.host.getStore();
    const [{ address, version: seed }, { lastNumber }] = [instance, store];
    store.work += workOf(instance);
    const step = { address, event: upgradeEvent, seed, base, lastNumber, isSweep };
    return this.host.runStep(step, compute);
  }

  /** Adapts the next batch of instances, if an upgrade is in progress. */
  sweep(): void {
    if (!this.isAdapting) return;
    const store = this.host.getStore();
    for (let count = 0; this.host.position.nextPage !== undefined;) {
      const { instances, next } = store.table.pagesFrom(this.host.position.nextPage, 1);
      const outdated = instances.filter((instance) => this.#isOutdated(instance));
      const servedInstances = outdated.filter(({ address }) => store.isServed(address));
      const isFull = count >= instancesPerBatch || (count > 0 && store.isOverBudget);
      if (servedInstances.length > 0 && isFull) return;
      for (const { address } of servedInstances)
        if (this.tryAdapt(address, true) === 'waits') return;
      count += servedInstances.length;
      this.host.position.hasSkippedInstances ||= servedInstances.length < outdated.length;
      this.host.position.nextPage = next;
    }
    if (!this.host.position.hasSkippedInstances) store.upgradedFrom = 0;
  }

  /** Like `adapt`, but says whether the instance must wait instead of throwing. */
  tryAdapt(address: string, isSweep = false): 'adapted' | 'needless' | 'waits' {
    try {
      return this.adapt(address, isSweep) ? 'adapted' : 'needless';
    } catch (error) {
      if (error instanceof Backpressure) return 'waits';
      throw error;
    }
  }

  /**
   * Upgrades one instance if the upgrade has not reached it yet. Returns true if it did so. Throws
   * {@link Backpressure} if the step must wait.
   */
  adapt(address: string | undefined, isSweep = false): boolean {
    const { codeVersions } = this.host;
    const store = this.host.getStore();
    if (store.upgradedFrom === 0 || address === undefined) return false;
    const instance = store.get(address);
    if (instance === undefined || !this.#isOutdated(instance) || !store.isServed(address))
      return false;
    const { charts } = store;
    // Without stored charts, a server that lacks one of the two versions must stop here.
    const versionCode = charts
      ? codeVersions.codeFor(store.machinesVersion)
      : codeVersions.get(store.machinesVersion);
    if (charts === undefined) previousCodeOf(instance, store, codeVersions);
    if (isLeftBehind(instance, charts ?? versionCode)) {
      this.host.forget(instance);
      return true;
    }
    try {
      const upgrade = (): Draft => {
        if (instance.release < versionCode.version)
          assertKeepsConversions(instance, charts, versionCode);
        const previous = previousCodeOf(instance, store, codeVersions);
        const options = optionsFor(instance, charts, this.host.draftOptions());
        return upgradeDraft({ previous, versionCode }, instance, options);
      };
      this.host.store(this.#runStep(instance, upgrade, instance, isSweep));
      const { refusedBy, event } = instance.failure ?? {};
      const hasNoOtherFailure = Object(event).type === upgradeEvent.type;
      if (refusedBy === store.machinesVersion && hasNoOtherFailure)
        this.host.restore(store.get(address)!);
    } catch (cause) {
      if (cause === endOfSpeculation || (charts && cause instanceof Backpressure)) throw cause;
      const problem = reasonOf(cause) ?? 'the new chart lacks its state';
      const reason = `version ${store.machinesVersion} cannot take it over: ${problem}`;
      this.host.fail(instance, new Rejection('unfit', reason, { cause }));
    }
    return true;
  }

  #isOutdated(instance: Instance): boolean {
    const { machinesVersion, charts } = this.host.getStore();
    const { refusedBy, refusedByCharts } = instance.failure ?? {};
    if (charts === undefined)
      return instance.release < machinesVersion && refusedBy !== machinesVersion;
    if (refusedBy !== undefined) return refusedByCharts !== charts.deployId;
    return instance.release !== machinesVersion || !charts.hasActiveLayout(instance);
  }

  protected tryAdapting(instance: Instance, versionCode: VersionCode): Draft | undefined {
    const [{ codeVersions }, store] = [this.host, this.host.getStore()];
    const parked = parkedEventsOf(store, instance.address);
    return adaptCopy(
      instance,
      parked,
      store,
      { codeVersions, versionCode },
      this.host.draftOptions(),
    );
  }

  /** Checks only that the state can be migrated. */
  protected tryMigrating(instance: Instance, versionCode: VersionCode): void {
    const { stepContext, semantics } = this.host.draftOptions();
    if (isLeftBehind(instance, versionCode)) return;
    const hosted = hostedMachineOf(versionCode, instance.address);
    const state = semantics.migrateForStep(versionCode, versionedStateOf(instance), stepContext);
    if (!hosted.hasState(state)) throw new MissingState();
  }
}

/** Whether an instance has finished and its machine is removed. An upgrade then drops it. */
function isLeftBehind({ address, text }: StoredInstance, catalog: Catalog): boolean {
  return !catalog.machines.has(parseAddress(address).machine) && parseState(text).status === 'done';
}

/**
 * An instance whose stored chart has no action labels is adapted as at feature level 8, and one
 * whose chart has no fields skips the refusals of level 10. So a check stays valid if the level
 * rises before the instance is adapted.
 */
function optionsFor(
  instance: StoredInstance,
  charts: StoredCharts | undefined,
  options: DraftOptions,
): DraftOptions {
  const { actions, fields } = charts?.chartOf(instance) ?? {};
  if (!options.semantics.entersStates || fields) return options;
  const semantics = actions ? { ...options.semantics, refusesGuesses: false } : unlabelledSteps;
  return { ...options, semantics, stepContext: { ...options.stepContext, checksDelays: false } };
}

/** Throws if an instance cannot be adapted. Returns undefined if it would be dropped. */
export function adaptCopy(
  instance: StoredInstance,
  parked: readonly ParkedEvent[] | undefined,
  group: Pick<InstanceStore, 'upgradedFrom' | 'machinesVersion' | 'charts'>,
  {
    codeVersions,
    versionCode,
    onAdapted,
  }: Omit<VersionChange, 'previous'> & { readonly codeVersions: CodeVersions },
  groupOptions: DraftOptions,
): ComputedDraft | undefined {
  if (isLeftBehind(instance, versionCode)) return undefined;
  assertKeepsConversions(instance, group.charts, versionCode, parked);
  const previous = previousCodeOf(instance, group, codeVersions);
  const options = optionsFor(instance, group.charts, groupOptions);
  const draft = upgradeDraft({ previous, versionCode, onAdapted }, instance, options);
  if (instance.pause === undefined) return draft;
  // The copy also takes the transitions that would wait for the end of the pause.
  return upgradeDraft({ previous, versionCode }, { ...instance, pause: undefined }, options);
}
