/** Compares the code that a worker's heartbeat describes with what a group needs. */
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
  /** Undefined for a chart that release 0.5.0 has stored. */
  readonly key: string | undefined;
  readonly placedKey?: string | undefined;
}

export function neededCodeOf(store: InstanceStore, invoked: InvokedActivity): NeededCode {
  const key = keyOfActivity(store, invoked);
  return {
    machine: parseAddress(invoked.instance.address).machine,
    name: logicNameOf(invoked.activity.source),
    release: store.machinesVersion,
    key,
    placedKey: key && placedKeyOf(chartOfActivity(store, invoked)!, key, invoked.activity.source),
  };
}

export function canRun(
  { activities, keys = [], release: machinesVersion }: Heartbeat,
  needed: NeededCode,
): boolean {
  const { machine, name, key, placedKey = key } = needed;
  if (machinesVersion < needed.release || !Object.hasOwn(activities, machine)) return false;
  if (placedKey) return keys.includes(placedKey);
  const hasVersion =
    machinesVersion === needed.release || keys.some((it) => it.startsWith(`${needed.release} `));
  return hasVersion && activities[machine]!.includes(name);
}

/** Whether the leader leaves an activity to a worker: it can run it, or will after its deploy. */
export function isResponsible(heartbeat: Heartbeat, needed: NeededCode): boolean {
  if (heartbeat.hasLeft || !Object.hasOwn(heartbeat.activities, needed.machine)) return false;
  // During its first steps, a group has no version yet. The leader decides once they are applied.
  return needed.release === 0 || heartbeat.release < needed.release || canRun(heartbeat, needed);
}

/** Lists what a worker cannot run of the machines that it has, as `machine/activity`. */
export function activitiesLackedBy(heartbeat: Heartbeat, store: InstanceStore): string[] {
  const { machinesVersion, charts } = store;
  const lackedIn = (chart: StoredChart): string[] =>
    [...activityKeysOf(chart).keys()].flatMap((source) => {
      const key = activityKeyOf(chart, machinesVersion, source);
      const placedKey = key && placedKeyOf(chart, key, source);
      const needed = {
        machine: chart.name,
        name: logicNameOf(source),
        release: machinesVersion,
        key,
        placedKey,
      };
      return canRun(heartbeat, needed) ? [] : `${chart.publicName}/${needed.name}`;
    });
  if (charts === undefined || machinesVersion === 0) return [];
  return [...charts.machines.values()]
    .filter(({ name }) => Object.hasOwn(heartbeat.activities, name))
    .flatMap(lackedIn);
}
