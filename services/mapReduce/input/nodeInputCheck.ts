/** Detects input files that were deleted or truncated after submission. Appending is allowed. */
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Assignment, Perform } from '../job/assignment.js';
import { fileOf, type InputFile } from '../job/jobPlan.js';

/** Wraps `perform` to check a map task's input files before and after the task. */
export function withInputCheck(perform: Perform): Perform {
  return async (assignment) => {
    assertInputIntact(assignment);
    await perform(assignment);
    assertInputIntact(assignment);
  };
}

function assertInputIntact({ stage, task, plan }: Assignment): void {
  if (stage !== 'mapping') return;
  const file = fileOf(plan, task);
  for (const part of file.parts ?? [file]) assertLength(part, plan.inFolder);
}

function assertLength(
  { name, path = name, bytes: submittedBytes }: InputFile,
  inFolder: string,
): void {
  const stats = statSync(resolve(inFolder, path), { throwIfNoEntry: false });
  if (stats === undefined) throw new Error(`the input ${name} is gone`);
  if (stats.size >= submittedBytes) return;
  const sizes = `${stats.size} bytes, and had ${submittedBytes} when the job was submitted`;
  throw new Error(`the input ${name} has become shorter: it has ${sizes}`);
}
