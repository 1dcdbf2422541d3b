/**
 * `npm run search:untested`: runs the quick unit and property tests with coverage, and lists the
 * branches that neither they nor the last `npm run search` reached. Arguments go to vitest. With
 * a `--mode`, such as `--mode all FILES`, those tests add to the coverage of the earlier ones.
 */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { clearCoverage, loadCoverage } from './branchCoverage.js';
import { reportUnreached } from './coverageReport.js';
import { projectUrl } from './measuredCode.js';

const searches = loadCoverage('searches');
if (searches.length === 0) {
  console.error('The coverage of the searches is missing: run `npm run search` first.');
  process.exit(2);
}
const isAdding = process.argv.includes('--mode');
if (!isAdding) clearCoverage('tests');
const selection = isAdding ? '' : ' --mode unskipped --project unit';
const vitest = `node_modules/vitest/vitest.mjs run${selection}`;
const { status } = spawnSync(process.execPath, [...vitest.split(' '), ...process.argv.slice(2)], {
  cwd: projectUrl,
  // Code from the compile cache has no block counters.
  env: { ...process.env, COUNT_BRANCHES: '1', NODE_DISABLE_COMPILE_CACHE: '1' },
  stdio: 'inherit',
});
reportUnreached('untested', [...searches, ...loadCoverage('tests')]);
process.exitCode = status ?? 1;
