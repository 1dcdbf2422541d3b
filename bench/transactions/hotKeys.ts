/**
 * Many clients that want the same few keys, of several groups, all the time: does each get them?
 */
import { RespClient } from '../cluster/respClient.js';
import { formatNumber } from '../table.js';

const contendingClients = 16;
const hotKeyCount = 4;
const contentionMs = 5_000;

/**
 * Checks that no client starves when many transactions contend for a few keys. Returns a line if
 * one does.
 */
export async function measureContention(
  ports: readonly number[],
  keys: readonly string[],
  print: (line: string) => void,
): Promise<readonly string[]> {
  const endMs = performance.now() + contentionMs;
  const results = await Promise.all(
    Array.from({ length: contendingClients }, (_, client) =>
      writeHotKeys(ports[client % ports.length]!, keys.slice(0, hotKeyCount), client, endMs),
    ),
  );
  const counts = results.map(({ count }) => count);
  const total = counts.reduce((sum, count) => sum + count, 0);
  const longest = Math.max(...results.map(({ longestMs }) => longestMs));
  print(
    `${contendingClients} clients write two of ${hotKeyCount} keys at a time: ` +
      `${formatNumber(total / (contentionMs / 1_000))} per second; ${Math.min(...counts)} to ` +
      `${Math.max(...counts)} per client; the longest wait was ${formatNumber(longest)} ms`,
  );
  return counts.includes(0) ? ['missed: a client completed no transaction'] : [];
}

async function writeHotKeys(port: number, keys: readonly string[], client: number, endMs: number) {
  const connection = new RespClient(port);
  let [count, longestMs] = [0, 0];
  for (; performance.now() < endMs; count++) {
    const startMs = performance.now();
    const [firstIndex, secondIndex] = [
      count + client,
      count + client + 1 + (count % (keys.length - 1)),
    ];
    const names = [firstIndex, secondIndex].map((index) => keys[index % keys.length]!);
    await connection.command('MSET', ...names.flatMap((name) => [name, `${client}`]));
    longestMs = Math.max(longestMs, performance.now() - startMs);
  }
  connection.close();
  return { count, longestMs };
}
