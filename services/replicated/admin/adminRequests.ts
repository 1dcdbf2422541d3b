/**
 * Validates the requests of the administration interface. An unknown or empty field is an error,
 * because a filter that lost a field would select more instances than the operator meant.
 */
import { asError } from '../../../actors/raftError.js';
import { type KnownOptions, unknownOptionError } from '../../../machines/basics/knownOptions.js';
import {
  type AdminFilter,
  type AdminListFilter,
  type AdminPageRequest,
  type InstanceName,
  instanceConditions,
} from '../../platform/operations/admin/actorAdmin.js';
import type { InspectReplies } from '../leader/inspection/inspectQueries.js';
import { commandLimits, resolveAddress, unpackEvent } from '../model/state/instanceCommand.js';
import { assertKnownStates } from '../reads/listing/knownStates.js';
import { isExtended, type ScanFilter, validateFilter } from '../reads/listing/listFilter.js';

export const filterFields = Object.keys({
  machine: true,
  prefix: true,
  state: true,
  status: true,
  condition: true,
  context: true,
  range: true,
  deadLetters: true,
} satisfies KnownOptions<Omit<AdminListFilter, 'orderBy' | 'order'>>);
export const pageFields = ['limit', 'cursor'];

export type SummaryFilter = ScanFilter & Pick<AdminFilter, 'condition' | 'deadLetters'>;

export function assertFields(subject: string, request: unknown, fields: readonly string[]): void {
  if (typeof request !== 'object' || request === null || Array.isArray(request))
    throw new RangeError(`expected an object with the fields ${fields.join(', ')}`);
  const unknown = Object.keys(request).find((name) => !fields.includes(name));
  if (unknown !== undefined) throw unknownOptionError(subject, unknown, fields);
}

/** The machines of the cluster. It maps their names in the code to stored names, and back. */
export class Catalog {
  readonly release: number;
  readonly machines: InspectReplies['charts']['machines'];
  readonly #storedNames: ReadonlyMap<string, string>;

  constructor({ release: machinesVersion, machines }: InspectReplies['charts']) {
    this.release = machinesVersion;
    this.machines = machines;
    this.#storedNames = new Map(machines.map(({ name, storedName }) => [name, storedName]));
  }

  /** Returns an instance's stored name. It ignores other fields, such as those of a summary. */
  resolve(instance: InstanceName): InstanceName {
    return asRangeError(() => resolveAddress(Object(instance), this.#storedNames));
  }

  /** Like `resolve`, but accepts any machine, because dead letters can outlive theirs. */
  resolveReceiver(instance: InstanceName): InstanceName {
    const { machine } = Object(instance) as InstanceName;
    if (typeof machine !== 'string' || machine.includes('/') || this.#storedNames.has(machine))
      return this.resolve(instance);
    return asRangeError(() => resolveAddress(instance, new Map([[machine, machine]])));
  }

  /** Every server checks the filter of a repair again, so it has only what all releases know. */
  resolveRepairFilter(filter: AdminFilter): AdminFilter {
    for (const [name, value] of Object.entries(filter))
      if (value === undefined)
        throw new RangeError(`where.${name} is undefined; give it a value, or leave it out`);
    const resolved = this.resolveFilter(filter);
    if (isExtended(resolved))
      throw new RangeError(
        'where takes no range and only one state; list the instances, and name their keys',
      );
    return { ...filter, machine: resolved.machine };
  }

  resolveFilter(filter: AdminListFilter): SummaryFilter {
    const { machine, prefix, state, condition, deadLetters } = filter;
    const [valid] = asRangeError(() => validateFilter(filter as never, this.#storedNames));
    const states = state === undefined ? [] : [state, ...[state].flat()];
    if (prefix === '' || states.some((it) => Object.keys(it).length === 0))
      throw new RangeError('prefix and state must not be empty');
    for (const name of ['context', 'range'] as const)
      if (filter[name] !== undefined && Object.keys(filter[name]).length === 0)
        throw new RangeError(`${name} must not be empty`);
    assertKnownStates(
      valid,
      this.machines.flatMap(({ name, chart }) => ((machine ?? name) === name ? chart : [])),
    );
    if (condition !== undefined && !instanceConditions.includes(condition))
      throw new RangeError(`condition: ${condition} is not ${instanceConditions.join(' or ')}`);
    if (![undefined, true].includes(deadLetters))
      throw new RangeError('deadLetters must be true or absent');
    // A receiver that does not exist is in no index.
    if (deadLetters && valid.sort)
      throw new RangeError('deadLetters cannot be combined with an order or a range');
    return { ...valid, condition, deadLetters, machine: machine && this.#storedNames.get(machine) };
  }

  readonly toPublic = <T extends InstanceName>(item: T): T => {
    const known = this.machines.find(({ storedName }) => storedName === item.machine);
    return { ...item, machine: known?.name ?? item.machine };
  };
}

export function assertPage({ limit, cursor }: AdminPageRequest, limitMax: number): void {
  if (limit !== undefined && !(Number.isInteger(limit) && limit >= 1 && limit <= limitMax))
    throw new RangeError(`limit: ${limit} is not an integer from 1 to ${limitMax}`);
  if (cursor !== undefined && typeof cursor !== 'string') throw invalidCursor();
}

export function invalidCursor(): RangeError {
  return new RangeError('cursor must come from the previous page');
}

export function assertEvent({ event, id }: { readonly event?: unknown; readonly id?: unknown }) {
  asRangeError(() => unpackEvent({ event: event ?? null }));
  const { idLengthMax } = commandLimits;
  if (id !== undefined && (typeof id !== 'string' || id === '' || id.length > idLengthMax))
    throw new RangeError(`an id must be a string of 1 to ${idLengthMax} characters`);
}

function asRangeError<T>(validate: () => T): T {
  try {
    return validate();
  } catch (cause) {
    throw new RangeError(asError(cause).message, { cause });
  }
}
