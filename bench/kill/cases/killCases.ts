/**
 * The adverse conditions of the kill test, by command-line name, and their simple background loads.
 */
import { spawnSync } from 'node:child_process';
import { bigValues } from './bigValues.js';
import { busyLoops } from './busyLoops.js';
import type { KillCase } from './killCase.js';
import { lastingKeys } from './lastingKeys.js';

const syncMs = 150;
const jumpEveryMs = 500;
/** etcd's default request limit is smaller than a big value. */
const etcdRequestBytesMax = 16 * 2 ** 20;

export const killCases = {
  'big-values': {
    what: '4 MiB values pass through a follower that also has slow readers',
    beside: bigValues,
    etcd: () => ({ extraArgs: [`--max-request-bytes=${etcdRequestBytesMax}`] }),
  },
  'slow-syncs': {
    what: `each sync takes ${syncMs} ms longer`,
    preload: new URL(`slowSyncs.js?ms=${syncMs}`, import.meta.url),
    etcd: () =>
      canTrace()
        ? { wrapperCommand: slowSyncsByStrace }
        : { without: 'strace is not installed, or may not trace', isUnfair: true },
  },
  'clock-jumps': {
    what: `the wall clock of each server jumps every ${jumpEveryMs} ms, by up to two hours`,
    preload: new URL(`jumpingClock.js?ms=${jumpEveryMs}`, import.meta.url),
    beside: lastingKeys,
    // Clock jumps should cost nothing, so the comparison is still fair.
    etcd: () => ({ without: 'changing its clock requires root' }),
  },
  'busy-loops': {
    what: 'other processes keep every core busy',
    beside: busyLoops,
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
  `-e inject=fsync,fdatasync:delay_exit=${syncMs * 1_000}`,
].flatMap((words) => words.split(' '));

/** Returns whether strace is installed and permitted to trace. */
function canTrace(): boolean {
  const [command, ...words] = slowSyncsByStrace;
  return spawnSync(command!, [...words, process.execPath, '--version']).status === 0;
}
