/** The kill test's adverse conditions by command-line name, and their simple background loads. */

import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { withClient } from '../../cluster/respClient.js';
import { spawnLogged } from '../../harness/processes.js';
import { startBigValues } from './bigValues.js';
import type { BackgroundContext, BackgroundLoad, KillCase } from './killCase.js';

const expiringKeyCount = 100;
/** Longer than the run, but shorter than some clock jumps. */
const ttlSeconds = '600';

/** Writes keys with a TTL, which no clock jump may expire early. */
async function writeExpiringKeys({ cluster }: BackgroundContext): Promise<BackgroundLoad> {
  const keys = Array.from({ length: expiringKeyCount }, (_, i) => `lasting:${i}`);
  await withClient(cluster.clientPorts[0]!, async (client) => {
    for (const key of keys) await client.command('SET', key, key, 'EX', ttlSeconds);
  });
  return {
    keys,
    stop: async () => {},
    verify(values) {
      const expired = keys.filter((key) => values.get(key) !== key);
      if (expired.length === 0) return [];
      const count = `${expired.length} of ${expiringKeyCount}`;
      return [`${count} keys expired too soon: ${expired[0]} is the first`];
    },
  };
}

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
    description: `the wall clock of each server jumps every ${jumpIntervalMs} ms, by up to two hours`,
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

/** Creates CPU contention with one spinning process per core. */
async function startBusyLoops({ folder }: BackgroundContext): Promise<BackgroundLoad> {
  const loops = Array.from({ length: availableParallelism() }, (_, i) => {
    const args = ['--eval', 'for (;;);'];
    return spawnLogged([process.execPath, ...args], join(folder, `loop${i}.log`));
  });
  return {
    keys: [],
    stop: async () => void (await Promise.all(loops.map((loop) => loop.kill()))),
    verify: () => [],
  };
}
