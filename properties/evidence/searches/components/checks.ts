/** The checks that fuzzers share. */
import { inspect, isDeepStrictEqual } from 'node:util';
import type { ManualClock } from '../../../../testSupport/manualClock.js';
import { checkEqual } from '../../../../testSupport/runs/programChecks.js';

const show = (value: unknown): string =>
  inspect(value, { depth: 4, maxArrayLength: 12, breakLength: Infinity }).slice(0, 600);

export function holds(rule: string, isTrue: boolean, evidence: unknown = ''): void {
  if (!isTrue) throw new Error(`Broken Rule: ${rule} ${show(evidence)}`);
}

export function same(rule: string, actual: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(actual, expected))
    throw new Error(`Broken Rule: ${rule}: ${show(actual)}, not ${show(expected)}`);
}

/** Returns the code or name of the error that `run` throws, or else its result. */
export function codeOrResult<T>(run: () => T): T | string {
  try {
    return run();
  } catch (error) {
    return (error as { code?: string }).code ?? (error as Error).name;
  }
}

/** Compares two values as JSON, so that a missing field equals an undefined one. */
export function checkSame(what: string, actual: unknown, expected: unknown): void {
  const [left, right] = [JSON.stringify([actual]), JSON.stringify([expected])];
  if (left !== right) checkEqual(what, JSON.parse(left)[0], JSON.parse(right)[0]);
}

/** Compares only the fields that `expected` has. */
export function checkFields(what: string, actual: any, expected: object): void {
  const fields = Object.keys(expected).map((name) => [name, actual?.[name]]);
  checkSame(what, Object.fromEntries(fields), expected);
}

/** Starts an operation that must call back once within `ms`. Returns the callback's arguments. */
export function complete<A extends unknown[]>(
  clock: ManualClock,
  ms: number,
  start: (done: (...results: A) => void) => void,
): A {
  const calls: A[] = [];
  start((...results) => void calls.push(results));
  clock.advance(ms);
  checkSame('the number of outcomes of one operation', calls.length, 1);
  return calls[0]!;
}

/** Returns the result of `run`, or what it throws. */
export function attempt(run: () => unknown): any {
  try {
    return run();
  } catch (error) {
    return error;
  }
}

/** Returns what `run` throws, if anything. */
export function thrownBy(run: () => unknown): Error | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    return error as Error;
  }
}
