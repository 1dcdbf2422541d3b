/** Compares the code that a worker's heartbeat describes with what a group needs. */
import { supports } from '../../../../actors/capabilities.js';
import {
  chartOfActivity,
  type InvokedActivity,
  keyOfActivity,
} from '../../log/applying/activityClaims.js';
import { activityKeyOf, activityKeysOf, placedKeyOf } from '../../model/state/codeIdentity.js';
import { parseAddress } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { StoredChart } from '../../model/state/storedCharts.js';
import type { Heartbeat } from '../../model/workerProtocol.js';
import { logicNameOf } from '../../step/activity.js';

/** What a worker must have to run an activity. */
export interface NeededCode {
  readonly machine: string;
  readonly name: string;
  readonly release: number;
  /** Undefined below feature level 7. */
  readonly key: string | undefined;
  readonly placedKey?: string | undefined;
  readonly hasCheckpoint?: boolean;
}

export function neededCodeOf(store: InstanceStore, invoked: InvokedActivity): NeededCode {
  const key = supports(store.semanticsLevel, 'codeIdentity')
    ? keyOfActivity(store, invoked)
    : undefined;
  return {
    machine: parseAddress(invoked.instance.address).machine,
    name: logicNameOf(invoked.activity.source),
    release: store.machinesVersion,
    key,
    placedKey: key && placedKeyOf(chartOfActivity(store, invoked)!, key, invoked.activity.source),
    hasCheckpoint: invoked.activity.checkpoint !== undefined,
  };
}

export function canRun({ activities, keys, release }: Heartbeat, needed: NeededCode): boolean {
  const { machine, name, key, placedKey = key } = needed;
  if (release < needed.release || !Object.hasOwn(activities, machine)) return false;
  // A worker of release 0.6.0 names no places.
  const hasPlaces = placedKey !== key && keys?.some((it) => it.startsWith(`${key}@`));
  if (key && keys) return keys.includes(hasPlaces ? placedKey! : key);
  // A worker of release 0.5.0 would start over.
  if (needed.hasCheckpoint && !keys) return false;
  // A worker without keys does not tell which earlier versions it has.
  const hasVersion =
    release === needed.release || keys?.some((it) => it.startsWith(`${needed.release} `));
  return hasVersion === true && activities[machine]!.includes(name);
}

/** Whether the leader leaves an activity to a worker: it can run it, or will after its deploy. */
export function isResponsible(heartbeat: Heartbeat, needed: NeededCode): boolean {
  if (heartbeat.hasLeft || !Object.hasOwn(heartbeat.activities, needed.machine)) return false;
  // During its first steps, a group has no version yet. The leader decides once they are applied.
  return needed.release === 0 || heartbeat.release < needed.release || canRun(heartbeat, needed);
}

/** Lists what a worker cannot run of the machines that it has, as `machine/activity`. */
export function activitiesLackedBy(heartbeat: Heartbeat, store: InstanceStore): string[] {
  const { machinesVersion: release, charts, semanticsLevel } = store;
  const lackedIn = (chart: StoredChart): string[] =>
    [...activityKeysOf(chart).keys()].flatMap((source) => {
      const key = supports(semanticsLevel, 'codeIdentity')
        ? activityKeyOf(chart, release, source)
        : undefined;
      const placedKey = key && placedKeyOf(chart, key, source);
      const needed = { machine: chart.name, name: logicNameOf(source), release, key, placedKey };
      return canRun(heartbeat, needed) ? [] : `${chart.publicName}/${needed.name}`;
    });
  if (charts === undefined || release === 0) return [];
  return [...charts.machines.values()]
    .filter(({ name }) => Object.hasOwn(heartbeat.activities, name))
    .flatMap(lackedIn);
}
