/** Test fixture: an in-process cluster whose servers can be restarted with other machines. */

import { bootstrapServer, createServer, type Server } from '../../../actors/server.js';
import { memoryStore } from '../../../actors/store/memoryStore.js';
import { systemClock } from '../../../actors/time/clock.js';
import { memoryNetwork } from '../../../actors/transport/memoryTransport.js';
import type { ActorConnection } from '../client/followChanges.js';
import type { Replicated } from '../replicate.js';

const realClock = systemClock();
const clock = { defer: (run: () => void) => realClock.defer(run) };

export const serverIds = ['s1', 's2', 's3'] as const;

/** Three servers whose stores survive restarts. */
export class RollingCluster {
  readonly #stores = new Map(serverIds.map((id) => [id as string, memoryStore(clock)]));
  readonly #servers = new Map<string, Server<any, any, any, any>>();
  readonly #failures = new Map<string, Promise<Error>>();
  readonly #network = memoryNetwork(clock);

  static async start(machines: Replicated<any>): Promise<RollingCluster> {
    const cluster = new RollingCluster();
    for (const [id, store] of cluster.#stores)
      await bootstrapServer({ ...bootstrapOptions(id), store });
    for (const id of serverIds) await cluster.restart(id, machines);
    return cluster;
  }

  async restart(id: string, machines: Replicated<any>): Promise<void> {
    await this.#servers.get(id)?.stop();
    const store = this.#stores.get(id)!;
    const transport = this.#network.transport(id);
    const server = createServer({
      ...bootstrapOptions(id),
      store,
      transport,
      stateMachine: machines,
    });
    this.#servers.set(id, server);
    const failure = new Promise<Error>((resolve) => {
      server.events$.subscribe({
        next: (event) => event.type === 'failed' && resolve(event.error),
      });
    });
    this.#failures.set(id, failure);
    await server.start();
  }

  server(id: string): Server<any, any, any, any> {
    return this.#servers.get(id)!;
  }

  /** Resolves with the error once the server has failed. */
  failure(id: string): Promise<Error> {
    return this.#failures.get(id)!;
  }

  get connection(): ActorConnection {
    return {
      execute: (...args) => this.#servers.get('s2')!.execute(...args),
      query: (...args) => this.#servers.get('s2')!.query(...args),
      watch: (...args) => this.#servers.get('s2')!.watch(...args),
    } as ActorConnection;
  }

  async stop(): Promise<void> {
    for (const server of this.#servers.values()) await server.stop();
  }
}

function bootstrapOptions(id: string) {
  return {
    id,
    cluster: 'rolling',
    servers: Object.fromEntries(serverIds.map((serverId) => [serverId, serverId])),
  };
}
