/** Reads CPU time and memory use from Linux's /proc. */
import { readdirSync, readFileSync } from 'node:fs';

/** Linux reports CPU time in hundredths of a second on every platform that Node supports. */
const ticksPerSecond = 100;

/** Returns the total CPU time (user and system, all threads) of these processes, in seconds. */
export function processCpuSeconds(pids: readonly number[]): number {
  const secondsOf = (pid: number) => parseCpuSeconds(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  return pids.reduce((sum, pid) => sum + secondsOf(pid), 0);
}

/** Returns the CPU time of these processes and of their children, running or ended, in seconds. */
export function treeCpuSeconds(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of readdirSync('/proc').map(Number).filter(Boolean)) {
    try {
      const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
      const fields = stat
        .slice(stat.lastIndexOf(')') + 2)
        .split(' ', 15)
        .map(Number);
      if (pids.includes(pid) || pids.includes(fields[1]!))
        ticks += fields.slice(11).reduce((sum, count) => sum + count);
    } catch {
      // The process has ended.
    }
  }
  return ticks / ticksPerSecond;
}

/** Parses user plus system time from /proc/<pid>/stat, whose name field may hold any text. */
export function parseCpuSeconds(stat: string): number {
  // Split the text after the process name, so that `fields[0]` is field 3 of the file (the state).
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond;
}

/** Returns the busy time of all CPUs since boot, in seconds. */
export function machineCpuSeconds(): number {
  const [user, nice, system, , , interrupts, softInterrupts] = readFileSync('/proc/stat', 'utf8')
    .split('\n', 1)[0]!
    .trim()
    .split(/\s+/)
    .slice(1)
    .map(Number);
  return (user! + nice! + system! + interrupts! + softInterrupts!) / ticksPerSecond;
}

export function residentBytes(pid: number): number {
  const match = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return Number(match?.[1]) * 1024;
}
