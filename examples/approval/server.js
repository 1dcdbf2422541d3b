/** One of the three servers: a member of the cluster, and the web handler. `main.js` starts it. */
import http from 'node:http';
import process from 'node:process';
import { bootstrapServer, createServer } from 'raftchart';
import { directoryStore, tcpTransport } from 'raftchart/node';
import { createWebHandler } from 'raftchart/web';
import { access } from './access.js';
import { approvalMachines } from './machines.js';

const { id, servers, folder, isNew, port, origin, delays } = JSON.parse(process.argv[2]);

async function pay({ id: idempotencyKey, account, cents, signal }) {
  const response = await fetch(`${origin}/bank`, {
    method: 'POST',
    headers: { authorization: process.env.BANK_KEY, 'idempotency-key': idempotencyKey },
    body: JSON.stringify({ account, cents }),
    signal,
  });
  if (!response.ok) throw new Error(`the bank responded with ${response.status}`);
  return response.json();
}

const machines = approvalMachines({ ...delays, pay });
const member = { id, cluster: 'approval', servers, store: directoryStore(folder) };
if (isNew) await bootstrapServer(member);
const server = createServer({ ...member, stateMachine: machines, transport: tcpTransport() });
await server.start();

const handler = createWebHandler(machines, server, { ...access, origins: [origin] });
http.createServer(handler.node).listen(port, '127.0.0.1');

// The demo shows the role of each server, and its servers end with it.
process.once('disconnect', () => process.exit());
setInterval(() => process.send(server.status().role, () => {}), 200);
