/** `serveMachines`: the library form of `raftchart serve --machines`. */

import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import { knownHostOptions } from '../../platform/host/serverOptions.js';
import { logByDefault } from '../../platform/operations/monitoring/nodeLogging.js';
import type { Replicated } from '../replicate.js';
import type { MachineServer, ServeMachinesOptions } from './machineServer.js';

const knownOptions: KnownOptions<ServeMachinesOptions> = {
  ...knownHostOptions,
  folder: true,
  listen: true,
  cluster: true,
  servers: true,
  bootstrap: true,
  groups: true,
  adminPort: true,
  adminHost: true,
  adminTls: true,
  announce: true,
};

/**
 * Starts one server of a cluster that hosts the machines, in one group or several. It prints its
 * warnings and errors, unless you call `logEvents` for it.
 *
 * @example
 * ```ts
 * import { replicate } from 'raftchart';
 * import { serveMachines } from 'raftchart/node';
 * import { createMachine } from 'xstate';
 *
 * const machines = replicate({ cart: createMachine({}) });
 * const server = await serveMachines(machines, {
 *   id: 's1',
 *   servers: { s1: '127.0.0.1:7401' },
 *   folder: './carts',
 *   bootstrap: true, // For the first start only.
 * });
 * await server.actor('cart', 'ann').start();
 * console.log((await server.count()).total); // 1
 * await server.stop();
 * ```
 */
export async function serveMachines<R extends Replicated<any>>(
  machines: R,
  options: ServeMachinesOptions,
): Promise<MachineServer<R>> {
  assertKnownOptions('serveMachines', options, knownOptions);
  // A program that only imports `raftchart/node` does not pay for loading the process.
  return (await import('./nodeMachineServer.js')).startMachineServer(
    machines,
    options,
    logByDefault,
  );
}
