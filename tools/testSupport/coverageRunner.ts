/** The vitest runner of `npm run search:untested`. It saves the coverage of each test file. */
import type { RunnerTestSuite } from 'vitest';
import { BranchCounter, saveCoverage } from '../search/branchCoverage.js';
import { processorMs } from '../search/processorTime.js';
import WatchdogRunner from './watchdogRunner.js';

const counter = new BranchCounter();
await counter.start();
let startMs = processorMs();

export default class CoverageRunner extends WatchdogRunner {
  override async onAfterRunSuite(suite: RunnerTestSuite): Promise<void> {
    await super.onAfterRunSuite(suite);
    if (suite !== suite.file) return;
    const coverage = { name: suite.name, ms: processorMs() - startMs, counts: {} };
    await counter.addTo(coverage.counts);
    saveCoverage('tests', coverage);
    startMs = processorMs();
  }
}
