/**
 * Serves one group's list and count queries. Each query does bounded work and returns a cursor.
 * Filters and counts see the stored states, so they use the indexes during a migration too.
 */
import { matchesState, type StateValue } from 'xstate';
import type {
  ContextFilter,
  InstanceCondition,
  InstanceSummary,
} from '../../../platform/operations/admin/actorAdmin.js';
import type { PackedState } from '../../model/packing/packedState.js';
import { contextOf, fieldProblemOf, matchesContext } from '../../model/state/fieldIndex.js';
import { conditionOf, type Instance, parseAddress } from '../../model/state/instance.js';
import type { VersionTag } from '../../model/state/instanceCommand.js';
import { labelOf, labelOfInstance, type StateBucket } from '../../model/state/instanceIndex.js';
import { shardCount, shardOfAddress } from '../../model/state/shardMapping.js';
import { addressAt } from '../../model/state/sortKeys.js';
import type { InstanceViews } from '../instanceViews.js';
import { summaryAt } from './instanceSummary.js';
import { isExtended, type KeyRange, type ScanFilter } from './listFilter.js';
import { scanLimits } from './scanLimits.js';
import { matchesRanges, orderValueOf, planSort, rangeProblemOf } from './sortedScan.js';

export interface ScanQuery extends ScanFilter {
  readonly scan: 'list' | 'count';
  /** The shards to scan. Default: all that the group serves. */
  readonly shards?: readonly number[] | undefined;
  /** The cursor: the scan starts after this address or, with `sort`, after this position. */
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
  readonly condition?: InstanceCondition | undefined;
  /** Lists summaries instead of states. */
  readonly isSummary?: boolean;
  /** With `isSummary`, lists only the receivers of dead letters, whether or not they exist. */
  readonly deadLetters?: true | undefined;
  /** Lists states as they are stored. A client of an earlier release expects them migrated. */
  readonly isStored?: boolean;
}

export interface StateCount {
  readonly machine: string;
  readonly status: PackedState['status'];
  readonly value: StateValue;
  /** Absent in the response of an earlier release. */
  readonly condition?: InstanceCondition;
  readonly count: number;
}

interface ScannedInstance extends VersionTag {
  readonly address: string;
  readonly snapshot?: PackedState;
  readonly summary?: InstanceSummary;
}

export interface ScanResult extends VersionTag {
  /** The shards that were scanned. They are the requested shards that this group serves. */
  readonly shards: readonly number[];
  readonly instances: readonly ScannedInstance[];
  readonly counts: readonly StateCount[];
  /** Confirms the filter `context`. A client of release 0.8.0 checks it. */
  readonly hasContextFilter?: true;
  /** Confirms `sort`, `ranges` and an array as `state`. A client of release 0.8.0 checks it. */
  readonly isExtended?: true;
  /** With `sort`, the position of each of `instances`; see `sortKeys.ts`. */
  readonly positions?: readonly string[];
  /** Refuses the query, because this field of its order or of a range has no index. */
  readonly unindexedPath?: string;
  /** Says that a field of the filter has a value that no filter can match. */
  readonly warning?: string;
  /** Set if the filter has seen states of an earlier version. */
  readonly isMigrating?: true;
  /** The last address or position examined, as the next cursor. Absent if the scan is complete. */
  readonly next?: string;
}

export const listLimitMax = 1_000;

/** The work that is charged for migrating an instance; see `scanLimits`. */
const migrationCost = 10;
/** A migration may take any time, so a query that migrates also ends after this many ms. */
const migrationSliceMs = 10;
/** How many entries of each index a query reads to find the most selective one. */
const probeLengthMax = 2_000;
const responseLengthMax = 1024 * 1024;

type Summary = Pick<StateCount, 'status' | 'value'>;

export const allShards: readonly number[] = Array.from({ length: shardCount }, (_, shard) => shard);

export function scanInstances(source: InstanceViews, query: ScanQuery): ScanResult {
  const { store, versionTag } = source;
  const { machine, prefix = '', after, context, sort, ranges = [] } = query;
  const shards = (query.shards ?? allShards).filter(store.serves);
  const scan = new Scan(source, query, new Set(shards));
  const buckets = store.index
    .buckets()
    .filter((bucket) => machine === undefined || bucket.machine === machine);
  const isMigrating =
    (store.upgradedFrom > 0 || !source.code.showsStoredStates) &&
    buckets.some((it) => it.release < store.machinesVersion);
  const matchingBuckets = buckets.filter((it) => scan.match(it.label, it.condition) !== undefined);
  const result = {
    shards,
    instances: scan.instances,
    counts: [],
    ...versionTag,
    ...(isMigrating && { isMigrating }),
    ...(context && { hasContextFilter: true as const }),
    ...(isExtended(query) && { isExtended: true as const }),
    ...(sort && { positions: scan.positions }),
  };
  for (const { path } of sort ? [sort, ...ranges] : []) {
    if (!store.fieldIndex?.fields.get(machine!)?.includes(path))
      return { ...result, unindexedPath: path };
    scan.warning ??= store.fieldIndex.problemOf(machine!, path, 'order');
  }
  for (const range of ranges) scan.warning ??= rangeProblemOf(store, matchingBuckets, range);
  for (const path in context)
    scan.warning ??= store.fieldIndex?.problemOf(machine!, path, 'equality');
  if (shards.length === 0 || (matchingBuckets.length === 0 && !query.deadLetters)) return result;
  const isFromIndex =
    query.scan === 'count' && prefix === '' && after === undefined && !context && !sort;
  if (isFromIndex && scan.subtractOtherShards()) {
    for (const it of matchingBuckets) scan.count(it.machine, it.label, it.condition, it.count);
    return { ...result, counts: scan.counts() };
  }
  const next = scan.run(matchingBuckets);
  const { warning } = scan;
  return {
    ...result,
    ...(warning !== undefined && { warning }),
    counts: scan.counts(),
    ...(next === undefined ? {} : { next }),
  };
}

class Scan {
  readonly instances: ScannedInstance[] = [];
  readonly positions: string[] = [];
  warning: string | undefined;
  readonly #source: InstanceViews;
  readonly #query: ScanQuery;
  readonly #shards: ReadonlySet<number>;
  readonly #matchByLabel = new Map<string, Summary | undefined>();
  readonly #counts = new Map<string, StateCount>();

  constructor(source: InstanceViews, query: ScanQuery, shards: ReadonlySet<number>) {
    this.#source = source;
    this.#query = query;
    this.#shards = shards;
  }

  /**
   * Parses a label, which is the start of an instance's JSON state, into its status and state
   * value. Returns undefined if the filter excludes them.
   */
  match(label: string, condition: InstanceCondition): Summary | undefined {
    if ((this.#query.condition ?? condition) !== condition) return undefined;
    if (!this.#matchByLabel.has(label)) {
      const summary = JSON.parse(`${label}}`) as Summary;
      const { state, status = summary.status } = this.#query;
      const isMatch =
        status === summary.status &&
        (state === undefined || [state].flat().some((it) => matchesState(it, summary.value)));
      this.#matchByLabel.set(label, isMatch ? summary : undefined);
    }
    return this.#matchByLabel.get(label);
  }

  count(machine: string, label: string, condition: InstanceCondition, difference: number): void {
    const summary = this.match(label, condition);
    if (summary === undefined || (this.#query.machine ?? machine) !== machine) return;
    const key = `${machine}/${condition}/${label}`;
    const count = (this.#counts.get(key)?.count ?? 0) + difference;
    this.#counts.set(key, { machine, ...summary, condition, count });
  }

  counts(): StateCount[] {
    return [...this.#counts.values()].filter(({ count }) => count > 0);
  }

  /**
   * Corrects the counts by subtracting the instances in shards that are not being scanned, such as
   * migrating shards. Returns false, with no effect, if there are too many such instances.
   */
  subtractOtherShards(): boolean {
    const { table } = this.#source.store;
    const excludedInstances: Instance[] = [];
    for (const shard of allShards) {
      if (this.#shards.has(shard)) continue;
      for (const instance of table.instancesOfShard(shard)) {
        if (excludedInstances.push(instance) > scanLimits.workPerScanMax) return false;
      }
    }
    for (const instance of excludedInstances) {
      const { machine } = parseAddress(instance.address);
      this.count(machine, labelOfInstance(instance), conditionOf(instance), -1);
    }
    return true;
  }

  #matchesContext(instance: Instance, filter: ContextFilter, ranges: readonly KeyRange[]): boolean {
    const context = contextOf(instance);
    if (matchesContext(context, filter)) return matchesRanges(context, ranges);
    for (const path in filter)
      this.warning ??= fieldProblemOf(this.#query.machine!, context, path, 'equality');
    return false;
  }

  /** Returns the addresses from `first` on that may match, from the most selective index. */
  #candidates(first: string, buckets: readonly StateBucket[]): Iterable<string> {
    const { index, fieldIndex, outbox } = this.#source.store;
    if (this.#query.deadLetters) return outbox.deadLetters.receiversFrom(first);
    const { machine = '', condition = 'normal', context = {} } = this.#query;
    const paths = fieldIndex?.fields.get(machine)?.filter((path) => Object.hasOwn(context, path));
    if (!paths?.length) return (index.byCondition[condition] ?? index.addresses).from(first);
    const open = (path: string) =>
      fieldIndex!.addresses(buckets, path, String(context[path]), first);
    const probes = paths.map(open);
    for (let length = 0; paths.length > 1 && length < probeLengthMax; length++) {
      const shortest = probes.findIndex((probe) => probe.next().done);
      if (shortest >= 0) return open(paths[shortest]!);
    }
    return open(paths[0]!);
  }

  /**
   * Examines instances in the order of the query. Returns a cursor if it stops early. `buckets` are
   * the matching states.
   */
  run(buckets: readonly StateBucket[]): string | undefined {
    const source = this.#source;
    const { machine, prefix = '', after = '', limit = listLimitMax, scan, context } = this.#query;
    const addressPrefix = machine === undefined ? '' : `${machine}/${prefix}`;
    let [workSpent, length, last] = [0, 0, after];
    const isStored = this.#query.isStored === true && source.code.showsStoredStates;
    const endMs = source.nowMs() + migrationSliceMs;
    const { sort } = this.#query;
    const plan = sort && planSort(source.store, this.#query, buckets);
    const ranges = plan?.ranges ?? [];
    const first = after > addressPrefix ? after : addressPrefix;
    for (const position of plan?.positions ?? this.#candidates(first, buckets)) {
      const address = sort ? addressAt(position) : position;
      if (!sort && !address.startsWith(addressPrefix)) break;
      if (position === after) continue;
      const isFull = this.instances.length >= Math.min(limit, listLimitMax);
      if (isFull || length >= responseLengthMax || workSpent++ >= scanLimits.workPerScanMax)
        return last;
      last = position;
      if (plan?.selected?.has(address) === false) continue;
      const slash = address.indexOf('/');
      if (!address.startsWith(prefix, slash + 1)) continue;
      if (!this.#shards.has(shardOfAddress(address))) continue;
      const instance = source.store.get(address);
      if (instance === undefined) {
        const summary = summaryAt(source.store, address)!;
        const missingLabel = labelOf(
          JSON.stringify({ status: summary.status, value: summary.value }),
        );
        if (context === undefined && this.match(missingLabel, summary.condition))
          this.instances.push({ address, summary });
        continue;
      }
      const label = labelOfInstance(instance);
      const condition = conditionOf(instance);
      const match = this.match(label, condition);
      if (match === undefined) continue;
      const isFiltered = context !== undefined || ranges.length > 0;
      if (isFiltered || (sort && this.#query.isSummary))
        workSpent += instance.text.length / scanLimits.parsedLengthPerWork;
      if (isFiltered && !this.#matchesContext(instance, context ?? {}, ranges)) continue;
      if (scan === 'count') {
        this.count(address.slice(0, slash), label, condition, 1);
        continue;
      }
      if (sort) this.positions.push(position);
      if (this.#query.isSummary === true) {
        const summary = summaryAt(source.store, address, match as PackedState)!;
        this.instances.push({
          address,
          summary: sort ? { ...summary, ...orderValueOf(instance, sort) } : summary,
        });
        continue;
      }
      if (source.needsMigration(instance.release) && !isStored) {
        const snapshot = source.stateOf(instance, true);
        this.instances.push({ address, snapshot, ...source.versionTag });
        workSpent += source.nowMs() > endMs ? scanLimits.workPerScanMax : migrationCost;
      } else {
        const snapshot = source.storedStateOf(instance);
        this.instances.push({ address, snapshot, ...source.storedTagOf(instance) });
      }
      length += instance.text.length;
    }
    return undefined;
  }
}

export interface InstanceCounts {
  readonly total: number;
  /**
   * The number of instances in each state, by dotted path. An instance in `{ paying: 'card' }`
   * counts for both `paying` and `paying.card`.
   */
  readonly byState: Readonly<Record<string, number>>;
  /** The number of instances that are running, have finished (`done`), or have failed (`error`). */
  readonly byStatus: { readonly active: number; readonly done: number; readonly error: number };
  readonly byMachine: Readonly<Record<string, number>>;
  /** Set if some instances were counted by their state and context from before a migration. */
  readonly isMigrating?: true;
}

export function summarize(counts: readonly StateCount[]): InstanceCounts {
  const sumBy = (namesOf: (count: StateCount) => readonly string[]) => {
    const sums = new Map<string, number>();
    for (const count of counts) {
      for (const name of namesOf(count)) sums.set(name, (sums.get(name) ?? 0) + count.count);
    }
    return Object.fromEntries([...sums].sort(([a], [b]) => (a < b ? -1 : 1)));
  };
  return {
    total: counts.reduce((sum, { count }) => sum + count, 0),
    byState: sumBy(({ value }) => pathsOf(value)),
    byStatus: { active: 0, done: 0, error: 0, ...sumBy(({ status }) => [status]) },
    byMachine: sumBy(({ machine }) => [machine]),
  };
}

function pathsOf(value: StateValue): string[] {
  if (typeof value === 'string') return [value];
  return Object.entries(value).flatMap(([name, child = {}]) => [
    name,
    ...pathsOf(child).map((path) => `${name}.${path}`),
  ]);
}
