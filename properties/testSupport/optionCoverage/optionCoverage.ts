/**
 * Accounts for every public option and administrative command: a search draws it, or a table says
 * why none does. Each area has a test file in this folder.
 *
 * A table must be complete. For an options type, the compiler checks that:
 *
 * ```ts
 * const settings: CoverageTable<Settings> = {
 *   leaseReads: varies('raft', (schedule) => schedule.settings?.leaseReads),
 *   inspect: notDrawn('It only observes.'),
 * };
 * it('draws the settings', () => expect(falseClaims(settings)).toEqual([]));
 * ```
 *
 * For flags and commands, the test compares the table's keys with the product's own list.
 *
 * A claim proves that a value is drawn. It does not prove that the workload passes it on.
 */

import { drawn } from '../../search/campaign.js';
import { allSearches } from '../mutants/allSearches.js';

/** The name of a search with schedules, or the function with which a search draws from a seed. */
type Source = string | ((seed: number) => unknown);

type Coverage =
  | { readonly source: Source; readonly valueIn: (schedule: any) => unknown }
  | { readonly reason: string };

export type CoverageTable<Options> = Readonly<Record<keyof Options, Coverage>>;

/** A claim must come true within this many schedules, so that a short search meets it. */
const schedulesMax = 400;

/** Claims that the schedules of a search differ in a value. */
export function varies(source: Source, valueIn: (schedule: any) => unknown): Coverage {
  return { source, valueIn };
}

/** Claims that the JSON of some, but not all, schedules of a search matches `pattern`. */
export function occurs(source: Source, pattern: RegExp): Coverage {
  return varies(source, (schedule) => pattern.test(JSON.stringify(schedule)));
}

/** States why no search draws an option, and which test covers it if it can affect data. */
export function notDrawn(reason: string): Coverage {
  return { reason };
}

/** Returns the names that the table calls drawn, although their value never varies. */
export function falseClaims(table: Readonly<Record<string, Coverage>>): string[] {
  return Object.entries(table).flatMap(([name, coverage]) => {
    if ('reason' in coverage) return [];
    const scheduleAt = samplerOf(coverage.source);
    const texts = new Set<string>();
    for (let run = 0; run < schedulesMax; run++) {
      const schedule = scheduleAt(run);
      // An absent object says nothing about its fields.
      if (schedule !== undefined) texts.add(JSON.stringify(coverage.valueIn(schedule)));
      if (texts.size > 1) return [];
    }
    return [name];
  });
}

const samplers = new Map<string, (run: number) => unknown>();

function samplerOf(source: Source): (run: number) => unknown {
  if (typeof source === 'function') return source;
  if (!samplers.has(source)) {
    const search = allSearches[source]?.create();
    if (typeof search !== 'object') throw new RangeError(`${source} is no search with schedules`);
    const cache: unknown[] = [];
    samplers.set(source, (run) => (cache[run] ??= drawn(search.schedules, 1, run).schedule));
  }
  return samplers.get(source)!;
}
