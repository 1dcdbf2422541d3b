/** The rule for an app that reads whole files: no file is split, so each must fit into memory. */
import type { MapReduceApp } from './app.js';
import type { JobPlan } from './jobPlan.js';

/** The size limit of a whole file, after decoding. It is half the longest string of V8. */
export const wholeFileBytesMax = 256 * 1024 * 1024;

const remedy = "to get it in parts, let the app export reads = 'lines' or 'chunks'";

export function readsWholeFiles({ reads = 'contents' }: MapReduceApp): boolean {
  return reads === 'contents';
}

export function tooLargeMessage(name: string): string {
  return `${name} has more than 256 MiB, which is too much for one call of map; ${remedy}`;
}

/**
 * Returns a one-line error if the plan splits a file that the app must get whole. Besides a file
 * that is too large, the cause can be a plan of an earlier release, or an app that was edited.
 */
export function validateWholeFiles(app: MapReduceApp, plan: JobPlan): string | undefined {
  if (!readsWholeFiles(app)) return undefined;
  const file = plan.files.find(({ bytes }) => bytes > plan.splitBytes);
  if (file === undefined) return undefined;
  if (file.bytes > wholeFileBytesMax) return tooLargeMessage(file.name);
  const problem = `the job splits ${file.name}, but its app reads whole files`;
  return `${problem}; submit it again with this release`;
}
