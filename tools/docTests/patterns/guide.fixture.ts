/** The files of the guide of patterns, exactly as a reader saves them. */
import { documentBlocks } from '../documentBlocks.fixture.js';

export const guideFiles: Readonly<Record<string, string>> = Object.fromEntries(
  documentBlocks().flatMap(({ page, file, text }) =>
    page === 'docs/2-guides/actors/patterns.md' && file !== undefined ? [[file, text]] : [],
  ),
);

export const patternFiles = [
  'order.ts',
  'sale.ts',
  'show.ts',
  'copy.ts',
  'agent.ts',
  'job.ts',
  'batch.ts',
];
