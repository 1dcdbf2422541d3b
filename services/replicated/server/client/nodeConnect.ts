/** `connect`: the client of `raftchart dev` and `raftchart serve --machines`. */
import type { TcpClientOptions } from '../../../../actors/transport/tcp/nodeTcpClient.js';
import type { MachinesByName } from '../../replicate.js';
import type { MachinesClient } from './machinesClient.js';

/** The options of {@link connect}. Those of `tcpClientPort` have the same meaning here. */
export interface ConnectOptions extends Omit<TcpClientOptions, 'servers' | 'cluster'> {
  /** The name that the cluster must have. Default: `main` with `tls`, and otherwise any name. */
  readonly cluster?: string | undefined;
  /** How long to wait for the first response of a leader, in ms. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * The version of the machines for which this program makes its events and inputs. The client's
   * `actor` needs it for those that `migratePayloads` lists.
   */
  readonly version?: number | undefined;
}

interface HasMachines {
  readonly types?: { readonly machines: MachinesByName };
}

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
): Promise<MachinesClient<NonNullable<R['types']>['machines']>> {
  const [seeds, ownOptions] = [[addresses].flat(), { ...options }];
  // A program that only imports `raftchart/node` does not pay for loading the client.
  return (await import('./nodeOpenClient.js')).openClient(seeds, ownOptions) as never;
}
