/**
 * The vitest configuration that runs unit tests against a mutant. It reads the mutant's text
 * changes as JSON from an environment variable, and applies them to the sources.
 */
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import {
  applyTextChange,
  type TextChange,
} from '../../properties/evidence/mutants/sourceReplacement.js';
import { pagePartsPlugin } from '../bundling/pageParts.js';

export const mutantVariable = 'RAFTCHART_MUTANT';

const changes = JSON.parse(process.env[mutantVariable] ?? '[]') as readonly TextChange[];

const mutantTests = {
  plugins: [
    // This file runs from `.build/tools/mutants`.
    pagePartsPlugin(fileURLToPath(new URL('../../..', import.meta.url))),
    {
      name: 'mutant',
      enforce: 'pre',
      transform(source: string, id: string): string | undefined {
        const fileChanges = changes.filter(({ file }) => id.split('?')[0]!.endsWith(`/${file}`));
        return fileChanges.length === 0 ? undefined : fileChanges.reduce(applyTextChange, source);
      },
    },
  ],
  test: {
    include: ['**/*.test.ts'],
    exclude: ['**/node_modules/**'],
    // The cache is keyed by the unchanged source, so it would hide the mutant.
    fsModuleCache: false,
    testTimeout: 300_000,
    provide: { triesAll: true },
    tags: [{ name: 'slow' }],
  },
};

export default mutantTests;
