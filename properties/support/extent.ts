/**
 * Sampling for expensive tests: `npm test` runs a sample, and `npm run test:all` runs everything.
 * Test files that use this have `.all.` in their names.
 */
import { inject } from 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    /** Whether tests run all cases rather than a sample. */
    readonly triesAll: boolean;
  }
}

/** Whether tests run all cases rather than a sample. */
export const triesAll = inject('triesAll');

/** Returns all items under `test:all`, and otherwise `count` evenly spaced ones. */
export function sampleOf<T>(all: readonly T[], count: number): readonly T[] {
  if (triesAll || all.length <= count) return all;
  return Array.from(
    { length: count },
    (_, i) => all[Math.floor(((i + 0.5) * all.length) / count)]!,
  );
}
