/**
 * Ends a run with lists: the slowest test files, the tests that were skipped, and the files that
 * did not finish. `.ci/run` collects their lines by the markers in capitals.
 */
import type { Reporter, TestModule } from 'vitest/node';

const slowestFileCount = 20;

export default class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    printList(`The ${slowestFileCount} slowest test files`, slowestFiles(modules));
    printList('Tests that were skipped for a missing program', modules.flatMap(skippedTests));
    printList('Tests that were skipped for another reason', modules.flatMap(unexplainedSkips));
    printList('Test files that did not finish: see HANG or the error above', unfinished(modules));
  }
}

function slowestFiles(modules: readonly TestModule[]): string[] {
  if (modules.length <= slowestFileCount) return [];
  return modules
    .map((module) => ({ name: module.relativeModuleId, ms: module.diagnostic().duration }))
    .sort((a, b) => b.ms - a.ms)
    .slice(0, slowestFileCount)
    .map(({ name, ms }) => ` TIME ${(ms / 1_000).toFixed(1).padStart(6)} s  ${name}`);
}

function skippedTests(module: TestModule): string[] {
  return [...module.children.allTests('skipped')].flatMap((test) => {
    const { missingPrograms } = test.meta();
    if (missingPrograms === undefined) return [];
    return ` MISSING ${missingPrograms}: ${module.relativeModuleId} > ${test.fullName}`;
  });
}

/** A filter by name, and a hook that fails, skip tests too. */
function unexplainedSkips(module: TestModule): string[] {
  if (!module.ok() || module.project.globalConfig.testNamePattern !== undefined) return [];
  return [...module.children.allTests('skipped')]
    .filter((test) => test.meta().missingPrograms === undefined)
    .map((test) => ` SKIPPED ${module.relativeModuleId} > ${test.fullName}`);
}

function unfinished(modules: readonly TestModule[]): string[] {
  return modules
    .filter((module) => ['queued', 'pending'].includes(module.state()))
    .map(({ relativeModuleId }) => ` UNFINISHED ${relativeModuleId}`);
}

function printList(heading: string, lines: readonly string[]): void {
  if (lines.length > 0) process.stdout.write(`\n ${heading}\n${lines.join('\n')}\n`);
}
