/**
 * Background load: writes values of several megabytes through a follower, while other clients
 * request them there and never read the responses.
 */
import { sleep } from '../../../cli/polling.js';
import { serverIndexOf } from '../../harness/processCluster.js';
import { type BackgroundContext, type BackgroundLoad, type SystemClient } from './killCase.js';

const valueBytes = 4 * 2 ** 20;
const writerCount = 2;
const slowReaderCount = 4;
/** GETs per slow reader; their responses exceed what a server may buffer for one client. */
const unreadCount = 8;
/** How long a slow reader stays connected before a new one replaces it. */
const slowReaderLifetimeMs = 5_000;
/** Delay between a writer's values, and after any failure. */
const pauseMs = 1_000;

/** The write history of one key. Writes are numbered from 1. */
export interface BigKey {
  readonly key: string;
  /** The number of the last write sent, or 0. */
  sent: number;
  /** The number of the last acknowledged write, or 0. */
  acknowledged: number;
  /** Writes with unknown outcome, which may take effect at any time or never. */
  readonly unknown: Set<number>;
}

export async function startBigValues(context: BackgroundContext): Promise<BackgroundLoad> {
  const bigKeys = Array.from(
    { length: writerCount },
    (_, i): BigKey => ({ key: `big:${i}`, sent: 0, acknowledged: 0, unknown: new Set() }),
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
    const requestedKeys = Array.from({ length: unreadCount }, (_, i) => keys[i % keys.length]!);
    const reader = await context.client.openSlowReader(port, requestedKeys);
    for (let ms = 0; ms < slowReaderLifetimeMs && !isStopped; ms += pauseMs) await sleep(pauseMs);
    reader.close();
  };
  const loops = [
    ...bigKeys.map((bigKey) => repeatOnFollower((port) => writeNext(context.client, port, bigKey))),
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
  const [follower] = cluster.others(serverIndexOf((await cluster.leader()).id));
  return cluster.clientPorts[follower!]!;
}

async function writeNext(client: SystemClient, port: number, bigKey: BigKey): Promise<void> {
  const writeNumber = ++bigKey.sent;
  bigKey.unknown.add(writeNumber);
  await client.set(port, bigKey.key, bigValue(bigKey.key, writeNumber));
  bigKey.unknown.delete(writeNumber);
  bigKey.acknowledged = writeNumber;
}

/** Returns the value of the write with this number; 0 is the empty initial value. */
export function bigValue(key: string, writeNumber: number): string {
  if (writeNumber === 0) return '';
  return `${key}.${writeNumber};`.padEnd(valueBytes, 'x');
}

/**
 * Checks that each key holds its last acknowledged value or one with unknown outcome, and that at
 * least one write was acknowledged.
 */
export function verifyBigKeys(
  bigKeys: readonly BigKey[],
  values: ReadonlyMap<string, string>,
): readonly string[] {
  if (bigKeys.every(({ acknowledged }) => acknowledged === 0)) {
    return ['no big value was acknowledged'];
  }
  return bigKeys.flatMap(({ key, acknowledged, unknown }) => {
    const allowed = [acknowledged, ...unknown];
    const value = values.get(key) ?? '';
    if (allowed.some((writeNumber) => value === bigValue(key, writeNumber))) return [];
    return [
      `acknowledged big values are present: violated: ${key} has ${value.length} ` +
        `characters starting with ${JSON.stringify(value.slice(0, 20))}; expected write ` +
        `${allowed.join(' or ')}`,
    ];
  });
}
