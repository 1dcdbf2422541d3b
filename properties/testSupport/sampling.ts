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
export function sampleOf<T>(items: readonly T[], count: number): readonly T[] {
  if (triesAll || items.length <= count) return items;
  return Array.from(
    { length: count },
    (_, i) => items[Math.floor(((i + 0.5) * items.length) / count)]!,
  );
}
