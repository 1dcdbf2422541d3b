/**
 * Secondary indexes on fields of contexts. Each server derives them from its instances and its own
 * option `indexes`, and only queries read them, so they may change with any deploy.
 *
 * Each state and condition has a sorted set for each field, with entries of the form
 * `<value as JSON><address>`. A query merges one range from each state that it selects, so it
 * visits no instance in another state or with another value.
 */

import type { ContextFilter, InstanceCondition } from '../../operations/admin/actorAdmin.js';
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

/** Returns a field of a stored context as text. Undefined for null and for an object. */
function fieldTextOf(context: unknown, path: string): string | undefined {
  let value: any = fieldsOf(context);
  for (const name of path.split('.'))
    value =
      Object(value) === value && Object.hasOwn(value, name) ? fieldsOf(value[name]) : undefined;
  value = value?.$bigint ?? value;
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

  #update({ set: name, entry }: IndexEntry, difference: 1 | -1): void {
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
    // `join` returns a flat string, which takes less memory than a concatenation.
    return value === undefined
      ? undefined
      : { set: setNameOf(state, path), entry: [prefixOf(value), instance.address].join('') };
  });
}
