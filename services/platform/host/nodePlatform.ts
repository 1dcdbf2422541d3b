/** Node's sockets, disks and clocks for a process. */
import { systemRandom } from '../../../actors/basics/random.js';
import { ServerActor } from '../../../actors/serverActor.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { walStore } from '../../../actors/store/wal/walStore.js';
import { tcpClientPort } from '../../../actors/transport/tcp/nodeTcpClientPort.js';
import { tcpTransport } from '../../../actors/transport/tcp/nodeTcpTransport.js';
import { nodeRedisPlatform } from '../redis/nodeRedisServer.js';
import { dataBytesMax } from './nodeMemoryLimit.js';
import { capClients, openFilesMax } from './nodeOpenFiles.js';
import type { HostPlatform } from './platform.js';
import type { KvServerOptions } from './serverOptions.js';

export function nodePlatform(
  options: KvServerOptions,
  clientsName?: HostPlatform['clientsName'],
): HostPlatform {
  const { tls, clientToken, password, previousSecret, plainTextBeyondLoopback = false } = options;
  const redisPlatform = nodeRedisPlatform(clientsName);
  const { clock } = redisPlatform;
  // The password closes the Raft port too, unless that has a credential of its own.
  const token = clientToken ?? (tls === undefined && password ? password : undefined);
  const security = { tls, previousSecret, plainTextBeyondLoopback };
  return {
    ...redisPlatform,
    createServer(serverOptions, { listen, folder }, warn) {
      const transport = tcpTransport({ listen, ...security, clientToken: token });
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
      const port = tcpClientPort({ ...target, ...security, token });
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
