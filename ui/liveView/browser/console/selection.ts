/** What the console shows. It lives in the address, so that links and the back button work. */
import {
  type InstanceCondition,
  instanceConditions,
  type ListOrder,
} from '../../../../services/platform/operations/admin/actorAdmin.js';

export interface Selection extends ListOrder {
  /** Lists the instances of all machines. `machine` then only belongs to `key`. */
  readonly all?: true | undefined;
  readonly machine?: string | undefined;
  readonly state?: string | undefined;
  readonly condition?: InstanceCondition | undefined;
  readonly deadLetters?: true | undefined;
  readonly prefix?: string | undefined;
  /** The values of indexed fields, as a query string. */
  readonly fields?: string | undefined;
  readonly key?: string | undefined;
}

/** Returns undefined unless the address is that of the console. */
export function selectionOf(hash: string): Selection | undefined {
  if (!/^#actors(?:\?|$)/u.test(hash)) return undefined;
  const { all, machine, state, prefix, fields, key, condition, deadLetters, orderBy, order } =
    Object.fromEntries(new URLSearchParams(hash.slice('#actors'.length)));
  const known = instanceConditions.find((name) => name === condition);
  return {
    all: all ? true : undefined,
    machine,
    state,
    prefix,
    fields,
    key,
    condition: known,
    deadLetters: deadLetters ? true : undefined,
    ...(orderBy && !deadLetters && { orderBy, order: order === 'desc' ? 'desc' : 'asc' }),
  };
}

export function hashOf(selection: Selection): string {
  const query = new URLSearchParams(Object.entries(selection).filter(([, value]) => value));
  return query.size === 0 ? '#actors' : `#actors?${query.toString()}`;
}

export function select(selection: Selection): void {
  location.hash = hashOf(selection);
}
