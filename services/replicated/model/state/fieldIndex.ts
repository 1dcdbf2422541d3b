/**
 * Secondary indexes on fields of contexts. Each server derives them from its instances and its own
 * option `indexes`, and only queries read them, so they may change with any deploy.
 *
 * Each state and condition has two sorted sets for each field. One has the positions of
 * `sortKeys.ts`, and the other has the addresses of the instances without a sortable value. A query
 * merges one range from each state that it selects, so it visits no instance in another state or
 * with another value.
 */

import type {
  ContextFilter,
  InstanceCondition,
} from '../../../platform/operations/admin/actorAdmin.js';
import { fieldsOf } from '../packing/pack.js';
import { conditionOf, type Instance, parseAddress } from './instance.js';
import { labelOfInstance, SortedAddresses } from './instanceIndex.js';
import { patchedOf } from './patchedText.js';
import { pickFields } from './pickFields.js';
import {
  addressAt,
  boundAbove,
  type Interval,
  numberKeyOfText,
  positionOf,
  positionsOf,
  precedes,
  sortKeyOf,
  textKeyOf,
} from './sortKeys.js';

/** The indexed fields as dotted paths, by the stored name of their machine. */
export type IndexedFields = ReadonlyMap<string, readonly string[]>;

interface StateName {
  readonly machine: string;
  readonly condition: InstanceCondition;
  readonly label: string;
}

/** The estimated memory of an entry besides its characters, in bytes. */
const entryBytes = 48;
/** The same for an entry without a value, which only refers to the address of its instance. */
const referenceBytes = 12;

const kindByTag: Readonly<Record<string, string>> = {
  $map: 'a Map',
  $set: 'a Set',
  $date: 'a Date',
  $bytes: 'bytes',
  $buffer: 'bytes',
};

export function storedFieldOf(context: unknown, path: string): unknown {
  let value: any = fieldsOf(context);
  for (const name of path.split('.')) {
    const holder = value?.$error ?? value;
    value =
      Object(holder) === holder && Object.hasOwn(holder, name) ? fieldsOf(holder[name]) : undefined;
  }
  return value;
}

/** If no value of a filter can equal a stored value, returns what kind of value that is. */
function unmatchedKindOf(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  if ('$undefined' in value || '$number' in value || '$bigint' in value) return undefined;
  for (const tag in kindByTag) if (tag in value) return kindByTag[tag];
  return Array.isArray(value) ? 'an array' : 'an object';
}

/** A date is a problem only for a filter that tests equality. */
type FieldUse = 'equality' | 'order';

function problemText(
  machine: string,
  path: string,
  kind: string,
  use: FieldUse,
): string | undefined {
  const problem = `context.${path} of ${machine} holds ${kind}`;
  if (kind !== kindByTag['$date'])
    return `${problem}, which no index or filter matches; store a string, a number or a boolean`;
  return use === 'order' ? undefined : `${problem}, which only the option range matches`;
}

/** If a field of a stored context has a value that does not suit this use, returns a message. */
export function fieldProblemOf(
  machine: string,
  context: unknown,
  path: string,
  use: FieldUse,
): string | undefined {
  const kind = unmatchedKindOf(storedFieldOf(context, path));
  return kind && problemText(machine, path, kind, use);
}

/** Returns a field of a stored context as text. Undefined for null and for an object. */
function fieldTextOf(context: unknown, path: string): string | undefined {
  const stored: any = storedFieldOf(context, path);
  const value = (stored?.$bigint ?? stored) as string | number | boolean | object | undefined;
  return typeof value === 'object' || value === undefined ? undefined : String(value);
}

export function contextOf({ text }: Pick<Instance, 'text'>): unknown {
  return (JSON.parse(text) as { readonly context: unknown }).context;
}

export function matchesContext(context: unknown, filter: ContextFilter): boolean {
  return Object.entries(filter).every(
    ([path, value]) => fieldTextOf(context, path) === String(value),
  );
}

const setNameOf = (state: StateName, path: string, hasValue: boolean): string =>
  JSON.stringify([state.machine, path, state.condition, state.label, hasValue]);

/** Merges sorted sequences. */
function* merge(sequences: readonly Iterator<string>[], isDescending = false): Generator<string> {
  const ranges = sequences.map((rest) => ({ rest, head: rest.next().value as string | undefined }));
  for (;;) {
    let first: (typeof ranges)[number] | undefined;
    for (const range of ranges) {
      if (range.head === undefined) continue;
      if (first === undefined || precedes(range.head, first.head!, isDescending)) first = range;
    }
    if (first === undefined) return;
    yield first.head!;
    first.head = first.rest.next().value as string | undefined;
  }
}

export function* addressesAt(positions: Iterable<string>): Generator<string> {
  for (const position of positions) yield addressAt(position);
}

export class FieldIndex {
  /** The estimated memory of the entries. */
  bytes = 0;
  readonly fields: IndexedFields;
  /** How many instances have each kind of {@link unmatchedKindOf}, by machine and path. */
  readonly #problems = new Map<string, Map<string, number>>();
  readonly #sets = new Map<string, { readonly entries: SortedAddresses; size: number }>();

  constructor(fields: IndexedFields) {
    this.fields = fields;
  }

  change(before: Instance | undefined, after: Instance | undefined): void {
    const { machine } = parseAddress((before ?? after)!.address);
    const paths = this.fields.get(machine);
    if (paths === undefined) return;
    const [old, next] = [before, after].map((it) => it && rowOf(it, machine, paths));
    const isSameState = old?.label === next?.label && old?.condition === next?.condition;
    for (const path of paths) {
      const oldValue = storedFieldOf(old?.context, path);
      const nextValue = storedFieldOf(next?.context, path);
      if (isSameState && isIndexedAlike(oldValue, nextValue)) continue;
      if (old !== undefined) this.#update(old, path, oldValue, -1);
      if (next !== undefined) this.#update(next, path, nextValue, 1);
    }
  }

  /** Like {@link fieldProblemOf}, for any instance of the machine. */
  problemOf(machine: string, path: string, use: FieldUse): string | undefined {
    const kinds = this.#problems.get(`${machine}/${path}`)?.keys() ?? [];
    return Array.from(kinds, (kind) => problemText(machine, path, kind, use)).find(Boolean);
  }

  /** Iterates in order, from `first` on, over the addresses in these states with this value. */
  addresses(
    states: readonly StateName[],
    path: string,
    value: string,
    first: string,
  ): Generator<string> {
    // Equality compares texts, so '5' also finds the number 5.
    const keys = [textKeyOf(value), numberKeyOfText(value)].filter((key) => key !== undefined);
    const sets = this.#setsOf(states, path, true);
    const ranges = keys.map((key) => {
      const [, high] = positionsOf([key, boundAbove(key)]);
      return addressesAt(merge(sets.map((set) => set.between([positionOf(key, first), high]))));
    });
    return ranges.length === 1 ? ranges[0]! : merge(ranges);
  }

  /** Iterates in order over the positions in these states and in these ascending intervals. */
  *positions(
    states: readonly StateName[],
    path: string,
    intervals: readonly Interval[],
    isDescending = false,
  ): Generator<string> {
    const sets = this.#setsOf(states, path, true);
    for (const interval of isDescending ? intervals.toReversed() : intervals)
      yield* merge(
        sets.map((set) => set.between(interval, isDescending)),
        isDescending,
      );
  }

  /** Iterates in order over the addresses in these states whose field has no sortable value. */
  addressesWithoutValue(
    states: readonly StateName[],
    path: string,
    interval: Interval,
    isDescending: boolean,
  ): Generator<string> {
    const sets = this.#setsOf(states, path, false);
    return merge(
      sets.map((set) => set.between(interval, isDescending)),
      isDescending,
    );
  }

  #setsOf(states: readonly StateName[], path: string, hasValue: boolean): SortedAddresses[] {
    const names = new Set(states.map((state) => setNameOf(state, path, hasValue)));
    return [...names].flatMap((name) => this.#sets.get(name)?.entries ?? []);
  }

  #countProblem(field: string, problem: string, difference: 1 | -1): void {
    const counts = this.#problems.get(field) ?? new Map<string, number>();
    this.#problems.set(field, counts.set(problem, (counts.get(problem) ?? 0) + difference));
    if (counts.get(problem) === 0) counts.delete(problem);
  }

  #update(row: Row, path: string, value: unknown, difference: 1 | -1): void {
    const kind = unmatchedKindOf(value);
    if (kind !== undefined) this.#countProblem(`${row.machine}/${path}`, kind, difference);
    const key = sortKeyOf(value);
    const name = setNameOf(row, path, key !== undefined);
    const entry = key === undefined ? row.address : positionOf(key, row.address);
    const set = this.#sets.get(name) ?? { entries: new SortedAddresses(), size: 0 };
    if (difference > 0) set.entries.add(entry);
    else set.entries.remove(entry);
    set.size += difference;
    this.bytes += difference * (key === undefined ? referenceBytes : entryBytes + entry.length);
    if (set.size === 0) this.#sets.delete(name);
    else this.#sets.set(name, set);
  }
}

interface Row extends StateName {
  readonly address: string;
  readonly context: unknown;
}

function rowOf(instance: Instance, machine: string, paths: readonly string[]): Row {
  const [condition, label] = [conditionOf(instance), labelOfInstance(instance)];
  return {
    machine,
    condition,
    label,
    address: instance.address,
    context: indexedContextOf(instance, paths),
  };
}

/** Returns a context that has at least the indexed fields. */
function indexedContextOf(instance: Instance, paths: readonly string[]): unknown {
  const text = patchedOf(instance);
  if (text === undefined) return contextOf(instance);
  const picked = pickFields(
    text,
    paths.map((path) => ['context', ...path.split('.')]),
  );
  return (picked as { readonly context: unknown }).context;
}

function isIndexedAlike(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object') return a === b;
  return sortKeyOf(a) === sortKeyOf(b) && unmatchedKindOf(a) === unmatchedKindOf(b);
}
