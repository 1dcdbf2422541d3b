/** `connect`: the client of `raftchart dev` and `raftchart serve --machines`. */

import { knownConnectionOptions } from '../../../../actors/transport/tcp/nodeTcpClient.js';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import type { Client, HasMachines } from '../../clientTypes.js';
import { type ConnectOptions, openClient } from './nodeOpenClient.js';

const knownOptions: KnownOptions<ConnectOptions> = {
  ...knownConnectionOptions,
  timeoutMs: true,
  version: true,
};

/**
 * Connects to replicated machines, in one group or several. `addresses` are some of those in
 * `--servers`, or that of `raftchart dev`, as a list or with commas between them. The type argument
 * is that of the result of `replicate`. Rejects with the reason if no server admits the client.
 *
 * @example
 * ```ts
 * import { replicate } from 'raftchart';
 * import { connect } from 'raftchart/client';
 * import { devServer } from 'raftchart/node';
 * import { createMachine } from 'xstate';
 *
 * const machines = replicate({ cart: createMachine({}) });
 * const server = await devServer(machines, { folder: './connected', port: 8080 });
 *
 * // In any process:
 * const client = await connect<typeof machines>('127.0.0.1:8080');
 * await client.actor('cart', 'ann').start();
 * console.log((await client.count()).total); // 1
 * await client.stop();
 * await server.stop();
 * ```
 */
export async function connect<R extends HasMachines = HasMachines>(
  addresses: string | readonly string[],
  options: ConnectOptions = {},
): Promise<Client<R>> {
  assertKnownOptions('connect', options, knownOptions);
  const [seeds, ownOptions] = [[addresses].flat(), { ...options }];
  return openClient(seeds, ownOptions) as never;
}
