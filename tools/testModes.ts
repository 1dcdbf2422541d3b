/**
 * Divides the tests among three commands, each of which is a mode of vitest.
 *
 * | command                | mode       | tests                                                 |
 * | ---------------------- | ---------- | ----------------------------------------------------- |
 * | `npm test`             | `compiled` | those that no other command runs                      |
 * | `npm run test:all`     | `all`      | the files named `*.all.*`, and tests marked as `slow` |
 * | `npm run test:release` | `release`  | the files of {@link releaseFiles}                     |
 *
 * Only a file that samples its cases runs twice: `test:all` repeats it with all of them.
 * `npm run properties` uses the mode `properties`, which also provides a fresh seed.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';

/** The tests of a file that a mode runs. */
export type Selection = 'none' | 'quick' | 'slow' | 'every';

/**
 * The slow files that test the tests, the deployment files, the job queues of others, or a second
 * upgrade from an earlier release. CI runs the searches themselves, with the seed of each commit.
 */
const releaseFiles = [
  /(?:[Mm]utants|\/removal)\.all\./u,
  /^(?:testSupport|properties\/evidence\/(?!counterexamples|scripts|spec)\w+)\//u,
  /^properties\/search\/faultsCount\./u,
  /^tools\/deployTests\/\w+\.all\./u,
  /^cli\/machines\/deploy\.all\./u,
  /^services\/kv\/faultTests\/(?:jobQueues|bullmqGroups)\.all\./u,
];

/** Returns the mode that runs a file named `*.all.*`, or undefined for any other file. */
export function modeOfSlowFile(file: string): 'all' | 'release' | undefined {
  if (!file.includes('.all.')) return undefined;
  return releaseFiles.some((pattern) => pattern.test(file)) ? 'release' : 'all';
}

/** Returns what a mode runs of a test file, whose path is relative to `root`. */
export function selectionOf(root: string, file: string, mode: string | undefined): Selection {
  if (mode === undefined || !isTestMode(mode)) return 'every';
  const owner = modeOfSlowFile(file);
  if (owner !== undefined || mode === 'release') return mode === owner ? 'every' : 'none';
  if (mode !== 'all') return mode === 'compiled' ? 'quick' : 'every';
  const text = readFileSync(path.join(root, file), 'utf8');
  if (/\b(?:triesAll|sampleOf|playedRows)\b/u.test(text)) return 'every';
  return /\bslow\b.* from '.*\/sampling\.js'/u.test(text) ? 'slow' : 'none';
}

/** Whether a mode selects tests, and runs the build. Any other runs all tests on the sources. */
export function isTestMode(mode: string): boolean {
  return ['compiled', 'all', 'release', 'properties'].includes(mode);
}
