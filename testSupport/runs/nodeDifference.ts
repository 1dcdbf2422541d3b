/** Deep equality with a short explanation, for checks that run outside a test runner. */
import { inspect, isDeepStrictEqual } from 'node:util';

/** Describes the first part in which two values differ. Returns undefined if they are equal. */
export function differenceOf(path: string, actual: any, expected: any): string | undefined {
  if (isDeepStrictEqual(actual, expected)) return undefined;
  const isComparable =
    Object(actual) === actual && Object(expected) === expected && actual.length === expected.length;
  for (const name of isComparable ? Object.keys({ ...actual, ...expected }) : []) {
    const difference = differenceOf(`${path}.${name}`, actual[name], expected[name]);
    if (difference !== undefined) return difference;
  }
  const textOf = (value: unknown) =>
    inspect(value, { depth: 6, breakLength: Infinity, compact: true }).slice(0, 600);
  return `${path} is ${textOf(actual)} instead of ${textOf(expected)}`;
}
