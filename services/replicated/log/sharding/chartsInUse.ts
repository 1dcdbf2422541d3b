/**
 * Delays a shard move while a deploy has reached only one of its groups. A group checks its
 * instances before it switches charts, and instances that arrive later would bypass that check.
 */

import type { InstanceStore } from '../../model/state/instanceStore.js';
import { baseLayoutOf } from '../../model/state/storedCharts.js';

export interface ChartsInUse {
  readonly version: number;
  /** The active layout of each machine, by its stored name. */
  readonly layouts: readonly (readonly [machine: string, layout: string])[];
  readonly hasInstances: boolean;
}

/** Returns undefined for a group that has never had shards, or whose log records no charts. */
export function chartsInUse(store: InstanceStore): ChartsInUse | undefined {
  const { charts, machinesVersion, instanceCount } = store;
  if (charts === undefined || machinesVersion === 0) return undefined;
  const layouts = charts.packed.active.charts.map(
    ({ name, layout }) => [name, baseLayoutOf(layout)] as const,
  );
  return { version: machinesVersion, layouts, hasInstances: instanceCount > 0 };
}

/** Describes the destination's charts if instances could fail by the move. */
export function describeMismatch(
  source: ChartsInUse | undefined,
  destination: ChartsInUse | undefined,
): string | undefined {
  if (source === undefined || destination === undefined) return undefined;
  // The destination adopts a higher version, which puts its own instances at risk instead.
  const adapted = source.version > destination.version ? destination : source;
  if (!adapted.hasInstances) return undefined;
  if (source.version !== destination.version)
    return `version ${destination.version} of the machines instead of ${source.version}`;
  const layouts = new Map(destination.layouts);
  const edited = source.layouts.find(([machine, layout]) => layouts.get(machine) !== layout);
  return edited && `${layouts.has(edited[0]) ? 'another' : 'no'} chart for ${edited[0]}`;
}
