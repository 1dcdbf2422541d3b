/**
 * Leaves expensive tests and cases to `npm run test:all`. That command finds the test files that
 * use these names by their text, so helpers must not use them in their place. A file whose tests
 * are all slow is named `*.all.*` instead.
 */
import { inject } from 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    /** Whether tests run all cases rather than a sample. */
    readonly triesAll: boolean;
    /** The mode of vitest: see `tools/testModes.ts`. */
    readonly mode?: string;
    /** The seed of `npm run properties`. All other commands use fixed seeds. */
    readonly freshSeed?: number | undefined;
  }
}

/** Whether tests run all cases rather than a sample. */
export const triesAll = inject('triesAll');

/** The options of a slow test or suite in a file of quick ones: only `test:all` runs it. */
export const slow = { tags: ['slow'] };

/** Returns all items under `test:all`, and otherwise `count` evenly spaced ones. */
export function sampleOf<T>(items: readonly T[], count: number): readonly T[] {
  if (triesAll || items.length <= count) return items;
  return Array.from(
    { length: count },
    (_, i) => items[Math.floor(((i + 0.5) * items.length) / count)]!,
  );
}
