/** The key-value store in the soak, reached through ioredis. */
import type { Redis } from 'ioredis';
import { type AppendOutcome, connectRedis, outcomeTypeOf } from '../appending/appender.js';
import { type Application, type Site, shuffled } from './application.js';
import { type AppendStyle, copyOf, type JournalClient } from './journal.js';
import { hangMs } from './timeline.js';

const costlyScript = `local n = 0 for i = 1, 200000 do n = n + i % 7 end
return redis.call('APPEND', KEYS[1], ARGV[1])`;
/** Clients leave a silent server after this time, except the patient ones. */
const responseTimeoutMs = 1_000;

export function storeApplication(site: Site): Application {
  const { cluster } = site;
  let clientCount = 0;
  const open = (timeoutMs: number, name?: string) => {
    let turn = clientCount++;
    const nextPort = (): number => {
      const port = cluster.memberPorts[turn++ % cluster.memberPorts.length]!;
      if (name !== undefined) site.timeline.note(`${name} turns to port ${port}`);
      return port;
    };
    return new RedisJournals(nextPort, timeoutMs);
  };
  const auditor = open(responseTimeoutMs);
  const writers = [0, 1, 2, 3].flatMap((n) => [
    { client: open(responseTimeoutMs), kind: 'call' as const },
    { client: open(hangMs, `patient client ${n}`), kind: `call of patient client ${n}` as const },
  ]);
  const restartAll = () => cluster.rollingRestart(shuffled(site, cluster.members)).then(() => true);
  return {
    auditor,
    writers,
    workloads: [],
    faults: [{ name: 'rolling restart', endsSurvivors: true, run: restartAll }],
    requiredCounts: [],
    waitsBoundTo: (port) =>
      writers.flatMap(({ client, kind }) => (kind !== 'call' && client.port === port ? kind : [])),
    startClients: () => Promise.resolve(),
    async withBulkClient(use) {
      const pool = Array.from({ length: 24 }, () => open(hangMs));
      let turn = 0;
      await use({ append: (...args) => pool[turn++ % pool.length]!.append(...args) });
      await Promise.all(pool.map((client) => client.close()));
    },
    usage: () => Promise.resolve({}),
    async stop() {
      for (const { client } of [{ client: auditor }, ...writers]) await client.close();
    },
  };
}

/** A client that never resends, and turns to the next member when its connection fails. */
class RedisJournals implements JournalClient {
  /** The port of the latest connection. */
  port: number | undefined;
  readonly #nextPort: () => number;
  readonly #timeoutMs: number;
  #connection: Promise<Redis | undefined> | undefined;

  constructor(nextPort: () => number, timeoutMs: number) {
    this.#nextPort = nextPort;
    this.#timeoutMs = timeoutMs;
  }

  async append(key: string, tag: string, style: AppendStyle): Promise<AppendOutcome> {
    try {
      return { type: 'done', length: await this.#send((redis) => append(redis, key, tag, style)) };
    } catch (error) {
      const type = error instanceof NotConnected ? 'notDone' : outcomeTypeOf(error);
      return { type, reason: (error as Error).message };
    }
  }

  async read(key: string): Promise<string> {
    return (await this.#send((redis) => redis.get(key))) ?? '';
  }

  async remove(key: string): Promise<void> {
    await this.#send((redis) => redis.del(key));
  }

  keys(): Promise<readonly string[]> {
    return this.#send((redis) => redis.keys('*'));
  }

  async close(): Promise<void> {
    (await this.#connection)?.disconnect();
  }

  async #send<T>(command: (redis: Redis) => Promise<T>): Promise<T> {
    if (this.#connection === undefined) {
      this.port = this.#nextPort();
      this.#connection = connectRedis(this.port, this.#timeoutMs);
    }
    const connection = this.#connection;
    const redis = await connection;
    try {
      if (redis?.status !== 'ready') throw new NotConnected('not connected');
      return await command(redis);
    } catch (error) {
      if (outcomeTypeOf(error) === 'unknown' && connection === this.#connection) {
        this.#connection = undefined;
        redis?.disconnect();
      }
      throw error;
    }
  }
}

class NotConnected extends Error {}

async function append(redis: Redis, key: string, tag: string, style: AppendStyle): Promise<number> {
  if (style === 'plain') return redis.append(key, tag);
  if (style === 'costly') return Number(await redis.eval(costlyScript, 1, key, tag));
  const results = (await redis.multi().append(key, tag).append(copyOf(key), tag).exec())!;
  for (const [error] of results) if (error !== null) throw error;
  // Unequal lengths show half a transaction. The ledger then finds that the length is wrong.
  return results[0]![1] === results[1]![1] ? Number(results[0]![1]) : Number.NaN;
}
