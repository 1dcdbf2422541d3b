/** Runs a key-value process (`kvProcess.ts`) on Node's sockets, disks and clocks. */
import { systemRandom } from '../../../actors/random.js';
import { ServerActor } from '../../../actors/serverActor.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { walStore } from '../../../actors/store/wal/walStore.js';
import { tcpClientPort } from '../../../actors/transport/tcp/nodeTcpClient.js';
import { tcpTransport } from '../../../actors/transport/tcp/nodeTcpTransport.js';
import { nodeRedisPlatform } from '../../host/redis/nodeRedisServer.js';
import { KvProcess, type KvServer } from '../../host/hostProcess.js';
import { dataBytesMax } from '../../host/nodeMemoryLimit.js';
import { capClients, openFilesMax } from '../../host/nodeOpenFiles.js';
import type { KvPlatform } from '../../host/platform.js';
import type { KvServerOptions } from '../../host/serverOptions.js';

export type { KvServer, Notice } from '../../host/hostProcess.js';

/**
 * Creates a key-value server. Call `start` to run it.
 *
 * @example
 * ```ts
 * import { promisify } from 'node:util';
 * import { aclFile, foundKvServer, kvServer } from 'raftchart/kv';
 *
 * const member = { id: 's1', cluster: 'main', servers: { s1: '127.0.0.1:7401' }, folder: './kv' };
 * await promisify(foundKvServer)(member); // Before the first start only.
 * const acl = process.env.ACL_FILE ? aclFile(process.env.ACL_FILE) : undefined;
 * const server = kvServer({ ...member, redisPort: 8080, acl });
 * await promisify((done: (error?: Error) => void) => server.start(done))();
 * console.log(server.status().id); // s1
 * await new Promise<void>((resolve) => server.stop(resolve));
 * ```
 */
export function kvServer(options: KvServerOptions): KvServer {
  return new KvProcess(options, nodePlatform(options));
}

export function nodePlatform(options: KvServerOptions): KvPlatform {
  const { tls, clientToken, password, plainTextBeyondLoopback = false } = options;
  const redisPlatform = nodeRedisPlatform();
  const { clock } = redisPlatform;
  // If a Redis password is set, remote clients of the Raft port must present that password too.
  // Otherwise the Raft port would expose the data without a password.
  const security = { tls, clientToken, remoteClientToken: password, plainTextBeyondLoopback };
  const token = clientToken ?? (tls === undefined ? password : undefined);
  const credentials = { ...(tls && { tls }), ...(token !== undefined && { token }) };
  return {
    ...redisPlatform,
    createServer(serverOptions, { listen, folder }, warn) {
      const transport = tcpTransport({ listen, ...security });
      const store = walStore({ disk: nodeDisk(folder, warn) });
      const random = systemRandom();
      const { protocolTrace } = options;
      const actor = new ServerActor({
        ...serverOptions,
        transport,
        store,
        clock,
        random,
        protocolTrace,
      });
      return { actor, transport };
    },
    connect(target, onRejected) {
      const port = tcpClientPort({ ...target, ...credentials, plainTextBeyondLoopback });
      port.notices$.subscribe((notice) => {
        if (notice.type === 'refused') onRejected(notice.peer, notice.reason);
      });
      return port;
    },
    createPromise: (executor) => new Promise(executor),
    dataBytesMax: () => dataBytesMax(),
    capClients(wanted) {
      const filesMax = openFilesMax();
      const clientsMax = capClients(filesMax, wanted);
      return { clientsMax, ...(filesMax !== undefined && { filesMax }) };
    },
  };
}
