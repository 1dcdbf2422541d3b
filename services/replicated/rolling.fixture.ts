/** Test fixture: an in-process cluster whose servers can be restarted with other machines. */

import { createServer, foundServer, type Server } from '../../actors/server.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { systemClock } from '../../actors/time/clock.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import type { ActorConnection } from './changes/follow.js';
import type { Replicated } from './replicate.js';

const systems = systemClock();
const clock = { defer: (run: () => void) => systems.defer(run) };

export const ids = ['s1', 's2', 's3'] as const;

/** Three servers whose stores survive restarts. */
export class Rolling {
  readonly #stores = new Map(ids.map((id) => [id as string, memoryStore(clock)]));
  readonly #servers = new Map<string, Server<any, any, any, any>>();
  readonly #failures = new Map<string, Promise<Error>>();
  readonly #network = memoryNetwork(clock);

  static async start(machines: Replicated<any>): Promise<Rolling> {
    const rolling = new Rolling();
    for (const [id, store] of rolling.#stores) await foundServer({ ...founding(id), store });
    for (const id of ids) await rolling.restart(id, machines);
    return rolling;
  }

  async restart(id: string, machines: Replicated<any>): Promise<void> {
    await this.#servers.get(id)?.stop();
    const store = this.#stores.get(id)!;
    const transport = this.#network.transport(id);
    const server = createServer({ ...founding(id), store, transport, stateMachine: machines });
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

  get entrance(): ActorConnection {
    return {
      execute: (...call) => this.#servers.get('s2')!.execute(...call),
      query: (...call) => this.#servers.get('s2')!.query(...call),
      watch: (...call) => this.#servers.get('s2')!.watch(...call),
    } as ActorConnection;
  }

  async stop(): Promise<void> {
    for (const server of this.#servers.values()) await server.stop();
  }
}

function founding(id: string) {
  return { id, cluster: 'rolling', servers: Object.fromEntries(ids.map((one) => [one, one])) };
}
