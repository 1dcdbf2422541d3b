/**
 * The adverse conditions of the kill test, by command-line name, and their simple background loads.
 */
import { spawnSync } from 'node:child_process';
import { startBigValues } from './bigValues.js';
import { startBusyLoops } from './busyLoops.js';
import type { KillCase } from './killCase.js';
import { writeExpiringKeys } from './lastingKeys.js';

const syncDelayMs = 150;
const jumpIntervalMs = 500;
/** etcd's default request limit is smaller than a big value. */
const etcdRequestBytesMax = 16 * 2 ** 20;

export const killCases = {
  'big-values': {
    description: '4 MiB values pass through a follower that also has slow readers',
    startBackground: startBigValues,
    etcd: () => ({ extraArgs: [`--max-request-bytes=${etcdRequestBytesMax}`] }),
  },
  'slow-syncs': {
    description: `each sync takes ${syncDelayMs} ms longer`,
    preload: new URL(`slowSyncs.js?ms=${syncDelayMs}`, import.meta.url),
    etcd: () =>
      canTrace()
        ? { wrapperCommand: slowSyncsByStrace }
        : { unsupportedReason: 'strace is not installed, or may not trace', isUnfair: true },
  },
  'clock-jumps': {
    description:
      `the wall clock of each server jumps every ` + `${jumpIntervalMs} ms, by up to two hours`,
    preload: new URL(`jumpingClock.js?ms=${jumpIntervalMs}`, import.meta.url),
    startBackground: writeExpiringKeys,
    // Clock jumps should cost nothing, so the comparison is still fair.
    etcd: () => ({ unsupportedReason: 'changing its clock requires root' }),
  },
  'busy-loops': {
    description: 'other processes keep every core busy',
    startBackground: startBusyLoops,
    etcd: () => ({}),
  },
} as const satisfies Readonly<Record<string, KillCase>>;

export type CaseName = keyof typeof killCases;

/**
 * strace delays the return of each sync. With `-D`, the spawned process is etcd and strace is its
 * child, so signals reach etcd.
 */
const slowSyncsByStrace = [
  'strace -D -f --seccomp-bpf -qq -o /dev/null -e trace=fsync,fdatasync',
  `-e inject=fsync,fdatasync:delay_exit=${syncDelayMs * 1_000}`,
].flatMap((args) => args.split(' '));

/** Returns whether strace is installed and permitted to trace. */
function canTrace(): boolean {
  const [command, ...args] = slowSyncsByStrace;
  return spawnSync(command!, [...args, process.execPath, '--version']).status === 0;
}
