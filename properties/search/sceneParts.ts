/** Building blocks of templates. */
import * as fc from 'fast-check';
import type { Fault, FaultWindow } from '../../sim/faults/fault.js';
import type { LoadItem, Schedule } from '../../sim/schedule.js';

/** A partial schedule whose faults, load and settings are designed to work together. */
export type FaultTemplate<C> = Partial<Schedule<C>> & Pick<Schedule<C>, 'windows' | 'load'>;

/** Generators of the clients' commands and queries. */
export interface RequestGenerators<C> {
  readonly command: fc.Arbitrary<C>;
  readonly query: fc.Arbitrary<unknown>;
}

/** A fault that starts at `at` and lasts for `dur` ms. */
export function during(at: number, dur: number, fault: Fault): FaultWindow {
  return { at, dur, fault };
}

/** Two clients take turns sending these commands. */
export function commandsOf<C>(
  startMs: number,
  everyMs: number,
  commands: readonly C[],
): LoadItem<C>[] {
  return commands.map((command, n) => ({ at: startMs + n * everyMs, client: n % 2, command }));
}

/** Five clients take turns sending these queries, so that some still use a deposed leader. */
export function readsOf<C>(
  startMs: number,
  everyMs: number,
  queries: readonly unknown[],
): LoadItem<C>[] {
  return queries.map((query, n) => {
    const item = { at: startMs + n * everyMs, client: n % 5 };
    return query === undefined ? item : { ...item, query };
  });
}

/** Generates an array of `minLength` to `maxLength` elements. */
export function arrayOf<T>(
  element: fc.Arbitrary<T>,
  minLength: number,
  maxLength: number,
): fc.Arbitrary<T[]> {
  return fc.array(element, { minLength, maxLength, size: 'max' });
}
