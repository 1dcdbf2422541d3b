/** Validates plan events that come from users or programs. */
import type { ShardsEvent } from './nextConfiguration.js';

/** The maximum number of characters in a name, and of elements in a list of names or addresses. */
const lengthMax = 255;

const fields: Readonly<Record<ShardsEvent['type'], Readonly<Record<string, Check>>>> = {
  join: { groups: isGroups },
  leave: { groups: isNames },
  move: { first: Number.isSafeInteger, last: Number.isSafeInteger, group: isName },
  locate: { groups: isGroups },
  lose: { groups: isNames },
  found: { seeking: Number.isSafeInteger, has: isObject },
  emptied: { groups: isNames },
  learn: { configuration: isObject },
};

type Check = (value: unknown) => boolean;

/** Returns a one-line validation error, or undefined if the event is well-formed. */
export function validatePlanEvent(event: unknown): string | undefined {
  const { type } = (event ?? {}) as { readonly type?: string };
  if (typeof type !== 'string' || !Object.hasOwn(fields, type)) {
    const eventTypes = 'join, leave, move, locate and lose';
    return `${JSON.stringify(type)} is not a plan event: expected one of ${eventTypes}`;
  }
  const checks = Object.entries(fields[type as ShardsEvent['type']]);
  const invalidField = checks.find(
    ([name, isValid]) => !isValid((event as Record<string, unknown>)[name]),
  );
  return invalidField === undefined ? undefined : `${type}: ${invalidField[0]} is invalid`;
}

function isName(value: unknown): boolean {
  return typeof value === 'string' && /^\S+$/u.test(value) && value.length <= lengthMax;
}

function isNames(value: unknown): boolean {
  return Array.isArray(value) && value.length <= lengthMax && value.every(isName);
}

function isObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isGroups(value: unknown): boolean {
  return (
    isObject(value) &&
    Object.entries(value!).every(([name, addresses]) => isName(name) && isNames(addresses))
  );
}
