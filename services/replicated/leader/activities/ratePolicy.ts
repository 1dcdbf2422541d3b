/**
 * What the option `rate` allows one group to start.
 *
 * A group's share of the limit is its share of the shards, so groups need no coordination. The
 * share is rounded to whole starts by the Droop quota: a group gets the largest integer below its
 * fraction of `limit + 1`. These integers add up to at most `limit`, and 85 of 256 shards still get
 * a third of 6. Every group gets at least one start. A share that is rounded up has a longer
 * window, so that its average holds.
 *
 * Calls reach a provider after varying delays. So each window is longer by a margin, and only a
 * tenth of the share starts within one margin: one slow commit then shifts few calls.
 */
import type { AnyActorLogic } from 'xstate';
import { childLogicsOf, isMachine } from '../../model/packing/childLogic.js';
import { hashOfId } from '../../model/state/ids/idHash.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { Interrupter } from '../../sandbox/interrupter.js';
import { activityDefinitionOf, type RateOptions } from '../../step/activity.js';
import type { VersionCode } from '../../step/machineVersions.js';
import { type Keyed, keysOf } from './concurrencyKeys.js';

const marginMsMax = 100;

export class RatePolicy {
  readonly options: RateOptions;
  readonly marginMs: number;
  readonly #name: string;
  readonly #stepTimeoutMs: number;

  constructor(options: RateOptions, name: string, stepTimeoutMs: number) {
    this.options = options;
    this.marginMs = Math.min(options.periodMs / 20, marginMsMax);
    this.#name = name;
    this.#stepTimeoutMs = stepTimeoutMs;
  }

  /** Like `keysOf`. A bucket is a hash, so the ledger keeps no data of an erased instance. */
  bucketsOf(activities: readonly Keyed[], interrupter?: Interrupter): readonly (string | Error)[] {
    const { key } = this.options;
    const keys = key
      ? keysOf(key, activities, interrupter, this.#stepTimeoutMs, 'rate')
      : activities.map(() => '');
    const textOf = (word: number): string => (word >>> 0).toString(36);
    return keys.map((it) =>
      it instanceof Error ? it : hashOfId(this.#name, it).map(textOf).join('-'),
    );
  }

  shareOf({ servedFraction }: InstanceStore): {
    readonly limit: number;
    readonly windowMs: number;
  } {
    const { limit: total, periodMs } = this.options;
    const limit = Math.max(1, Math.ceil((total + 1) * servedFraction) - 1);
    const stretch = Math.max(1, limit / (total * servedFraction));
    return { limit, windowMs: Math.ceil(periodMs * stretch + this.marginMs) };
  }

  /** Returns the log time from which an attempt may start, if `reservedCount` others start too. */
  readyAtMs(store: InstanceStore, bucket: string, reservedCount = 0): number {
    const { limit, windowMs } = this.shareOf(store);
    const { startsMs = [], count = 0, pausedUntilMs = 0 } = store.rates.records.get(bucket) ?? {};
    const roomAtMs = (startsMax: number, withinMs: number): number => {
      const freeCount = startsMax - reservedCount;
      if (freeCount <= 0) return Infinity;
      return count < freeCount ? 0 : startsMs[count - freeCount]! + withinMs;
    };
    const pacedMs = roomAtMs(Math.ceil(limit / 10), this.marginMs);
    return Math.max(pausedUntilMs, pacedMs, roomAtMs(limit, windowMs));
  }
}

const policiesByCode = new WeakMap<VersionCode, ReadonlyMap<unknown, RatePolicy>>();

/** Returns undefined for logic without a `rate`. */
export function ratePolicyOf(code: VersionCode, logic: unknown): RatePolicy | undefined {
  if (activityDefinitionOf(logic)?.rate === undefined) return undefined;
  if (!policiesByCode.has(code)) policiesByCode.set(code, policiesOf(code));
  return policiesByCode.get(code)!.get(logic);
}

/** An activity may have several names. Every server counts it under the alphabetically first. */
function policiesOf({ machines, stepTimeoutMs }: VersionCode): ReadonlyMap<unknown, RatePolicy> {
  const [policies, visited] = [new Map<unknown, RatePolicy>(), new Set<unknown>()];
  type Named = readonly [name: string, logic: AnyActorLogic | undefined];
  const visit = (children: Iterable<Named>, path: string): void => {
    for (const [name, logic] of [...children].sort(([a], [b]) => (a < b ? -1 : 1))) {
      if (visited.has(logic)) continue;
      visited.add(logic);
      const rate = activityDefinitionOf(logic)?.rate;
      if (rate) policies.set(logic, new RatePolicy(rate, path + name, stepTimeoutMs));
      else if (isMachine(logic)) visit(childLogicsOf(logic), `${path}${name}/`);
    }
  };
  const roots = Array.from(machines, ([name, { chart }]): Named => [name, chart.original]);
  visit(roots, '');
  return policies;
}
