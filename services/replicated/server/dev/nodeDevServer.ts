/** `devServer`: the library form of `raftchart dev`. */

import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import type { MachinesByName, Replicated } from '../../replicate.js';
import type { DevServer, DevServerOptions } from './devServer.js';

const knownOptions: KnownOptions<DevServerOptions> = {
  folder: true,
  port: true,
  access: true,
  origins: true,
  onUnfit: true,
};

/**
 * Starts one durable server for development. Another call for the same folder, in this process or
 * after a restart, replaces the machines and keeps their instances; `version` need not change. The
 * server stops cleanly on SIGINT and SIGTERM, unless the app's own listener ends the process first.
 *
 * @example
 * ```ts
 * import { replicate } from 'raftchart';
 * import { devServer } from 'raftchart/node';
 * import { createMachine } from 'xstate';
 *
 * const machines = replicate({ cart: createMachine({}) });
 * const server = await devServer(machines, { port: 8080 });
 * await machines.actor(server, 'cart', 'ann').start();
 * console.log(server.url); // http://127.0.0.1:8080
 * await server.stop();
 * ```
 */
export async function devServer<Ms extends MachinesByName, User = undefined>(
  machines: Replicated<Ms>,
  options: DevServerOptions<Ms, User> = {},
): Promise<DevServer> {
  assertKnownOptions('devServer', options, knownOptions);
  return (await import('./nodeReloadingServer.js')).loadMachines(machines, options);
}
