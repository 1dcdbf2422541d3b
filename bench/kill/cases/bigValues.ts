/**
 * Values of some megabytes that are written through a follower, and clients there that ask for them
 * and read nothing of the answers.
 */
import { sleep } from '../../../cli/polling.js';
import { numberOf } from '../killableServers.js';
import type { Beside, BesideSite } from './killCase.js';

const valueBytes = 4 * 2 ** 20;
const writerCount = 2;
const slowReaderCount = 4;
/** So many values a client asks for that reads none: more than a server may hold for it. */
const ignoredCount = 8;
/** How long a client ignores its answers before it hangs up and another comes, ms. */
const ignoringMs = 5_000;
/** Between the answer to a writer and its next value, and after any failure, ms. */
const pauseMs = 1_000;

/** The values of one key, which are numbered from 1 in the order of their writing. */
export interface BigKey {
  readonly key: string;
  /** The number of the last that was sent; 0 if there was none. */
  sent: number;
  /** The number of the last that was acknowledged; 0 if there was none. */
  acknowledged: number;
  /** Those without an answer, which may come into effect at any time, or never. */
  readonly unknown: Set<number>;
}

export async function bigValues(site: BesideSite): Promise<Beside> {
  const bigKeys = Array.from(
    { length: writerCount },
    (_, i): BigKey => ({ key: `big:${i}`, sent: 0, acknowledged: 0, unknown: new Set() }),
  );
  const keys = bigKeys.map(({ key }) => key);
  let isStopped = false;
  const again = async (act: (port: number) => Promise<void>): Promise<void> => {
    while (!isStopped) {
      await followerPort(site)
        .then(act)
        .catch(() => {});
      await sleep(pauseMs);
    }
  };
  const ignore = async (port: number): Promise<void> => {
    const asked = Array.from({ length: ignoredCount }, (_, i) => keys[i % keys.length]!);
    const reader = await site.client.ignoreAnswers(port, asked);
    for (let ms = 0; ms < ignoringMs && !isStopped; ms += pauseMs) await sleep(pauseMs);
    reader.close();
  };
  const working = [
    ...bigKeys.map((bigKey) => again((port) => writeNext(site, port, bigKey))),
    ...Array.from({ length: slowReaderCount }, () => again(ignore)),
  ];
  return {
    keys,
    async stop() {
      isStopped = true;
      await Promise.all(working);
    },
    verify: (values) => verifyBigKeys(bigKeys, values),
  };
}

async function followerPort({ cluster }: BesideSite): Promise<number> {
  const [follower] = cluster.others(numberOf((await cluster.leader()).id));
  return cluster.clientPorts[follower!]!;
}

async function writeNext({ client }: BesideSite, port: number, bigKey: BigKey): Promise<void> {
  const number = ++bigKey.sent;
  bigKey.unknown.add(number);
  await client.set(port, bigKey.key, bigValue(bigKey.key, number));
  bigKey.unknown.delete(number);
  bigKey.acknowledged = number;
}

/** What a key holds after its write with a number. */
export function bigValue(key: string, number: number): string {
  if (number === 0) return '';
  return `${key}.${number};`.padEnd(valueBytes, 'x');
}

/**
 * A key has to hold the last value that was acknowledged, or one without an answer; and something
 * has to have been acknowledged.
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
    if (allowed.some((number) => value === bigValue(key, number))) return [];
    return [
      `acknowledged big values are kept: broken: ${key} has ${value.length} characters from ` +
        `${JSON.stringify(value.slice(0, 20))} on, and not number ${allowed.join(' or ')}`,
    ];
  });
}
