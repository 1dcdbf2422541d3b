/**
 * An expense approval app on three servers. This program builds and serves the page, plays the
 * bank, and supervises the three processes of `server.js`. It needs `vite`, `react`, `react-dom`
 * and `@xstate/react`.
 *
 *     node examples/approval/main.js
 *
 * Open the two printed links in two windows, and kill the leader whenever you like.
 */
import { fork } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { build } from 'vite';
import { Bank } from './bank.js';

const defaults = {
  // The page. The servers use the next six ports.
  port: 8400,
  'remind-ms': 15_000,
  'deadline-ms': 120_000,
  'bank-ms': 6_000,
  'restart-ms': 8_000,
};
const flags = Object.fromEntries(Object.keys(defaults).map((name) => [name, { type: 'string' }]));
const { values } = parseArgs({ options: flags });
const option = (name) => Number(values[name] ?? defaults[name]);
const here = (name) => fileURLToPath(new URL(name, import.meta.url));

const port = option('port');
const origin = `http://127.0.0.1:${port}`;
const bank = new Bank(option('bank-ms'));
const members = ['s1', 's2', 's3'].map((id, index) => ({
  id,
  port: port + 1 + index,
  address: `127.0.0.1:${port + 4 + index}`,
  role: 'starting',
}));

const { output } = await build({
  root: here('page'),
  configFile: false,
  logLevel: 'warn',
  define: { HANDLER_URLS: JSON.stringify(members.map((one) => `http://127.0.0.1:${one.port}/`)) },
  build: { write: false },
});
const files = new Map(output.map((file) => [`/${file.fileName}`, file.code ?? file.source]));
const types = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css' };

async function serve(request, response) {
  const { pathname } = new URL(request.url, origin);
  if (pathname === '/bank') return response.end(JSON.stringify(await bank.pay(request)));
  if (pathname === '/demo') {
    const servers = members.map(({ id, role, child }) => ({ id, role, pid: child.pid }));
    return response.end(JSON.stringify({ servers, payouts: bank.payouts }));
  }
  const name = pathname === '/' ? '/index.html' : pathname;
  if (!files.has(name)) return response.writeHead(404).end();
  return response
    .writeHead(200, { 'content-type': types[path.extname(name)] })
    .end(files.get(name));
}

const folder = mkdtempSync(path.join(tmpdir(), 'approval-'));

function supervise(member) {
  const config = {
    id: member.id,
    servers: Object.fromEntries(members.map(({ id, address }) => [id, address])),
    folder: path.join(folder, member.id),
    isNew: member.hasStarted !== true,
    port: member.port,
    origin,
    delays: { remindMs: option('remind-ms'), deadlineMs: option('deadline-ms') },
  };
  const env = { ...process.env, BANK_KEY: bank.key };
  member.child = fork(here('server.js'), [JSON.stringify(config)], { env });
  member.child.on('message', (role) => Object.assign(member, { role, hasStarted: true }));
  member.child.once('close', () => {
    member.role = 'down';
    setTimeout(() => supervise(member), option('restart-ms'));
  });
}

for (const member of members) supervise(member);
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit());
process.once('exit', () => {
  for (const { child } of members) child.kill('SIGKILL');
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

http
  .createServer((request, response) => {
    serve(request, response).catch(() => response.writeHead(400).end());
  })
  .listen(port, '127.0.0.1', () => {
    console.log(`Ann submits expenses: ${origin}/?user=ann`);
    console.log(`Max approves them:    ${origin}/?user=max`);
  });
