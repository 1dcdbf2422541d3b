/** Finds out for the leader's log how a worker's code differs from that of the servers. */

import { activityKeysOf } from '../../model/state/codeIdentity.js';
import { digestOf, formatDigest } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { StoredChart } from '../../model/state/storedCharts.js';
import type { Heartbeat } from '../../model/workerProtocol.js';
import { hashOfLogic } from '../../step/adapting/inlineLogic.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import type { CodeVersions, VersionCode } from '../../step/machineVersions.js';
import { activitiesLackedBy } from '../activities/workerCode.js';

/** Hashes the text of each machine's activities. It varies with the compiler, so it only warns. */
export function activityTextsOf(versionCode: VersionCode): Readonly<Record<string, string>> {
  const hashOf = (chart: StoredChart): string => {
    const machine = versionCode.machines.get(chart.name)!;
    const sources = [...activityKeysOf(chart).keys()];
    const hashes = sources.map((source) => hashOfLogic(machine.activityLogic(source)!));
    return formatDigest(digestOf(hashes.sort().join(), ''));
  };
  return Object.fromEntries(chartSetOf(versionCode).charts.map((it) => [it.name, hashOf(it)]));
}

const namedMax = 5;

/** Says how a worker's code is outdated, with the remedy. Only development compares functions. */
export function describeOutdated(
  heartbeat: Heartbeat,
  store: InstanceStore,
  { isDevelopment, editedAtMs, newest }: CodeVersions,
): string | undefined {
  const lacked = activitiesLackedBy(heartbeat, store);
  if (lacked.length > 0) {
    const names = lacked.slice(0, namedMax).join(', ') + (lacked.length > namedMax ? ', …' : '');
    const active = store.machinesVersion;
    const problem = `of version ${heartbeat.release} lacks ${names} of version ${active}`;
    const remedy = "finish the deploy, or restart it with the servers' code";
    const compilers = 'If only its compiler differs, give each piece of inline logic an id';
    return `${problem}; ${remedy}${heartbeat.release === active ? `. ${compilers}` : ''}`;
  }
  if (!isDevelopment) return undefined;
  const { startedAtMs = editedAtMs, texts } = heartbeat;
  if (startedAtMs < editedAtMs) return 'was started before the latest edit; restart it';
  const differs = Object.entries(activityTextsOf(newest)).some(
    ([machine, hash]) => (texts?.[machine] ?? hash) !== hash,
  );
  if (!differs) return undefined;
  return 'has other functions for its activities; restart it, unless only its compiler differs';
}
