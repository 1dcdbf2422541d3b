/** Test fixture: instances and charts that are written by hand, without any machine. */

import { ManualClock } from '../../../testSupport/manualClock.js';
import type { PendingActivity } from '../log/applying/activityClaims.js';
import { newestSemantics } from '../model/semanticsVersions.js';
import { activityKeyOf } from '../model/state/codeIdentity.js';
import type { Instance } from '../model/state/instance.js';
import { InstanceStore } from '../model/state/instanceStore.js';
import { shardOfAddress } from '../model/state/shardMapping.js';
import type { StoredChart } from '../model/state/storedCharts.js';
import { StoredCharts } from '../model/state/storedCharts.js';
import type { Heartbeat } from '../model/workerProtocol.js';

export function stateJson(context: unknown = {}, value: unknown = 'a'): string {
  return JSON.stringify({ status: 'active', value, context });
}

export function emptyStore(level: number = newestSemantics): InstanceStore {
  return new InstanceStore({ version: 0, lastNumber: 0, release: 1, rules: level });
}

/** Creates or replaces an instance. */
export function put(store: InstanceStore, address: string, fields: object = {}): Instance {
  const { lastNumber } = store;
  return store.change({
    address,
    text: stateJson(),
    timers: [],
    activities: [],
    release: 1,
    lastNumber,
    ...fields,
  });
}

/** Stores the instance `m/<number>` with one activity, by default `work`. */
export function putActivity(
  store: InstanceStore,
  number: number,
  fields: object = {},
): PendingActivity {
  const activities = [{ id: 'a', source: 'work', number, ...fields }];
  const lastNumber = Math.max(number, store.lastNumber);
  return {
    instance: put(store, `m/${number}`, { activities, lastNumber }),
    activity: activities[0]!,
  };
}

/** Returns charts with the one machine `m`, which has the activity `work` and the event `note`. */
export function chartsWith(fields: Partial<StoredChart> = {}): StoredCharts {
  const skeleton = { config: {}, actors: { work: 'activity' }, events: ['note'] } as const;
  const chart = { name: 'm', publicName: 'm', layout: 'a', skeleton, ...fields };
  return StoredCharts.first({ id: 'own', version: 1, charts: [chart] }, true);
}

export function heartbeatOf(worker: string, fields: object = {}): Heartbeat {
  const { release = 1, activities = { m: ['work'] } } = fields as Partial<Heartbeat>;
  const keys = Object.entries(activities).flatMap(([name, sources]) => {
    const actors = Object.fromEntries(sources.map((source) => [source, 'activity']));
    const chart = { name, skeleton: { config: {}, actors } } as unknown as StoredChart;
    return sources.map((source) => activityKeyOf(chart, release, source)!);
  });
  return {
    keys,
    takesOffers: true,
    kind: 'heartbeat',
    worker,
    release: 1,
    activities: { m: ['work'] },
    concurrency: 2,
    leaseMs: 10_000,
    ...fields,
  };
}

/** Returns a filter that accepts all shards but that of one instance. */
export function allShardsBut(address: string): (shard: number) => boolean {
  return (shard) => shard !== shardOfAddress(address);
}

/** Returns a leader whose proposals wait until the test ends them. */
export function scriptedLeader(term = 1) {
  const clock = new ManualClock();
  const [pending, callbacks]: [
    any[],
    (((isApplied: boolean, result?: unknown) => void) | undefined)[],
  ] = [[], []];
  const propose = (
    command: unknown,
    done?: (isApplied: boolean, result?: unknown) => void,
  ): void => {
    pending.push(command);
    callbacks.push(done);
  };
  /** Ends the oldest proposal, and returns it. */
  const end = (isApplied = true, result?: unknown): any => {
    const command = pending.shift();
    callbacks.shift()?.(isApplied, result);
    clock.settle();
    return command;
  };
  return { leaderContext: { term, clock, propose }, clock, pending, end };
}
