/**
 * One process of an order service: a Fastify app with an embedded Raft server. Start three:
 *
 *     servers=s1=127.0.0.1:7101,s2=127.0.0.1:7102,s3=127.0.0.1:7103
 *     node main.js --found --id s1 --servers $servers --http 8001 --folder ./orders/s1 &
 *     node main.js --found --id s2 --servers $servers --http 8002 --folder ./orders/s2 &
 *     node main.js --found --id s3 --servers $servers --http 8003 --folder ./orders/s3 &
 *     curl -d '{"type":"place","item":"tea"}' -H content-type:application/json \
 *       localhost:8001/orders/ann/events
 *     curl localhost:8002/orders/ann
 */
import { existsSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as wait } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { bootstrapServer, createServer, replicate } from 'raftchart';
import { directoryStore, tcpTransport } from 'raftchart/node';
import { orderMachine } from '../order/orderMachine.js';
import { orderApp } from './orderApp.js';

const { values: options } = parseArgs({
  options: {
    id: { type: 'string' },
    // The Raft addresses of all servers: id=host:port, separated by commas.
    servers: { type: 'string' },
    http: { type: 'string' },
    folder: { type: 'string' },
    // Bootstraps a new cluster. It is explicit, so that a lost folder is never silently recreated.
    found: { type: 'boolean', default: false },
    // How long the load balancer has to notice that this process is shutting down.
    'drain-ms': { type: 'string', default: '1000' },
  },
});
const { id, folder, found: shouldBootstrap } = options;
for (const name of ['id', 'servers', 'http', 'folder']) {
  if (options[name] !== undefined) continue;
  console.error(`--${name} is required; see the example at the top of main.js`);
  process.exit(2);
}
const servers = Object.fromEntries(options.servers.split(',').map((pair) => pair.split('=')));
const cluster = 'orders';

if (shouldBootstrap && !existsSync(folder)) {
  await bootstrapServer({ id, cluster, servers, store: directoryStore(folder) });
}

const minute = 60_000;
const order = orderMachine({ remindMs: 15 * minute, giveUpMs: 60 * minute, packMs: 5 * minute });
const machines = replicate({ order });
const server = createServer({
  id,
  cluster,
  servers,
  stateMachine: machines,
  // Across machines, use TLS: tcpTransport({ tls: tlsFiles({ ca, cert, key }) }).
  transport: tcpTransport(),
  store: directoryStore(folder),
});
const app = orderApp({ server, machines });

// On a fatal error, such as a failed disk, exit so that the supervisor restarts the process.
server.events$.subscribe((event) => {
  if (event.type !== 'failed') return;
  console.error(`${id} failed: ${event.error.message}`);
  process.exitCode = 1;
  void app.close();
});

async function shutDown() {
  app.beginStopping();
  await handOver();
  await wait(Number(options['drain-ms']));
  await app.close(); // waits for the requests in flight
  await server.stop();
}

async function handOver() {
  if (server.status().role !== 'leader') return;
  try {
    await server.transferLeadership();
    console.log(`${id} has handed leadership over`);
  } catch (error) {
    // Without a handover, the other servers still elect a leader after their election timeout.
    console.error(`${id}: ${error.message}`);
  }
}

process.once('SIGTERM', () => void shutDown());
process.once('SIGINT', () => void shutDown());

await server.start();
await app.listen({ port: Number(options.http), host: '127.0.0.1' });
console.log(`${id} listens on http://127.0.0.1:${options.http}`);
