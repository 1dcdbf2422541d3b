/** One server of the hostile machines. Arguments: id, folder, status port, `id=address` of each. */
import { createServer as createHttpServer } from 'node:http';
import { join } from 'node:path';
import { bootstrapServer, createServer } from '../../actors/server.js';
import { directoryStore } from '../../actors/store/nodeDirectoryStore.js';
import { tcpTransport } from '../../actors/transport/tcp/nodeTcpTransport.js';
import { actorCluster, hostileMachines } from './actorMachines.js';

const [id = '', folder = '', statusPort, ...members] = process.argv.slice(2);
const servers = Object.fromEntries(members.map((member) => member.split('=') as [string, string]));
const options = { id, cluster: actorCluster, servers, store: directoryStore(join(folder, id)) };
await bootstrapServer(options);
const server = createServer({
  ...options,
  stateMachine: hostileMachines,
  transport: tcpTransport(),
});
await server.start();
createHttpServer((_request, response) => response.end(JSON.stringify(server.status()))).listen(
  Number(statusPort),
  '127.0.0.1',
);
