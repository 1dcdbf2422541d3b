/** What `raftchart serve --machines` adds to `serve`: the module, its process, and its web port. */

import type { Address } from '../../../actors/transport/address.js';
import type { KvServer } from '../../../services/platform/host/hostProcess.js';
import type { KvServerOptions } from '../../../services/platform/host/serverOptions.js';
import type { ActorAdmin } from '../../../services/platform/operations/admin/actorAdmin.js';
import { HttpListener } from '../../../services/platform/operations/http/nodeHttpListener.js';
import { actorAdmin } from '../../../services/replicated/admin/createActorAdmin.js';
import { logStrayRejections } from '../../../services/replicated/sandbox/nodeActivityScope.js';
import { MachineProcess } from '../../../services/replicated/server/machineProcess.js';
import { machinePlatform } from '../../../services/replicated/server/nodeMachinePlatform.js';
import { claimFolder } from '../../../services/replicated/server/nodeMachinesFolder.js';
import { createWebHandler, type WebHandler } from '../../../services/replicated/web/webHandler.js';
import { badInput, throwAsCliError } from '../../cliError.js';
import { loadMachinesModule, type MachinesModule } from '../../machines/machinesModule.js';

export class MachinesApp {
  readonly #module: MachinesModule;
  #process: MachineProcess | undefined;
  #webServer: HttpListener | undefined;
  #webHandler: WebHandler | undefined;
  /** The administration interface, once the server exists. */
  admin: ActorAdmin | undefined;

  private constructor(module: MachinesModule) {
    this.#module = module;
  }

  /** Loads the module, and opens the web port. Rejects with a `CliError`. */
  static async load(file: string, web: Address | undefined): Promise<MachinesApp> {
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

  claimFolder(folder: string): Promise<void> {
    return claimFolder(folder).catch(throwAsCliError);
  }

  readonly createServer = (options: KvServerOptions): KvServer => {
    const { machines, access } = this.#module;
    const server = new MachineProcess(machines, options, machinePlatform(options));
    this.#process = server;
    this.admin = actorAdmin(server.connection);
    if (this.#webServer !== undefined)
      this.#webHandler = createWebHandler(machines, server.connection, access);
    return server;
  };

  drainActivities(done: () => void): void {
    this.#process!.drainActivities(done);
  }

  /** Ends the open web requests, so that their clients move to another server. */
  close(): void {
    this.#webHandler?.close();
    void this.#webServer?.close();
  }
}
