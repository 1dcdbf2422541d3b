/** Controls the client of one system. Each has its own process, so that they share no heap. */
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { ManagedProcess } from '../../cli/managedProcess.js';
import type { SystemOptions } from './clientMain.js';
import type { Loads } from './loads.js';

const mainPath = fileURLToPath(new URL('clientMain.js', import.meta.url));

export class ClientProcess {
  readonly #process: ManagedProcess;

  /** Resolves once the system serves requests. */
  static async start(options: SystemOptions): Promise<ClientProcess> {
    const client = new ClientProcess(options);
    await client.#response();
    return client;
  }

  private constructor(options: SystemOptions) {
    const commandLine = [process.execPath, mainPath, JSON.stringify(options)];
    const env = { ...process.env, NODE_ENV: 'production' };
    this.#process = new ManagedProcess(commandLine, { env, ipc: true });
  }

  call<K extends keyof Loads>(name: K, ...args: Parameters<Loads[K]>): ReturnType<Loads[K]> {
    this.#process.child.send([name, ...args]);
    return this.#response() as ReturnType<Loads[K]>;
  }

  /** Ends the client and its system, and removes their data. */
  async stop(): Promise<void> {
    if (this.#process.child.connected) this.#process.child.send(['stop']);
    await this.#process.ended;
  }

  async #response(): Promise<unknown> {
    const { child, ended } = this.#process;
    const message = await Promise.race([once(child, 'message'), ended]);
    if (!Array.isArray(message)) throw new Error(`a client failed:\n${this.#process.output()}`);
    return message[0].value;
  }
}
