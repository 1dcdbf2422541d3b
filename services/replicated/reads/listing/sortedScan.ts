/**
 * Plans a sorted query of one group.
 *
 * A query normally walks the index of the ordered field from its cursor on. If another condition
 * selects few instances, as in "the orders of one customer, newest first", it sorts those in memory
 * instead. Both plans give the same positions, so each group and each page chooses for itself.
 */
import { addressesAt, contextOf, storedFieldOf } from '../../model/state/fieldIndex.js';
import type { Instance } from '../../model/state/instance.js';
import type { StateBucket } from '../../model/state/instanceIndex.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import {
  addressAt,
  allNumbers,
  allTexts,
  type Interval,
  isLongBound,
  positionOf,
  positionsOf,
  precedes,
  sortKeyOf,
} from '../../model/state/sortKeys.js';
import type { KeyRange, ScanFilter, Sort } from './listFilter.js';
import { scanLimits } from './scanLimits.js';

type SortedQuery = ScanFilter & { readonly after?: string | undefined };

export interface SortPlan {
  /** The positions that may match, in order, from the cursor on. */
  readonly positions: Iterable<string>;
  /** The ranges that the caller must still check. */
  readonly ranges: readonly KeyRange[];
  /** If present, no other address matches. */
  readonly selected?: ReadonlySet<string> | undefined;
}

/** Returns a key that puts the instances without a value last, in either direction. */
const lastKeyOf = ({ isDescending }: Sort): string => (isDescending ? '!' : '~');

/** The fields of the order and of the ranges must be indexed. `states` are the matching states. */
export function planSort(
  store: InstanceStore,
  query: SortedQuery,
  states: readonly StateBucket[],
): SortPlan {
  const { after, ranges = [] } = query;
  const sort = query.sort!;
  const selected = shortestOf(selectionsOf(store, query, states));
  const positions = selected && sortInMemory(store, selected, sort, ranges);
  if (positions !== undefined) {
    const rest = positions.filter(
      (it) => after === undefined || precedes(after, it, sort.isDescending),
    );
    return { positions: rest, ranges: [] };
  }
  return {
    positions: walkIndex(store, query, states),
    ranges: ranges.filter((it) => it.path !== sort.path || it.intervals.flat().some(isLongBound)),
    selected: selected && new Set(selected),
  };
}

/** Returns the addresses that each indexed condition selects, apart from the ordered range. */
function selectionsOf(
  { index, fieldIndex }: InstanceStore,
  { machine, prefix, context = {}, ranges = [], sort }: SortedQuery,
  states: readonly StateBucket[],
): Iterator<string>[] {
  const selections = Object.entries(context)
    .filter(([path]) => fieldIndex!.fields.get(machine!)!.includes(path))
    .map(([path, value]) => fieldIndex!.addresses(states, path, String(value), ''));
  for (const { path, intervals } of ranges.filter((it) => it.path !== sort!.path))
    selections.push(addressesAt(fieldIndex!.positions(states, path, intervals.map(positionsOf))));
  if (prefix) selections.push(index.addresses.between(startingWith(`${machine}/${prefix}`)));
  return selections;
}

function startingWith(prefix: string): Interval {
  let last = prefix.length - 1;
  while (prefix[last] === '\uffff') last--;
  return [prefix, prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1)];
}

/** Returns undefined if all selections are too long to be sorted in memory. */
function shortestOf(selections: readonly Iterator<string>[]): string[] | undefined {
  const probes = selections.map((rest) => ({ rest, addresses: [] as string[] }));
  for (let length = 0; probes.length > 0 && length <= scanLimits.sortedPerScanMax; length++) {
    for (const { rest, addresses } of probes) {
      const next = rest.next();
      if (next.done) return addresses;
      addresses.push(next.value);
    }
  }
  return undefined;
}

/** Returns undefined if the states are too long for one query to parse. */
function sortInMemory(
  store: InstanceStore,
  addresses: readonly string[],
  sort: Sort,
  ranges: readonly KeyRange[],
): string[] | undefined {
  const states: Pick<Instance, 'address' | 'text'>[] = [];
  let lengthLeft = scanLimits.workPerScanMax * scanLimits.parsedLengthPerWork;
  for (const address of addresses) {
    const { text } = store.get(address)!;
    lengthLeft -= text.length;
    if (lengthLeft < 0) return undefined;
    states.push({ address, text });
  }
  const positions = states.flatMap((state) => {
    const context = contextOf(state);
    const key = sortKeyOf(storedFieldOf(context, sort.path)) ?? lastKeyOf(sort);
    return matchesRanges(context, ranges) ? positionOf(key, state.address) : [];
  });
  return sort.isDescending ? positions.sort().toReversed() : positions.sort();
}

function* walkIndex(
  { fieldIndex }: InstanceStore,
  { machine, ranges, sort, after }: SortedQuery,
  states: readonly StateBucket[],
): Generator<string> {
  const { path, isDescending } = sort!;
  const restOf = ([low, high]: Interval, cursor: string | undefined): Interval => {
    if (cursor === undefined) return [low, high];
    return isDescending
      ? [low, cursor < high ? cursor : high]
      : [cursor > low ? cursor : low, high];
  };
  const range = ranges?.find((it) => it.path === path);
  const intervals = (range?.intervals ?? [allNumbers, allTexts]).map((it) =>
    restOf(positionsOf(it), after),
  );
  yield* fieldIndex!.positions(states, path, intervals, isDescending);
  if (range !== undefined) return;
  const lastKey = lastKeyOf(sort!);
  const lastAddress = after?.startsWith(lastKey) ? addressAt(after) : undefined;
  const rest = restOf(startingWith(`${machine}/`), lastAddress);
  for (const address of fieldIndex!.addressesWithoutValue(states, path, rest, isDescending))
    yield positionOf(lastKey, address);
}

export function matchesRanges(context: unknown, ranges: readonly KeyRange[]): boolean {
  return ranges.every(({ path, intervals }) => {
    const key = sortKeyOf(storedFieldOf(context, path));
    return key !== undefined && intervals.some(([low, high]) => low <= key && key < high);
  });
}

/** Returns a message if these states have values with which a range cannot be compared. */
export function rangeProblemOf(
  { fieldIndex }: InstanceStore,
  states: readonly StateBucket[],
  { path, intervals }: KeyRange,
): string | undefined {
  if (intervals.length > 1) return undefined;
  const isNumeric = intervals[0]![0] < allTexts[0];
  if (fieldIndex!.positions(states, path, [isNumeric ? allTexts : allNumbers]).next().done)
    return undefined;
  const field = `context.${path} of ${states[0]!.machine}`;
  return isNumeric
    ? `${field} holds strings, which a number as a bound never matches; store numbers`
    : `${field} holds numbers or dates, but a bound is neither; write 1000 or 2026-03-01`;
}

const shownLengthMax = 128;

/** Returns the value by which an instance is ordered, as text for an operator. */
export function orderValueOf(instance: Instance, { path }: Sort): { readonly orderValue?: string } {
  const value: any = storedFieldOf(contextOf(instance), path);
  if (sortKeyOf(value) === undefined) return {};
  if (value.$date !== undefined) return { orderValue: new Date(value.$date).toISOString() };
  return { orderValue: String(value.$bigint ?? value.$number ?? value).slice(0, shownLengthMax) };
}
