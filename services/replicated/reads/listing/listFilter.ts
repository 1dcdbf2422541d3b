/** Validates the filter and the order of a list, and converts them to the form of a query. */
import type { StateValue } from 'xstate';
import { builtInClassOf } from '../../../../actors/basics/copyValue.js';
import type {
  ContextFilter,
  ListOrder,
  RangeFilter,
} from '../../../platform/operations/admin/actorAdmin.js';
import { resolveAddress } from '../../model/state/instanceCommand.js';
import {
  allNumbers,
  allTexts,
  boundAbove,
  type Interval,
  numberKeyOf,
  numberKeyOfText,
  textKeyOf,
} from '../../model/state/sortKeys.js';

export interface InstanceFilter {
  /** Selects the instances of the machine with this name. Default: all machines. */
  readonly machine?: string | undefined;
  /** Selects the instances whose key starts with this text. */
  readonly prefix?: string | undefined;
  /**
   * Selects instances by state, like `snapshot.matches`: `'paying'` or `{ paying: 'card' }`.
   * An array selects the instances in any of its states.
   */
  readonly state?: StateValue | readonly StateValue[] | undefined;
  /** Selects the instances that are running, have finished (`done`), or have failed (`error`). */
  readonly status?: 'active' | 'done' | 'error' | undefined;
  /**
   * Selects instances by fields of their context: `{ customer: 'ann' }`. It needs `machine`. Values
   * are compared as text. Unless one of the fields is in `indexes`, all instances are read.
   */
  readonly context?: ContextFilter | undefined;
  /** Selects by bounds of indexed fields: `{ total: { gte: 10, lt: 20 } }`. It needs `machine`. */
  readonly range?: RangeFilter | undefined;
}

/** Selects the instances whose field has a sort key in one of these ascending intervals. */
export interface KeyRange {
  readonly path: string;
  readonly intervals: readonly Interval[];
}

export interface Sort {
  readonly path: string;
  readonly isDescending: boolean;
}

export interface ScanFilter extends Omit<InstanceFilter, 'range'> {
  /** A query with ranges also has `sort`. */
  readonly ranges?: readonly KeyRange[];
  readonly sort?: Sort;
}

/** Separates a filter from the other options. Throws if the filter is invalid. */
export function validateFilter<T extends InstanceFilter & ListOrder>(
  { machine, prefix, state, status, context, range, orderBy, order, ...rest }: T,
  machines: ReadonlyMap<string, unknown>,
): [ScanFilter, Omit<T, keyof InstanceFilter | keyof ListOrder>] {
  if (machine !== undefined) resolveAddress({ machine, key: 'any' }, machines);
  if (prefix !== undefined && typeof prefix !== 'string') {
    throw new RangeError('prefix must be a string');
  }
  if (state !== undefined && ![state].flat().every(isStateValue)) {
    throw new RangeError(
      'state must be a string or an object, as for snapshot.matches, or an array of those',
    );
  }
  if (![undefined, 'active', 'done', 'error'].includes(status)) {
    throw new RangeError(`status: ${status} is not active, done or error`);
  }
  if (context !== undefined) assertValues(context);
  const ranges = range === undefined ? [] : rangesOf(range);
  const sort = sortOf({ orderBy, order }, ranges[0]?.path);
  if (machine === undefined && (context ?? range ?? sort) !== undefined)
    throw new RangeError(
      `${(context ?? range) ? 'a filter on the context' : 'a sorted list'} must name a machine`,
    );
  const conditions = {
    ...(context && { context: { ...context } }),
    ...(ranges.length > 0 && { ranges }),
  };
  return [{ machine, prefix, state, status, ...conditions, ...(sort && { sort }) }, rest];
}

function isStateValue(state: unknown): boolean {
  return typeof state === 'string' || isRecord(state);
}

function isRecord(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function sortOf({ orderBy, order }: ListOrder, rangePath: string | undefined): Sort | undefined {
  if (orderBy !== undefined && typeof orderBy !== 'string')
    throw new RangeError('orderBy must be the name of one indexed field');
  if (![undefined, 'asc', 'desc'].includes(order))
    throw new RangeError(`order: ${order} is not asc or desc`);
  const path = orderBy ?? rangePath;
  if (path !== undefined) return { path, isDescending: order === 'desc' };
  if (order !== undefined)
    throw new RangeError('order needs orderBy, which names an indexed field');
  return undefined;
}

/** A value may come from a request, so it is never read as a range. */
function assertValues(context: ContextFilter): void {
  if (!isRecord(context))
    throw new RangeError('context must be an object with the values of fields');
  for (const [path, value] of Object.entries(context)) {
    if (typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) continue;
    // JSON would drop an undefined value, and the filter would then select everything.
    const remedy = isRecord(value) ? `; for bounds, pass range: { ${path}: { gte } }` : '';
    throw new RangeError(`context.${path} must be a string, a number or a boolean${remedy}`);
  }
}

function rangesOf(range: RangeFilter): KeyRange[] {
  if (!isRecord(range)) throw new RangeError('range must be an object with the bounds of fields');
  return Object.entries(range).map(([path, bounds]) => ({
    path,
    intervals: intervalsOf(`range.${path}`, bounds),
  }));
}

/** Returns the interval of numbers and that of texts, each only if all bounds apply to it. */
function intervalsOf(name: string, range: unknown): Interval[] {
  const bounds = Object.entries(isRecord(range) ? range : {}).flatMap(([operator, bound]) => {
    if (!['gt', 'gte', 'lt', 'lte'].includes(operator))
      throw new RangeError(`${name}: ${operator} is not gt, gte, lt or lte`);
    return bound === undefined ? [] : { operator, keys: keysOf(`${name}.${operator}`, bound) };
  });
  if (bounds.length === 0) throw new RangeError(`${name} must have a bound: gt, gte, lt or lte`);
  const intervals = [allNumbers, allTexts].flatMap(([low, high], scale): Interval[] => {
    for (const { operator, keys } of bounds) {
      const key = keys[scale];
      if (key === undefined) return [];
      const edge = operator === 'gt' || operator === 'lte' ? boundAbove(key) : key;
      if (operator.startsWith('gt') && edge > low) low = edge;
      if (operator.startsWith('lt') && edge < high) high = edge;
    }
    return [[low, high]];
  });
  if (intervals.length === 0)
    throw new RangeError(`${name} has both a number and a text as bounds`);
  return intervals;
}

const isoDate = /^(\d{4}-\d\d(?:-\d\d)?)(?:[T ](\d\d:[\d:.]+)(Z|[+-]\d\d:\d\d)?)?$/u;

/** JSON and command lines give dates and bigints as text, so such a text bounds numbers too. */
function keysOf(
  name: string,
  bound: unknown,
): readonly [number: string | undefined, text?: string] {
  if (typeof bound === 'string') {
    const [, day, time = '00:00', zone = 'Z'] = isoDate.exec(bound) ?? [];
    const number = day ? numberKeyOf(Date.parse(`${day}T${time}${zone}`)) : numberKeyOfText(bound);
    return [number, textKeyOf(bound)];
  }
  const date = isRecord(bound) && builtInClassOf(bound) === 'Date' ? (bound as Date) : undefined;
  const value = date?.getTime() ?? bound;
  const key =
    typeof value === 'number' || typeof value === 'bigint' ? numberKeyOf(value) : undefined;
  if (key === undefined) throw new RangeError(`${name} must be a number, a valid Date or a string`);
  return date ? [key, textKeyOf(date.toISOString())] : [key];
}

/** Whether a filter has an order, a range or a list of states, which raftchart 0.7.0 lacks. */
export function isExtended({ sort, state }: ScanFilter): boolean {
  return sort !== undefined || Array.isArray(state);
}
