/** Skips the test files that would start after the deadline of a run. */
import { inject, type RunnerTask, type RunnerTestSuite } from 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    /** In ms since 1970. */
    readonly startUntilMs?: number;
  }
  interface TaskMeta {
    isLate?: true;
  }
}

/** Call it before each suite. A file that has failed to load stays failed. */
export function skipIfLate(suite: RunnerTestSuite): void {
  const deadlineMs = inject('startUntilMs') ?? Infinity;
  if (suite !== suite.file || suite.result?.state === 'fail' || Date.now() < deadlineMs) return;
  suite.meta.isLate = true;
  skip(suite);
}

function skip(task: RunnerTask): void {
  task.mode = 'skip';
  if (task.type === 'suite') task.tasks.forEach(skip);
}
