/** Validates plan events that come from users or programs. */

import { isRecord } from '../../../../../machines/basics/arrays.js';
import type { ShardsEvent } from './nextConfiguration.js';

/** The maximum number of characters in a name, and of elements in a list of names or addresses. */
const lengthMax = 255;

const fieldChecksByEvent: Readonly<
  Record<ShardsEvent['type'], Readonly<Record<string, FieldCheck>>>
> = {
  join: { groups: isGroupMap },
  leave: { groups: isNameList },
  move: { first: Number.isSafeInteger, last: Number.isSafeInteger, group: isName },
  locate: { groups: isGroupMap },
  lose: { groups: isNameList, reinstate: (value) => value === undefined || isNameList(value) },
  rebalance: {},
  cancel: { number: Number.isSafeInteger, owners: isRangeList },
  limit: { bytesPerSecond: (value) => Number.isSafeInteger(value) && (value as number) >= 0 },
  found: { seeking: Number.isSafeInteger, has: isRecord },
  emptied: { groups: isNameList },
  learn: { configuration: isRecord },
};

type FieldCheck = (value: unknown) => boolean;

/** Returns a one-line validation error, or undefined if the event is well-formed. */
export function validatePlanEvent(event: unknown): string | undefined {
  const { type } = (event ?? {}) as { readonly type?: string };
  if (typeof type !== 'string' || !Object.hasOwn(fieldChecksByEvent, type)) {
    const eventTypes = 'join, leave, move, rebalance, cancel, limit, locate and lose';
    return `${JSON.stringify(type)} is not a plan event: expected one of ${eventTypes}`;
  }
  const checks = Object.entries(fieldChecksByEvent[type as ShardsEvent['type']]);
  const invalidField = checks.find(
    ([name, isValid]) => !isValid((event as Record<string, unknown>)[name]),
  );
  return invalidField === undefined ? undefined : `${type}: ${invalidField[0]} is invalid`;
}

/** A deeper value could overflow the stack on one server but not on another. */
const depthMax = 100;

/** Returns an error if `value` is nested too deeply, or has a key named `__proto__`. */
export function validateStructure(value: unknown, path: string, depth = 1): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  if (depth > depthMax)
    return `${path.slice(0, 60)}…: nested deeper than ${depthMax}, or circular; flatten it`;
  for (const [key, part] of Object.entries(value)) {
    if (key === '__proto__') return `${path}: rename the field named __proto__`;
    const partPath = Array.isArray(value) ? `${path}[${key}]` : `${path}.${key}`;
    const error = validateStructure(part, partPath, depth + 1);
    if (error !== undefined) return error;
  }
  return undefined;
}

function isName(value: unknown): boolean {
  return typeof value === 'string' && /^\S+$/u.test(value) && value.length <= lengthMax;
}

function isNameList(value: unknown): boolean {
  return Array.isArray(value) && value.length <= lengthMax && value.every(isName);
}

function isRangeList(value: unknown): boolean {
  const isRange = ({ first, last, group }: Record<string, unknown>) =>
    Number.isSafeInteger(first) && Number.isSafeInteger(last) && isName(group);
  return Array.isArray(value) && value.every((range) => isRecord(range) && isRange(range));
}

function isGroupMap(value: unknown): boolean {
  return (
    isRecord(value) &&
    Object.entries(value!).every(([name, addresses]) => isName(name) && isNameList(addresses))
  );
}
