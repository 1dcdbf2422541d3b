/**
 * The check of a deploy: it adapts copies of instances, and collects those that do not fit.
 *
 * Every check is a `FitCheck`, and only the source of its instances differs. `actors check` reads a
 * backup or a dump, `upgrade` has the leader read one slice for each query, and its command reads
 * what has changed since. Servers and `dev` follow their own table with a `BackgroundCheck`.
 */

import type { Clock } from '../../../../actors/time/clock.js';
import type { MemorySize } from '../../../platform/operations/memory/processMemory.js';
import { type Instance, parseAddress } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { statusAndValueOf } from '../../model/state/stateText.js';
import { MissingState } from '../stepRunner.js';
import { MigrationTimeout } from '../timeLimit.js';
import { addGrowth, describeShortage, noGrowth, type Room } from './migrationGrowth.js';

export type StoredInstance = Omit<Instance, 'digest'>;
export type Obstacle = readonly [instance: StoredInstance, error: unknown];

/** Throws if the instance cannot be adapted. Returns its growth, or false if it was not tried. */
type Trial<I = Instance> = (instance: I) => MemorySize | false;

/** What a check has found, in the form in which a server sends it to a client. */
export interface Findings {
  /** The counts of unfit instances by label: `order in "packing"`, and a line with any reason. */
  readonly unfit: Readonly<Record<string, number>>;
  /** The keys of the first few instances for each label. Older servers do not send them. */
  readonly keys?: Readonly<Record<string, readonly string[]>>;
  /** What the deploy adds to the memory of these instances, and what it may add to their group. */
  readonly growth?: MemorySize;
  readonly room?: Room | undefined;
}

/** A refusal lists at most `labelsMax` problems, with `keysMax` example keys for each. */
const keysMax = 5;
const labelsMax = 20;
/** The work of one slice, in instances that are read. Trying one costs `tryCost`. */
const sliceWorkMax = 10_000;
const tryCost = 100;
/** A migration may take any time, so a slice also ends after this many ms. */
const sliceMsMax = 10;
/** The pause between two passes: at least this many ms, and 1 ms for each 200 instances. */
const pauseMsMin = 100;

export class FitCheck {
  readonly unfit = new Map<string, Obstacle>();
  /** What adapting the tried instances adds to their memory. */
  growth = noGrowth;
  /** Why some group has no memory for its growth, if so. */
  shortage: string | undefined;
  /** The address of the instance whose error has ended the check. */
  endedBy: string | undefined;
  readonly #received: Findings[] = [];
  readonly #endsCheck: (error: unknown) => boolean;

  /** By default a timeout ends the check, because all other migrations may take as long. */
  constructor(endsCheck = (error: unknown): boolean => error instanceof MigrationTimeout) {
    this.#endsCheck = endsCheck;
  }

  /** Returns whether the instance was tried. */
  add<I extends StoredInstance>(instance: I, trial: Trial<I>): boolean {
    if (this.endedBy !== undefined) return false;
    try {
      const growth = trial(instance);
      this.unfit.delete(instance.address);
      if (growth === false) return false;
      this.growth = addGrowth(this.growth, growth);
    } catch (error) {
      if (this.#endsCheck(error)) this.endedBy = instance.address;
      this.unfit.set(instance.address, [instance, error]);
    }
    return true;
  }

  /** Adds one slice of the instances that changed after `since`. Returns the next page, if any. */
  addSlice(
    { table }: InstanceStore,
    { page, since = -1 }: { readonly page: number; readonly since?: number },
    trial: Trial,
    nowMs: () => number,
  ): number | undefined {
    for (let work = 0, endMs = nowMs() + sliceMsMax; ;) {
      const { instances, next } = table.pagesFrom(page, 1);
      for (const it of instances) work += it.version > since && this.add(it, trial) ? tryCost : 1;
      if (next === undefined || this.endedBy !== undefined) return undefined;
      if (work >= sliceWorkMax || (instances.length > 0 && nowMs() > endMs)) return next;
      page = next;
    }
  }

  /** Adds a slice that a server has checked. */
  addFindings(findings: Findings): void {
    this.#received.push(findings);
    this.growth = addGrowth(this.growth, findings.growth ?? noGrowth);
  }

  /** Call it after the last instance of each group, with the room of that group. */
  endGroup(room: Room | undefined): void {
    this.shortage ??= describeShortage(this.growth, room);
    this.growth = noGrowth;
  }

  /** Groups the instances that do not fit by their machine, their state and the reason. */
  findings(): Findings {
    const [unfit, keys]: [Record<string, number>, Record<string, string[]>] = [{}, {}];
    const add = (label: string, count: number, examples: readonly string[] = []): void => {
      unfit[label] = (unfit[label] ?? 0) + count;
      keys[label] = (keys[label] ?? []).concat(examples).slice(0, keysMax);
    };
    for (const it of this.#received)
      for (const [label, count] of Object.entries(it.unfit)) add(label, count, it.keys?.[label]);
    for (const [instance, error] of this.unfit.values()) {
      const [{ machine, key }, reason] = [parseAddress(instance.address), reasonOf(error)];
      const state = JSON.stringify(statusAndValueOf(instance as Instance).value);
      add(`${machine} in ${state}${reason === undefined ? '' : `\n${reason}`}`, 1, [key]);
    }
    return { unfit, keys, growth: this.growth };
  }

  /** Returns the reason to refuse the switch to `version`, or undefined if there is none. */
  refusalOf(version: number): string | undefined {
    const findings = this.findings();
    const [missing, others] = [listUnfit(findings, false), listUnfit(findings, true)];
    const remedy = 'keep these states in the machine, or `migrate` them to others';
    const lines = [
      missing && `version ${version} does not have the states of ${missing}; ${remedy}`,
      others && `version ${version} cannot take over ${others}`,
    ];
    return lines.filter(Boolean).join('\n') || this.shortage;
  }
}

/** Lists either the labels with a reason, or those of missing states. */
function listUnfit({ unfit, keys }: Findings, hasReason: boolean): string | undefined {
  const labels = Object.keys(unfit).filter((label) => label.includes('\n') === hasReason);
  if (labels.length === 0) return undefined;
  const total = labels.reduce((sum, label) => sum + unfit[label]!, 0);
  const items = labels.slice(0, labelsMax).map((label) => {
    const [subject, ...reason] = label.split('\n');
    const [count, names] = [unfit[label]!, keys![label]!.map((key) => JSON.stringify(key))];
    const keyText = names[0] ? ` (${names.join(', ')}${count > names.length ? ', …' : ''})` : '';
    return `${count} of ${subject}${keyText}${hasReason ? `: ${reason.join(' ')}` : ''}`;
  });
  if (labels.length > labelsMax) items.push('and others');
  const list = hasReason ? `\n- ${items.join('\n- ')}` : ` ${items.join(', ')}`;
  return `${total} instance${total === 1 ? '' : 's'}:${list}`;
}

/** Returns why an instance cannot be adapted, or undefined if the new chart lacks its state. */
export function reasonOf(thrown: unknown): string | undefined {
  if (thrown instanceof MissingState) return undefined;
  return (thrown instanceof Error ? thrown.message : String(thrown)).slice(0, 300);
}

export interface BackgroundCheckHost {
  readonly clock: Clock;
  readonly store: InstanceStore;
  readonly tryInstance: Trial;
  /** Returns why the server has no memory for the growth of all instances, if so. */
  shortageOf(growth: MemorySize): string | undefined;
  /** Whether the result is still needed. */
  isNeeded(): boolean;
  onPassEnded(): void;
}

/**
 * The first pass tries all instances, and each later pass those that have changed. Once their size
 * has changed by an eighth, all are tried again, to measure what the deploy adds to it. After a
 * timeout, the check rests until that instance is removed.
 */
export class BackgroundCheck extends FitCheck {
  readonly host: BackgroundCheckHost;
  /** A pass over an older version of the store does not count for `hasPassed`. */
  passedRevisionMin = 0;
  /** The store's version at the start of the latest complete pass; -1 before the first. */
  checkedRevision = -1;
  /** The growth in the latest pass over all instances. */
  totalGrowth = noGrowth;
  /** The size of the store at the start of that pass. */
  #measuredBytes = 0;
  #passedRevision = -1;
  #isRunning = false;
  #cancelPause: (() => void) | undefined;

  constructor(host: BackgroundCheckHost) {
    super();
    this.host = host;
  }

  /** Whether some pass has found that all instances fit. */
  get hasPassed(): boolean {
    return this.#passedRevision >= this.passedRevisionMin;
  }

  get hasResult(): boolean {
    return this.checkedRevision >= 0;
  }

  get fits(): boolean {
    return this.hasResult && this.unfit.size === 0 && this.shortage === undefined;
  }

  get isCurrent(): boolean {
    return this.checkedRevision === this.host.store.revision || this.endedBy !== undefined;
  }

  /** Schedules a pass if instances have changed, or a shortage has ended. If urgent, at once. */
  update(isUrgent: boolean): void {
    const { store, clock } = this.host;
    if (this.endedBy !== undefined && store.get(this.endedBy) === undefined)
      [this.endedBy, this.checkedRevision] = [undefined, -1];
    if (this.#isRunning || (this.#cancelPause && !isUrgent)) return;
    if (this.isCurrent && (!this.shortage || this.host.shortageOf(this.totalGrowth))) return;
    this.#cancelPause?.();
    const hasPause = this.hasResult && !isUrgent;
    this.#isRunning = !hasPause;
    const pauseMs = hasPause ? Math.max(pauseMsMin, Math.ceil(store.instanceCount / 200)) : 0;
    this.#cancelPause = clock.schedule(pauseMs, () => {
      this.#cancelPause = undefined;
      this.#isRunning = true;
      const bytes = store.heldBytes - store.receipts.bytes;
      const isStale = Math.abs(bytes - this.#measuredBytes) > this.#measuredBytes / 8;
      const since = isStale ? -1 : this.checkedRevision;
      if (since < 0) [this.growth, this.#measuredBytes] = [noGrowth, bytes];
      this.#checkFrom(0, since, store.revision);
    });
  }

  #checkFrom(page: number, since: number, revision: number): void {
    const { store, clock, tryInstance } = this.host;
    if (!this.host.isNeeded()) return void (this.#isRunning = false);
    const next = this.addSlice(store, { page, since }, tryInstance, () => clock.monotonicMs());
    if (next !== undefined) return clock.defer(() => this.#checkFrom(next, since, revision));
    for (const address of this.unfit.keys())
      if (store.get(address) === undefined) this.unfit.delete(address);
    this.checkedRevision = revision;
    this.#isRunning = false;
    if (since < 0) this.totalGrowth = this.growth;
    this.shortage = this.host.shortageOf(this.totalGrowth);
    if (this.fits) this.#passedRevision = revision;
    this.host.onPassEnded();
    this.update(false);
  }
}

/** A query that scans one batch of the instance table for instances that block an upgrade. */
export interface UpgradeQuery {
  readonly upgrade: number;
  /** The page of the instance table to start at: 0, or `next` from the previous response. */
  readonly page: number;
}

export interface UpgradeCheckResult extends Findings {
  /** The sequence number of the latest change to any instance, at the time of this response. */
  readonly version: number;
  /** The page at which the next query starts. Absent once the whole table has been scanned. */
  readonly next?: number;
  /** Set if the log is already at the new version, but some instances are not yet upgraded. */
  readonly isAdapting?: true;
}
