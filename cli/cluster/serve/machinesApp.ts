/** What `raftchart serve --machines` adds to `serve`: the module, its process, and its web port. */

import type { Address } from '../../../actors/transport/address.js';
import type { KvServer } from '../../../services/platform/host/hostProcess.js';
import { hasMachinesMarker } from '../../../services/platform/host/nodeDataFolder.js';
import type { KvServerOptions } from '../../../services/platform/host/serverOptions.js';
import type { ActorAdmin } from '../../../services/platform/operations/admin/actorAdmin.js';
import { HttpListener } from '../../../services/platform/operations/http/nodeHttpListener.js';
import { actorAdmin } from '../../../services/replicated/admin/createActorAdmin.js';
import type { Replicated } from '../../../services/replicated/replicate.js';
import { logStrayRejections } from '../../../services/replicated/sandbox/nodeActivityScope.js';
import { MachineProcess } from '../../../services/replicated/server/machineProcess.js';
import {
  machinePlatform,
  noListener,
} from '../../../services/replicated/server/nodeMachinePlatform.js';
import {
  claimFolder,
  writeMachinesMarker,
} from '../../../services/replicated/server/nodeMachinesFolder.js';
import { createWebHandler, type WebHandler } from '../../../services/replicated/web/webHandler.js';
import { badInput, throwAsCliError } from '../../cliError.js';
import { loadMachinesModule, type MachinesModule } from '../../machines/machinesModule.js';

export class MachinesApp {
  readonly #module: MachinesModule;
  readonly #isBuiltIn: boolean;
  #process: MachineProcess | undefined;
  #webServer: HttpListener | undefined;
  #webHandler: WebHandler | undefined;
  /** The administration interface, once the server exists. */
  admin: ActorAdmin | undefined;

  private constructor(module: MachinesModule, isBuiltIn = false) {
    this.#isBuiltIn = isBuiltIn;
    this.#module = module;
  }

  /** Loads the module, and opens the web port. Rejects with a `CliError`. */
  static async load(
    file: string | Replicated<any>,
    web: Address | undefined,
  ): Promise<MachinesApp> {
    if (typeof file !== 'string')
      return new MachinesApp({ machines: file, access: undefined }, true);
    logStrayRejections();
    const app = new MachinesApp(await loadMachinesModule(file));
    if (web === undefined) return app;
    if (typeof app.#module.access?.authorize !== 'function')
      throw badInput(`--web would refuse every request: export access = { authorize } in ${file}`);
    app.#webServer = new HttpListener((request, response) => {
      if (app.#webHandler !== undefined) app.#webHandler.node(request, response);
      else response.writeHead(503, { 'retry-after': '1' }).end();
    });
    await app.#webServer.listen(web, 'choose another address with --web').catch(throwAsCliError);
    return app;
  }

  /** Up to 0.8.0, `mapreduce serve` wrote no marker, so the snapshot of its folder must decide. */
  claimFolder(folder: string): Promise<void> {
    return claimFolder(folder, { mayHaveSnapshot: this.#isBuiltIn }).catch(throwAsCliError);
  }

  /** Call it once the server has started, which shows that any snapshot is one of machines. */
  async markFolder(folder: string): Promise<void> {
    if (!hasMachinesMarker(folder)) await writeMachinesMarker(folder);
  }

  serverFactory({ hasAdminPort }: { readonly hasAdminPort: boolean }) {
    return (options: KvServerOptions): KvServer => {
      const { machines, access } = this.#module;
      const server = new MachineProcess(machines, options, {
        ...machinePlatform(options),
        ...(!hasAdminPort && { createListener: () => noListener }),
      });
      this.#process = server;
      this.admin = actorAdmin(server.connection);
      if (this.#webServer !== undefined)
        this.#webHandler = createWebHandler(machines, server.connection, access);
      return server;
    };
  }

  checkIdMemory(): void {
    this.#process!.checkIdMemory();
  }

  drainActivities(done: () => void): void {
    this.#process!.drainActivities(done);
  }

  /** Ends the open web requests, so that their clients move to another server. */
  close(): void {
    this.#webHandler?.close();
    void this.#webServer?.close();
  }
}
