/**
 * Delays a shard move while a deploy has reached only one of its groups. A group checks its
 * instances before it switches charts, and instances that arrive later would bypass that check.
 */

import { digestOf, formatDigest } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { baseLayoutOf } from '../../model/state/storedCharts.js';

export interface ChartsInUse {
  readonly version: number;
  /** The active layout of each machine, by its stored name, and a hash of any recorded fields. */
  readonly layouts: readonly (readonly [machine: string, layout: string, fields?: string])[];
  readonly hasInstances: boolean;
}

/** Returns undefined for a group that has never had shards, or whose log records no charts. */
export function chartsInUse(store: InstanceStore): ChartsInUse | undefined {
  const { charts, machinesVersion, instanceCount } = store;
  if (charts === undefined || machinesVersion === 0) return undefined;
  const layouts = charts.packed.active.charts.map(
    ({ name, layout, fields }): ChartsInUse['layouts'][number] =>
      fields === undefined
        ? [name, baseLayoutOf(layout)]
        : [name, baseLayoutOf(layout), formatDigest(digestOf(JSON.stringify(fields), ''))],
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
  const layouts = new Map(destination.layouts.map((it) => [it[0], it]));
  const edited = source.layouts.find(([machine, layout, fields]) => {
    const [, otherLayout, otherFields = fields] = layouts.get(machine) ?? [];
    return otherLayout !== layout || (fields ?? otherFields) !== otherFields;
  });
  return edited && `${layouts.has(edited[0]) ? 'another' : 'no'} chart for ${edited[0]}`;
}
