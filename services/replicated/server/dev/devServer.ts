/** The options and the result of `devServer`. */
import type { ActorConnection } from '../../client/followChanges.js';
import type { MachinesByName } from '../../replicate.js';
import type { WebHandlerOptions } from '../../web/webHandler.js';

/** The options of {@link devServer}. */
export interface DevServerOptions<Ms extends MachinesByName = any, User = any> {
  /** The folder for the instances. Default: `.raftchart`. */
  readonly folder?: string | undefined;
  /** The port of the console and the web handler; 0 for any, `false` for none. Default: 7300. */
  readonly port?: number | false | undefined;
  /** The options of the web handler. Default: its clients may do and see everything. */
  readonly access?: WebHandlerOptions<Ms, User> | undefined;
  /** The origins of the pages that may use the web handler, besides `access.origins`. */
  readonly origins?: readonly string[] | undefined;
  /** What happens if some instances do not fit. Default: `reject`, which names them. */
  readonly onUnfit?: 'reject' | 'forget' | undefined;
}

/** A connection that outlives reloads. Its calls wait while the machines are being replaced. */
export interface DevServer extends ActorConnection, AsyncDisposable {
  /** Where the console is, such as `http://127.0.0.1:7300`. The web handler is at `/web` there. */
  readonly url: string | undefined;
  stop(): Promise<void>;
}
