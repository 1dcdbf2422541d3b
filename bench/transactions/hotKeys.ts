/**
 * Many clients that want the same few keys, of several groups, all the time: does each get them?
 */
import { RespClient } from '../cluster/respClient.js';
import { figure } from '../table.js';

const clients = 16;
const hot = 4;
const forMs = 5_000;

/**
 * Checks that no client starves when many transactions contend for a few keys. Returns a line if
 * one does.
 */
export async function hotKeys(
  ports: readonly number[],
  keys: readonly string[],
  print: (line: string) => void,
): Promise<readonly string[]> {
  const endMs = performance.now() + forMs;
  const results = await Promise.all(
    Array.from({ length: clients }, (_, client) =>
      write(ports[client % ports.length]!, keys.slice(0, hot), client, endMs),
    ),
  );
  const counts = results.map(({ count }) => count);
  const total = counts.reduce((sum, count) => sum + count, 0);
  const longest = Math.max(...results.map(({ longestMs }) => longestMs));
  print(
    `${clients} clients write two of ${hot} keys at a time: ` +
      `${figure(total / (forMs / 1_000))} per second; ${Math.min(...counts)} to ` +
      `${Math.max(...counts)} per client; the longest wait was ${figure(longest)} ms`,
  );
  return counts.includes(0) ? ['missed: a client completed no transaction'] : [];
}

async function write(port: number, keys: readonly string[], client: number, endMs: number) {
  const connection = new RespClient(port);
  let [count, longestMs] = [0, 0];
  for (; performance.now() < endMs; count++) {
    const begunMs = performance.now();
    const [one, other] = [count + client, count + client + 1 + (count % (keys.length - 1))];
    const names = [one, other].map((number) => keys[number % keys.length]!);
    await connection.command('MSET', ...names.flatMap((name) => [name, `${client}`]));
    longestMs = Math.max(longestMs, performance.now() - begunMs);
  }
  connection.close();
  return { count, longestMs };
}
