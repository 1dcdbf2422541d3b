/**
 * Appends through the Clerk, which retries under the same session and sequence number, so each
 * append is applied at most once.
 */

import { AsyncClient } from '../../../actors/client/asyncClient.js';
import { RaftError } from '../../../actors/raftError.js';
import { systemClock } from '../../../actors/time/clock.js';
import { type TcpClientPort, tcpClientPort } from '../../../actors/transport/tcp/nodeTcpClient.js';
import { Clerk, KvError } from '../../../services/kv/clerk.js';
import { bytesCodec } from '../../../services/kv/store/kvStore.js';
import type { Appender, AppendOutcome } from './appender.js';

export class ClerkAppender implements Appender {
  readonly #port: TcpClientPort;
  readonly #client: AsyncClient<Uint8Array, Uint8Array, Uint8Array, Uint8Array>;
  readonly #clerk: Clerk;
  #isClosed = false;

  /** Connects to the cluster by the addresses (`host:port`) of its servers. */
  constructor(cluster: string, servers: readonly string[]) {
    this.#port = tcpClientPort({ cluster, servers });
    this.#client = new AsyncClient({ port: this.#port, clock: systemClock(), codec: bytesCodec });
    this.#clerk = new Clerk(this.#client);
  }

  whenReady(): Promise<boolean> {
    return Promise.resolve(!this.#isClosed);
  }

  async append(key: string, text: string): Promise<AppendOutcome> {
    try {
      await this.#clerk.append(key, text);
      return { type: 'done' };
    } catch (error) {
      return { type: isNotDone(error) ? 'notDone' : 'unknown', reason: (error as Error).message };
    }
  }

  close(): void {
    this.#isClosed = true;
    void this.#client.stop().then(() => this.#port.close());
  }
}

function isNotDone(error: unknown): boolean {
  return error instanceof KvError || (error instanceof RaftError && error.outcome === 'notDone');
}
