/**
 * Secondary indexes on fields of contexts. Each server derives them from its instances and its own
 * option `indexes`, and only queries read them, so they may change with any deploy.
 *
 * Each state and condition has a sorted set for each field, with entries of the form
 * `<value as JSON><address>`. A query merges one range from each state that it selects, so it
 * visits no instance in another state or with another value.
 */

import type { ContextFilter, InstanceCondition } from '../../../operations/admin/actorAdmin.js';
import { fieldsOf } from '../packing/pack.js';
import { conditionOf, type Instance, parseAddress } from './instance.js';
import { labelOfInstance, SortedAddresses } from './instanceIndex.js';

/** The indexed fields as dotted paths, by the stored name of their machine. */
export type IndexedFields = ReadonlyMap<string, readonly string[]>;

interface StateName {
  readonly machine: string;
  readonly condition: InstanceCondition;
  readonly label: string;
}

/** An entry has only this many characters of a value. A query compares the whole value later. */
const valueLengthMax = 128;
/** The estimated memory of an entry besides its characters, in bytes. */
const entryBytes = 48;

const kindByTag: Readonly<Record<string, string>> = {
  $map: 'a Map',
  $set: 'a Set',
  $date: 'a Date',
  $bytes: 'bytes',
  $buffer: 'bytes',
};

function fieldOf(context: unknown, path: string): unknown {
  let value: any = fieldsOf(context);
  for (const name of path.split('.'))
    value =
      Object(value) === value && Object.hasOwn(value, name) ? fieldsOf(value[name]) : undefined;
  return value?.$bigint ?? value;
}

/** If a field of a stored context has a value that no filter can match, returns a message. */
export function fieldProblemOf(
  machine: string,
  context: unknown,
  path: string,
): string | undefined {
  const value = fieldOf(context, path);
  if (typeof value !== 'object' || value === null || '$undefined' in value || '$number' in value)
    return undefined;
  const [, kind = Array.isArray(value) ? 'an array' : 'an object'] =
    Object.entries(kindByTag).find(([tag]) => tag in value) ?? [];
  const problem = `context.${path} of ${machine} holds ${kind}`;
  return `${problem}, which no index or filter matches; store a string, a number or a boolean`;
}

/** Returns a field of a stored context as text. Undefined for null and for an object. */
function fieldTextOf(context: unknown, path: string): string | undefined {
  const value = fieldOf(context, path) as string | number | boolean | object | undefined;
  return typeof value === 'object' || value === undefined ? undefined : String(value);
}

export function contextOf({ text }: Instance): unknown {
  return (JSON.parse(text) as { readonly context: unknown }).context;
}

export function matchesContext(context: unknown, filter: ContextFilter): boolean {
  return Object.entries(filter).every(
    ([path, value]) => fieldTextOf(context, path) === String(value),
  );
}

const prefixOf = (value: string): string => JSON.stringify(value.slice(0, valueLengthMax));

const setNameOf = ({ machine, condition, label }: StateName, path: string): string =>
  JSON.stringify([machine, path, condition, label]);

export class FieldIndex {
  /** The estimated memory of the entries. */
  bytes = 0;
  readonly fields: IndexedFields;
  /** How many instances have each problem of {@link fieldProblemOf}, by machine and path. */
  readonly #problems = new Map<string, Map<string, number>>();
  readonly #sets = new Map<string, { readonly entries: SortedAddresses; size: number }>();

  constructor(fields: IndexedFields) {
    this.fields = fields;
  }

  change(before: Instance | undefined, after: Instance | undefined): void {
    const { machine } = parseAddress((before ?? after)!.address);
    const paths = this.fields.get(machine);
    if (paths === undefined) return;
    const [removed, added] = [before, after].map((it) => (it ? entriesOf(it, machine, paths) : []));
    for (const position of paths.keys()) {
      const [old, next] = [removed![position], added![position]];
      if (old?.set === next?.set && old?.entry === next?.entry) continue;
      if (old !== undefined) this.#update(old, -1);
      if (next !== undefined) this.#update(next, 1);
    }
  }

  /** Returns why the index of a field lacks some instances, if it does. */
  problemOf(machine: string, path: string): string | undefined {
    return this.#problems.get(`${machine}/${path}`)?.keys().next().value;
  }

  /** Iterates in order, from `first` on, over the addresses in these states with this value. */
  *addresses(
    states: readonly StateName[],
    path: string,
    value: string,
    first: string,
  ): Generator<string> {
    const prefix = prefixOf(value);
    const ranges = [...new Set(states.map((state) => setNameOf(state, path)))].flatMap((name) => {
      const rest = this.#sets.get(name)?.entries.from(prefix + first);
      return rest === undefined ? [] : { rest, head: rest.next().value as string | undefined };
    });
    for (;;) {
      let least: (typeof ranges)[number] | undefined;
      for (const range of ranges)
        if (range.head?.startsWith(prefix) && (least === undefined || range.head < least.head!))
          least = range;
      if (least === undefined) return;
      yield least.head!.slice(prefix.length);
      least.head = least.rest.next().value as string | undefined;
    }
  }

  #countProblem(field: string, problem: string, difference: 1 | -1): void {
    const counts = this.#problems.get(field) ?? new Map<string, number>();
    this.#problems.set(field, counts.set(problem, (counts.get(problem) ?? 0) + difference));
    if (counts.get(problem) === 0) counts.delete(problem);
  }

  #update({ set: name, entry, isProblem }: IndexEntry, difference: 1 | -1): void {
    if (isProblem) return this.#countProblem(name, entry, difference);
    const set = this.#sets.get(name) ?? { entries: new SortedAddresses(), size: 0 };
    if (difference > 0) set.entries.add(entry);
    else set.entries.remove(entry);
    set.size += difference;
    this.bytes += difference * (entryBytes + entry.length);
    if (set.size === 0) this.#sets.delete(name);
    else this.#sets.set(name, set);
  }
}

interface IndexEntry {
  readonly set: string;
  readonly entry: string;
  /** Set if `set` names a field, and `entry` says why its value cannot be indexed. */
  readonly isProblem?: true;
}

function entriesOf(
  instance: Instance,
  machine: string,
  paths: readonly string[],
): (IndexEntry | undefined)[] {
  const context = contextOf(instance);
  const state = { machine, condition: conditionOf(instance), label: labelOfInstance(instance) };
  return paths.map((path) => {
    const value = fieldTextOf(context, path);
    if (value === undefined) {
      const entry = fieldProblemOf(machine, context, path);
      return entry === undefined
        ? undefined
        : { set: `${machine}/${path}`, entry, isProblem: true };
    }
    // `join` returns a flat string, which takes less memory than a concatenation.
    return { set: setNameOf(state, path), entry: [prefixOf(value), instance.address].join('') };
  });
}
