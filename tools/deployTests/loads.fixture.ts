/** Clients that write during a procedure, and later look for everything that was acknowledged. */
import { fileURLToPath } from 'node:url';
import type { Redis } from 'ioredis';
import { expect } from 'vitest';
import { ioredisClient } from '../../bench/harness/ioredisClient.js';
import type { ManagedProcess } from '../../cli/managedProcess.js';
import { eventually, shortSleep } from '../../testSupport/eventually.js';
import { password } from './deployFiles.fixture.js';
import type { Host, Network } from './hosts.fixture.js';

export interface Load {
  /** Waits for some more acknowledged writes. */
  progress(): Promise<void>;
  stop(): Promise<void>;
  /** Stops, and reads through these servers. */
  expectNothingLost(hosts: readonly Host[]): Promise<void>;
}

function connect({ ip, spec }: Host): Redis {
  const port = Number((spec.env['RAFTCHART_ADMIN'] ?? spec.env['RAFTCHART_REDIS'])!.split(':')[1]);
  return ioredisClient(port, { host: ip, password, retryStrategy: null });
}

/** Writes new keys through every server, and remembers those that were acknowledged. */
export class KeyLoad implements Load {
  readonly #acknowledged: string[] = [];
  readonly #writers: readonly Promise<void>[];
  #isStopped = false;

  constructor(network: Network) {
    this.#writers = network.hosts.map((host) => this.#write(host));
  }

  async progress(): Promise<void> {
    const count = this.#acknowledged.length;
    await eventually(() => expect(this.#acknowledged.length).toBeGreaterThan(count + 20));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  async expectNothingLost(hosts: readonly Host[]): Promise<void> {
    await this.stop();
    for (const host of hosts) {
      const read = () => {
        const client = connect(host);
        return client.mget(this.#acknowledged).finally(() => client.disconnect());
      };
      expect(await eventually(read)).toEqual(this.#acknowledged);
    }
  }

  async #write(host: Host): Promise<void> {
    let client = connect(host);
    for (let number = 0; ; number++) {
      await shortSleep();
      if (this.#isStopped) return client.disconnect();
      const key = `${host.spec.names[0]} ${number}`;
      const isDone = (await client.set(key, key).catch(() => undefined)) === 'OK';
      if (isDone) this.#acknowledged.push(key);
      else if (client.status === 'end') client = connect(host);
    }
  }
}

const payerPath = fileURLToPath(new URL('../../fixtures/payer.fixture.js', import.meta.url));

/** Pays into new accounts, from the host `client`, which resolves names as a container does. */
export class ActorLoad implements Load {
  readonly #client: Host;
  readonly #payer: ManagedProcess;

  constructor(network: Network) {
    this.#client = network.host('client');
    this.#payer = this.#spawn(network.hosts);
  }

  get #count(): number {
    return this.#payer.stdout.length;
  }

  async progress(): Promise<void> {
    const target = this.#count + 8;
    await eventually(() => expect(this.#count > target || !this.#payer.isRunning).toBe(true));
    this.#payer.assertRunning();
  }

  async stop(): Promise<void> {
    await this.#payer.kill();
  }

  async expectNothingLost(hosts: readonly Host[]): Promise<void> {
    await this.stop();
    const checker = this.#spawn(hosts, String(this.#count));
    expect(await checker.ended, checker.output()).toBe(0);
  }

  #spawn(hosts: readonly Host[], ...args: readonly string[]): ManagedProcess {
    const servers = hosts.map(({ spec }) => `${spec.names[0]}:7101`).join();
    return this.#client.spawn(['node', payerPath, servers, ...args]);
  }
}
