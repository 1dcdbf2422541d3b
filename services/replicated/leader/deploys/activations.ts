/** Builds the activations with which a leader records its charts in the log. */
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { type Activation, type ChartSet, recordedAt } from '../../model/state/storedCharts.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import type { CodeVersions } from '../../step/machineVersions.js';

/** Whether the code in `codeVersions` has the charts that are active in `store`. */
export function hasCodeFor(
  { charts, machinesVersion }: InstanceStore,
  codeVersions: CodeVersions,
): boolean {
  const code = codeVersions.codeFor(machinesVersion);
  const isSameVersion = machinesVersion === 0 || machinesVersion === code.version;
  return isSameVersion && charts?.isActive(chartSetOf(code)) === true;
}

/** Returns this server's charts for the log's version, as the log would record them. */
export function ownChartsFor(store: InstanceStore, codeVersions: CodeVersions): ChartSet {
  return recordedAt(store.semanticsLevel, chartSetOf(codeVersions.codeFor(store.machinesVersion)));
}

export function activationOf(
  { index, charts, failed }: InstanceStore,
  set: ChartSet,
  machinesVersion: number,
): Activation {
  const isEdited = (machine: string): boolean => {
    const layout = set.charts.find(({ name }) => name === machine)?.layout;
    return layout === undefined || (charts && layout !== charts.machines.get(machine)?.layout)!;
  };
  const adapts =
    failed.size > 0 ||
    index.buckets().some((bucket) => bucket.release !== set.version || isEdited(bucket.machine));
  return { set, release: machinesVersion, adapts };
}

/**
 * An edit of actions alone is no deploy. The leader only records their labels, with which the next
 * deploy compares its own (`actionLabels.ts`). It records the context fields in the same way when
 * the group reaches feature level 10. From then on, an edit of those fields is a deploy.
 */
export class Relabeller {
  readonly #codeVersions: CodeVersions;
  /** The stored charts that have been found to have this server's details, and at which level. */
  #labelled: Pick<InstanceStore, 'charts' | 'semanticsLevel'> | undefined;

  constructor(codeVersions: CodeVersions) {
    this.#codeVersions = codeVersions;
  }

  /** Returns the activation that records the labels of this server's actions, if one is needed. */
  activationFor(store: InstanceStore): Activation | undefined {
    const { charts, machinesVersion, semanticsLevel } = store;
    const known = this.#labelled;
    if (known?.semanticsLevel === semanticsLevel && known.charts === charts) return undefined;
    if (store.isBelowFloor || machinesVersion === 0 || !hasCodeFor(store, this.#codeVersions))
      return undefined;
    const set = charts!.relabelledBy(ownChartsFor(store, this.#codeVersions));
    if (set === undefined) this.#labelled = { charts, semanticsLevel };
    return set && { set, release: machinesVersion, adapts: false, relabels: true };
  }
}
