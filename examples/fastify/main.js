/**
 * One process of an order service: a Fastify app with an embedded Raft server. Start three:
 *
 *     servers=s1=127.0.0.1:7101,s2=127.0.0.1:7102,s3=127.0.0.1:7103
 *     node main.js --bootstrap --id s1 --servers $servers --http 8001 --folder ./orders/s1 &
 *     node main.js --bootstrap --id s2 --servers $servers --http 8002 --folder ./orders/s2 &
 *     node main.js --bootstrap --id s3 --servers $servers --http 8003 --folder ./orders/s3 &
 *     curl -d '{"type":"place","item":"tea"}' -H content-type:application/json \
 *       localhost:8001/orders/ann/events
 *     curl localhost:8002/orders/ann
 */
import process from 'node:process';
import { setTimeout as wait } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { replicate } from 'raftchart';
import { createMonitoringHandler, serveMachines } from 'raftchart/node';
import { orderMachine } from '../order/orderMachine.js';
import { orderApp } from './orderApp.js';

const { values: options } = parseArgs({
  options: {
    id: { type: 'string' },
    // The Raft addresses of all servers: id=host:port, separated by commas.
    servers: { type: 'string' },
    http: { type: 'string' },
    folder: { type: 'string' },
    // For the first start only, so that a lost folder is never silently recreated.
    bootstrap: { type: 'boolean', default: false },
    // How long the load balancer has to notice that this process is shutting down.
    'drain-ms': { type: 'string', default: '1000' },
  },
});
const { id, folder, bootstrap } = options;
for (const name of ['id', 'servers', 'http', 'folder']) {
  if (options[name] !== undefined) continue;
  console.error(`--${name} is required; see the example at the top of main.js`);
  process.exit(2);
}
const servers = Object.fromEntries(options.servers.split(',').map((pair) => pair.split('=')));

const minute = 60_000;
const order = orderMachine({ remindMs: 15 * minute, giveUpMs: 60 * minute, packMs: 5 * minute });
const machines = replicate({ order });
// Across machines, add the option `tls`. A fatal error, such as a failed disk, ends the process.
const server = await serveMachines(machines, { id, cluster: 'orders', servers, folder, bootstrap });
const monitoring = createMonitoringHandler(server);
const app = orderApp({ server, machines, monitoring });

async function shutDown() {
  monitoring.drain(); // /ready fails from here on
  await wait(Number(options['drain-ms']));
  await app.close(); // waits for the requests in flight
  await server.stop(); // hands leadership over
}

process.once('SIGTERM', () => void shutDown());
process.once('SIGINT', () => void shutDown());

await app.listen({ port: Number(options.http), host: '127.0.0.1' });
console.log(`${id} listens on http://127.0.0.1:${options.http}`);
