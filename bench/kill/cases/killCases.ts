/** Defines the kill test's cases. A case is an adverse condition under which leaders are killed. */
import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { sleep } from '../../../cli/polling.js';
import { withClient } from '../../cluster/respLoad.js';
import type { EtcdOptions } from '../../harness/etcdCluster.js';
import { type ProcessCluster, serverIndexOf } from '../../harness/processCluster.js';
import { spawnLogged } from '../../harness/processes.js';

export interface KillCase {
  /** A one-line description, shown in the help and in the output. */
  readonly description: string;
  /** A module that Node preloads in each raftchart server. */
  readonly preload?: URL;
  readonly startBackground?: (context: BackgroundContext) => Promise<BackgroundLoad>;
  /** Returns the etcd setup that comes closest to this case's adverse condition. */
  readonly etcd: () => EtcdSetup;
}

export interface EtcdSetup extends EtcdOptions {
  /** Why etcd cannot run under the adverse condition. If set, etcd runs without it. */
  readonly unsupportedReason?: string;
  /** Whether the comparison is meaningless because etcd runs without the adverse condition. */
  readonly isUnfair?: boolean;
}

export interface BackgroundContext {
  readonly cluster: ProcessCluster;
  readonly client: SystemClient;
  /** The folder for process logs. */
  readonly folder: string;
}

/** Sends requests to one server of raftchart or etcd. */
export interface SystemClient {
  /** Writes once through the server at `port`. Rejects on failure or an unknown outcome. */
  set(port: number, key: string, value: string): Promise<void>;
  /** Requests each of `keys` from the server at `port`, and never reads the responses. */
  openSlowReader(port: number, keys: readonly string[]): Promise<{ close(): void }>;
}

export interface BackgroundLoad {
  /** The keys that the background load wrote. The test reads them at the end. */
  readonly keys: readonly string[];
  readonly stop: () => Promise<void>;
  /** Checks the final values of the load's keys, and returns a message for each wrong one. */
  verify(values: ReadonlyMap<string, string>): readonly string[];
}

const bigValueBytes = 4 * 2 ** 20;
const writerCount = 2;
const slowReaderCount = 4;
/** The number of GETs that a slow reader sends. Their responses overflow its server-side buffer. */
const getsPerSlowReader = 8;
/** How long a slow reader stays connected before a new one replaces it. */
const slowReaderLifetimeMs = 5_000;
/** Delay between a writer's consecutive writes, and before a retry after any failure. */
const pauseMs = 1_000;

/** The write history of one key that holds big values. Writes are numbered from 1. */
export interface BigKey {
  readonly key: string;
  /** The number of the last write sent, or 0. */
  lastSentWrite: number;
  /** The number of the last acknowledged write, or 0. */
  lastAcknowledgedWrite: number;
  /** The numbers of the writes with unknown outcome, which may take effect at any time or never. */
  readonly unknownWrites: Set<number>;
}

/** Writes big values through a follower, while clients request them and never read the replies. */
async function startBigValues(context: BackgroundContext): Promise<BackgroundLoad> {
  const bigKeys = Array.from(
    { length: writerCount },
    (_, i): BigKey => ({
      key: `big:${i}`,
      lastSentWrite: 0,
      lastAcknowledgedWrite: 0,
      unknownWrites: new Set(),
    }),
  );
  const keys = bigKeys.map(({ key }) => key);
  let isStopped = false;
  const repeatOnFollower = async (action: (port: number) => Promise<void>): Promise<void> => {
    while (!isStopped) {
      await followerPort(context)
        .then(action)
        .catch(() => {});
      await sleep(pauseMs);
    }
  };
  const runSlowReader = async (port: number): Promise<void> => {
    const requestedKeys = Array.from(
      { length: getsPerSlowReader },
      (_, i) => keys[i % keys.length]!,
    );
    const reader = await context.client.openSlowReader(port, requestedKeys);
    for (let ms = 0; ms < slowReaderLifetimeMs && !isStopped; ms += pauseMs) await sleep(pauseMs);
    reader.close();
  };
  const loops = [
    ...bigKeys.map((bigKey) =>
      repeatOnFollower((port) => writeNextBigValue(context.client, port, bigKey)),
    ),
    ...Array.from({ length: slowReaderCount }, () => repeatOnFollower(runSlowReader)),
  ];
  return {
    keys,
    async stop() {
      isStopped = true;
      await Promise.all(loops);
    },
    verify: (values) => verifyBigKeys(bigKeys, values),
  };
}

async function followerPort({ cluster }: BackgroundContext): Promise<number> {
  const [follower] = cluster.otherMembers(serverIndexOf((await cluster.leader()).id));
  return cluster.clientPorts[follower!]!;
}

async function writeNextBigValue(
  client: SystemClient,
  port: number,
  bigKey: BigKey,
): Promise<void> {
  const writeNumber = ++bigKey.lastSentWrite;
  bigKey.unknownWrites.add(writeNumber);
  await client.set(port, bigKey.key, bigValue(bigKey.key, writeNumber));
  bigKey.unknownWrites.delete(writeNumber);
  bigKey.lastAcknowledgedWrite = writeNumber;
}

/** Returns the value of the write with this number; 0 is the empty initial value. */
export function bigValue(key: string, writeNumber: number): string {
  if (writeNumber === 0) return '';
  return `${key}.${writeNumber};`.padEnd(bigValueBytes, 'x');
}

/** Checks that each key holds its last acknowledged write, or one with an unknown outcome. */
export function verifyBigKeys(
  bigKeys: readonly BigKey[],
  values: ReadonlyMap<string, string>,
): readonly string[] {
  if (bigKeys.every(({ lastAcknowledgedWrite }) => lastAcknowledgedWrite === 0)) {
    return ['no big value was acknowledged'];
  }
  return bigKeys.flatMap(({ key, lastAcknowledgedWrite, unknownWrites }) => {
    const allowedWrites = [lastAcknowledgedWrite, ...unknownWrites];
    const value = values.get(key) ?? '';
    if (allowedWrites.some((writeNumber) => value === bigValue(key, writeNumber))) return [];
    return [
      `acknowledged big values are present: violated: ${key} has ${value.length} ` +
        `characters starting with ${JSON.stringify(value.slice(0, 20))}; expected write ` +
        allowedWrites.join(' or '),
    ];
  });
}

const expiringKeyCount = 100;
/** A TTL that is longer than the run, but shorter than some of the clock jumps. */
const ttlSeconds = '600';

/** Writes keys with a TTL. The test checks that no clock jump makes them expire early. */
async function writeExpiringKeys({ cluster }: BackgroundContext): Promise<BackgroundLoad> {
  const keys = Array.from({ length: expiringKeyCount }, (_, i) => `lasting:${i}`);
  await withClient(cluster.clientPorts[0]!, async (client) => {
    for (const key of keys) await client.command('SET', key, key, 'EX', ttlSeconds);
  });
  return {
    keys,
    stop: async () => {},
    verify(values) {
      const expiredKeys = keys.filter((key) => values.get(key) !== key);
      if (expiredKeys.length === 0) return [];
      const count = `${expiredKeys.length} of ${expiringKeyCount}`;
      return [`${count} keys expired too soon: ${expiredKeys[0]} is the first`];
    },
  };
}

const syncDelayMs = 150;
const clockJumpIntervalMs = 500;
/** A raised request size limit for etcd, whose default is too small for the big values. */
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
        ? { wrapperCommand: slowDiskStraceCommand }
        : { unsupportedReason: 'strace is not installed, or may not trace', isUnfair: true },
  },
  'clock-jumps': {
    description:
      'the wall clock of each server jumps every ' +
      `${clockJumpIntervalMs} ms, by up to two hours`,
    preload: new URL(`jumpingClock.js?ms=${clockJumpIntervalMs}`, import.meta.url),
    startBackground: writeExpiringKeys,
    // The comparison is still fair, because clock jumps should not affect raftchart at all.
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
 * The strace command that emulates a slow disk by delaying the return of each sync. With `-D`, the
 * spawned process is etcd and strace is its child, so signals reach etcd.
 */
const slowDiskStraceCommand = [
  'strace -D -f --seccomp-bpf -qq -o /dev/null -e trace=fsync,fdatasync',
  `-e inject=fsync,fdatasync:delay_exit=${syncDelayMs * 1_000}`,
].flatMap((args) => args.split(' '));

/** Returns whether strace is installed and permitted to trace. */
function canTrace(): boolean {
  const [command, ...args] = slowDiskStraceCommand;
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
    stop: async () => {
      await Promise.all(loops.map((loop) => loop.kill()));
    },
    verify: () => [],
  };
}
