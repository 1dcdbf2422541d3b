/**
 * Runs the whole application on this machine, as `compose.yaml` does in containers: three servers
 * with two groups, a worker, the API tier and a bank. It restarts a process that ends.
 *
 *     npx jiti examples/billing/main.ts
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { build } from 'vite';

const cwd = fileURLToPath(new URL('.', import.meta.url));
const fileOf = (name: string, file: string) =>
  join(createRequire(import.meta.url).resolve(`${name}/package.json`), '..', file);
const [raftchart, jiti] = [
  fileOf('raftchart', 'cli/raftchart.js'),
  fileOf('jiti', 'lib/jiti-cli.mjs'),
];
const folder = mkdtempSync(join(tmpdir(), 'billing-'));
const port = Number(process.env.PORT ?? 8_000);
const at = (offset: number) => `127.0.0.1:${port + offset}`;
const servers = [0, 1, 2].map((n) => ({
  id: `s${n + 1}`,
  raft: at(2 + n),
  http: at(5 + n),
  web: at(8 + n),
  admin: at(15 + n),
}));
const env = {
  ...process.env,
  // The servers and the worker read this variable themselves.
  TOKEN: process.env.RAFTCHART_PASSWORD,
  SERVERS: servers.map(({ id, raft }) => `${id}=${raft}`).join(),
  WEB_URLS: servers.map(({ web }) => `http://${web}`).join(),
  APP_ORIGIN: `http://${at(0)}`,
  BANK_URL: `http://${at(1)}`,
  PAGE: join(folder, 'page'),
};
const children = new Map<string, ChildProcess>();

function keepRunning(name: string, args: readonly string[], more: object = {}): void {
  const child = spawn(process.execPath, args, { cwd, env: { ...env, ...more } });
  children.set(name, child);
  for (const input of [child.stdout, child.stderr])
    createInterface({ input }).on('line', (line) => console.log(`${name.padEnd(6)} | ${line}`));
  child.on('exit', () => setTimeout(() => keepRunning(name, args, more), 500));
}

async function end(name: string, signal: NodeJS.Signals): Promise<void> {
  const child = children.get(name)!;
  if (child.kill(signal)) await once(child, 'exit');
}

/** Resolves with an empty text unless the response is a success. */
const read = (url: string) =>
  fetch(url)
    .then((response) => (response.ok ? response.text() : ''))
    .catch(() => '');

async function untilUp(url: string): Promise<void> {
  while ((await read(url)) === '') await sleep(200);
}

const commands: Readonly<Record<string, () => Promise<void>>> = {
  'kill worker': () => end('worker', 'SIGKILL'),
  async 'kill leader'() {
    for (; ; await sleep(200)) {
      for (const { id, http } of servers) {
        if (/^raftchart_is_leader.* 1$/mu.test(await read(`http://${http}/metrics`)))
          return end(id, 'SIGKILL');
      }
    }
  },
  async deploy() {
    await end('worker', 'SIGTERM');
    for (const { id } of servers) {
      await untilServersReady();
      await end(id, 'SIGTERM');
    }
    await untilServersReady();
  },
};

async function untilServersReady(): Promise<void> {
  for (const { http } of servers) await untilUp(`http://${http}/ready`);
}

process.on('exit', () => {
  for (const child of children.values()) child.kill('SIGKILL');
  rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit());

await build({
  root: join(cwd, 'page'),
  configFile: false,
  logLevel: 'error',
  build: { outDir: env.PAGE },
});
for (const { id, http, web, admin } of servers) {
  const identity = [`--id=${id}`, `--data=${join(folder, id)}`];
  const ports = [`--http=${http}`, `--web=${web}`, `--admin=${admin}`];
  execFileSync(process.execPath, [
    raftchart,
    'init',
    ...identity,
    `--servers=${env.SERVERS}`,
    '--groups=2',
  ]);
  keepRunning(id, [raftchart, 'serve', '--machines=machines.ts', ...identity, ...ports]);
}
keepRunning('bank', [jiti, 'bank.ts'], { PORT: port + 1 });
keepRunning('worker', [
  raftchart,
  'worker',
  'machines.ts',
  `--servers=${env.SERVERS}`,
  '--lease-ms=5000',
]);
keepRunning('api', [jiti, 'api.ts'], { PORT: port });
await Promise.all([untilUp(env.APP_ORIGIN), untilServersReady()]);

const help = `Type one of: ${Object.keys(commands).join(', ')}. Ctrl-C stops it all.`;
console.log(`page:    ${env.APP_ORIGIN}\nconsole: http://${servers[0]!.http}/#actors\n${help}`);
for await (const line of createInterface({ input: process.stdin })) {
  const name = line.trim();
  console.log(
    Object.hasOwn(commands, name) ? await commands[name]!().then(() => `done: ${name}`) : help,
  );
}
