/** `devServer`: the library form of `raftchart dev`. */
import type { ActorConnection } from '../../changes/followChanges.js';
import type { MachinesByName, Replicated } from '../../replicate.js';
import type { WebHandlerOptions } from '../../web/webHandler.js';

/** The options of {@link devServer}. */
export interface DevServerOptions<Ms extends MachinesByName = any, User = any> {
  /** The folder for the instances. Default: `.raftchart`. */
  readonly folder?: string | undefined;
  /** The port of the console and the web handler; 0 for any, `false` for none. Default: 7300. */
  readonly port?: number | false | undefined;
  /** The options of the web handler. Default: pages on this machine may do and see everything. */
  readonly access?: WebHandlerOptions<Ms, User> | undefined;
  /** What happens if some instances do not fit. Default: `reject`, which names them. */
  readonly onUnfit?: 'reject' | 'forget' | undefined;
}

/** A connection that outlives reloads. Its calls wait while the machines are being replaced. */
export interface DevServer extends ActorConnection, AsyncDisposable {
  /** Where the console is, such as `http://127.0.0.1:7300`. The web handler is at `/web` there. */
  readonly url: string | undefined;
  stop(): Promise<void>;
}

/**
 * Starts one durable server for development. Another call for the same folder, in this process or
 * after a restart, replaces the machines and keeps their instances; `version` need not change. The
 * server stops cleanly on SIGINT and SIGTERM.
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
  return (await import('./nodeReloadingServer.js')).loadMachines(machines, options);
}
