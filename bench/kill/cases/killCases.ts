/** The cases of the kill test, by the names that the command line has for them. */
import { spawnSync } from 'node:child_process';
import { bigValues } from './bigValues.js';
import { busyLoops } from './busyLoops.js';
import type { KillCase } from './killCase.js';
import { lastingKeys } from './lastingKeys.js';

const syncMs = 150;
const jumpEveryMs = 500;
/** What etcd takes at most in one request, bytes: by default less than a big value. */
const etcdRequestBytesMax = 16 * 2 ** 20;

export const killCases = {
  'big-values': {
    what: 'values of 4 MiB go through a follower, where other clients read no answers',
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
    // Jumps may cost nothing, so the comparison is fair.
    etcd: () => ({ without: 'only root could have it read another clock' }),
  },
  'busy-loops': {
    what: 'a program beside the servers keeps each processor busy',
    beside: busyLoops,
    etcd: () => ({}),
  },
} as const satisfies Readonly<Record<string, KillCase>>;

export type CaseName = keyof typeof killCases;

/**
 * strace holds back the answer to each sync. With `-D` the process that is started is etcd itself,
 * and strace its child, so that signals reach the right one.
 */
const slowSyncsByStrace = [
  'strace -D -f --seccomp-bpf -qq -o /dev/null -e trace=fsync,fdatasync',
  `-e inject=fsync,fdatasync:delay_exit=${syncMs * 1_000}`,
].flatMap((words) => words.split(' '));

/** Whether strace is here, and may trace. */
function canTrace(): boolean {
  const [command, ...words] = slowSyncsByStrace;
  return spawnSync(command!, [...words, process.execPath, '--version']).status === 0;
}
