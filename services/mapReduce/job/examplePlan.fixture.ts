/** For tests: plans of jobs, with files that are not there. */
import { type JobPlan, planDefaults } from './jobPlan.js';

/** So many files of one byte, unless told otherwise. */
export function examplePlan({
  files = 3,
  ...rest
}: Partial<Omit<JobPlan, 'files'>> & { readonly files?: number } = {}): JobPlan {
  return {
    ...planDefaults,
    app: 'wordCount',
    parameters: {},
    inFolder: '/in',
    outFolder: '/out',
    files: Array.from({ length: files }, (_, number) => ({ name: `f${number}`, bytes: 1 })),
    ...rest,
  };
}
