/** Redis clients that send one request at a time, and reconnect after any failure. */
import type { Redis } from 'ioredis';
import { sleep } from '../../../cli/polling.js';
import { connectRedis } from '../appending/appender.js';

/** If no response arrives within this time, the client reconnects, possibly to another server. */
const responseTimeoutMs = 10_000;
const retryDelayMs = 10;

/** What the clients do. Clients, their connections and the requests on each count from 0. */
export interface ClientWorkload {
  readonly clientCount: number;
  /** Returns the random number that selects the server for a connection. */
  drawServer(client: number, connection: number): number;
  /** Sends one request and pauses. Rejects if the request failed or its outcome is unknown. */
  send(redis: Redis, client: number, connection: number, request: number): Promise<void>;
}

/** Starts the clients. The returned function stops them, and waits for their last responses. */
export function startClients(ports: readonly number[], workload: ClientWorkload) {
  let isStopped = false;
  const sendRepeatedly = async (redis: Redis, client: number, connection: number) => {
    for (let request = 0; !isStopped; request++)
      await workload.send(redis, client, connection, request);
  };
  const runClient = async (client: number): Promise<void> => {
    for (let connection = 0; !isStopped; connection++) {
      const port = ports[workload.drawServer(client, connection) % ports.length]!;
      const redis = await connectRedis(port, responseTimeoutMs);
      if (redis === undefined) await sleep(retryDelayMs);
      else await sendRepeatedly(redis, client, connection).catch(() => {});
      redis?.disconnect();
    }
  };
  const loops = Array.from({ length: workload.clientCount }, (_, client) => runClient(client));
  return async (): Promise<void> => {
    isStopped = true;
    await Promise.all(loops);
  };
}
