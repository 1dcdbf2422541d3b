/** Job plans for tests. Their input files do not exist. */
import { type JobPlan, planDefaults } from '../job/jobPlan.js';

/** A plan with `files` input files of one byte each, and the given overrides. */
export function examplePlan({
  files = 3,
  ...overrides
}: Partial<Omit<JobPlan, 'files'>> & { readonly files?: number } = {}): JobPlan {
  return {
    ...planDefaults,
    app: 'wordCount',
    parameters: {},
    inFolder: '/in',
    outFolder: '/out',
    files: Array.from({ length: files }, (_, index) => ({ name: `f${index}`, bytes: 1 })),
    ...overrides,
  };
}
