/** The clock of search budgets. */
import process from 'node:process';

/** Returns this process's processor time in ms. Unlike wall time, it ignores other load. */
export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
