/** Describes which arguments of a command are keys. */
import { integerArgument, type Request } from './request.js';

/** The argument positions of the keys (all 0 if none). A negative `last` counts from the end. */
export type KeyPositions = readonly [first: number, last: number, step: number];

/**
 * Fixed positions, or a function that returns the indexes of the keys. The function must accept any
 * arguments. It may omit a key only if the command then fails without accessing any key.
 */
export type Keys = KeyPositions | ((request: Request) => readonly number[]);

export const noKeys: KeyPositions = [0, 0, 0];
export const oneKey: KeyPositions = [1, 1, 1];
export const twoKeys: KeyPositions = [1, 2, 1];
export const allArgumentsKeys: KeyPositions = [1, -1, 1];
export const keysAndValues: KeyPositions = [1, -1, 2];

/** Locates the keys that follow a key count at `countIndex`, plus an optional destination key. */
export function countedKeys(countIndex: number, destinationIndex?: number): Keys {
  return (request) => {
    if (countIndex >= request.count) return [];
    const indexes = destinationIndex === undefined ? [] : [destinationIndex];
    const last = countIndex + Number(integerArgument(request, countIndex) ?? 0);
    if (last >= request.count) return indexes;
    for (let index = countIndex + 1; index <= last; index++) indexes.push(index);
    return indexes;
  };
}

/** Returns the indexes of a request's keys. */
export function keyIndexes(keys: Keys, request: Request): readonly number[] {
  if (typeof keys === 'function') return keys(request);
  const [first, last, step] = keys;
  const indexes: number[] = [];
  const end = last < 0 ? request.count + last : Math.min(last, request.count - 1);
  for (let index = first; first > 0 && index <= end; index += step) indexes.push(index);
  return indexes;
}
