/** Runs a key-value process on Node's sockets, disks and clocks. */

import { promisify } from 'node:util';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import { HostProcess, type KvServer } from '../../platform/host/hostProcess.js';
import { bootstrapGroupFolder } from '../../platform/host/nodeDataFolder.js';
import { nodePlatform } from '../../platform/host/nodePlatform.js';
import { assertNoOpenPort } from '../../platform/host/openPorts.js';
import { type KvServerOptions, knownHostOptions } from '../../platform/host/serverOptions.js';
import { kvService } from './kvService.js';

const knownKvServerOptions: KnownOptions<KvServerOptions> = {
  ...knownHostOptions,
  bootstrap: true,
  groups: true,
  redisHost: true,
  redisPort: true,
  announce: true,
  redisTls: true,
  isForClusters: true,
  clientBytesMax: true,
  cluster: true,
  servers: true,
  listen: true,
  folder: true,
};

/**
 * Creates a key-value server. Call `start` to run it. Throws a RangeError if the options protect
 * one port and leave another open.
 *
 * @example
 * ```ts
 * import { promisify } from 'node:util';
 * import { kvServer } from 'raftchart/kv';
 *
 * const member = { id: 's1', cluster: 'main', servers: { s1: '127.0.0.1:7401' }, folder: './kv' };
 * // Pass `bootstrap` for the first start only.
 * const server = kvServer({ ...member, redisPort: 8080, bootstrap: true });
 * await promisify((done: (error?: Error) => void) => server.start(done))();
 * console.log(server.status().id); // s1
 * await new Promise<void>((resolve) => server.stop(resolve));
 * ```
 */
export function kvServer(options: KvServerOptions): KvServer {
  assertKnownOptions('kvServer', options, knownKvServerOptions);
  assertNoOpenPort(options, { commandPort: 'Redis port' });
  const server = new HostProcess(options, nodePlatform(options), kvService());
  if (options.bootstrap === true) bootstrapAtStart(server, options);
  return server;
}

/** Makes `start` initialize the folders first. A `stop` that comes meanwhile waits for that. */
function bootstrapAtStart(server: KvServer, options: KvServerOptions): void {
  const [start, stop] = [server.start.bind(server), server.stop.bind(server)];
  server.start = (done) => {
    const starting = bootstrapGroups(options).then(
      () => start(done),
      (error: Error) => stop(() => done(error)),
    );
    server.stop = (onStopped) => void starting.then(() => stop(onStopped));
  };
}

async function bootstrapGroups(options: KvServerOptions): Promise<void> {
  const { id, groups = [] } = options;
  // The first group comes last, so that its data proves that all groups are initialized.
  for (const { cluster, servers, folder } of [...groups, options])
    await promisify(bootstrapGroupFolder)({ id, cluster, servers, folder });
}
