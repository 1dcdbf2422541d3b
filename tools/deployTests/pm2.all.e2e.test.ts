/** `pm2 reload` under load, with the real PM2 and a ledger of the acknowledged events. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../actors/testSupport/nodeBuiltins.fixture.js';
import { freePorts } from '../../cli/freePorts.js';
import { mainPath } from '../../cli/testSupport/commandRun.fixture.js';
import { eventually, shortSleep } from '../../testSupport/eventually.js';
import { documentBlocks } from '../docTests/documentBlocks.fixture.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const pm2Path = createRequire(import.meta.url).resolve('pm2/bin/pm2');

const machinesModule = `
  import { replicate } from 'raftchart';
  import { assign, createMachine } from 'xstate';
  const add = { actions: assign({ seen: ({ context, event }) => [...context.seen, event.n] }) };
  const till = createMachine({ context: { seen: [] }, on: { add } });
  export const machines = replicate({ till });`;

/** Returns a web server that reaches the cluster through the value of the expression `access`. */
const webServerModule = (access: string, port: number): string => `
  import { createServer } from 'node:http';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { connect } from 'raftchart/client';
  import { serveMachines } from 'raftchart/node';
  import { machines } from './machines.js';
  const till = machines.actor(await (${access}), 'till', '1');
  createServer(({ url }, response) => {
    const call = url === '/'
      ? till.read().then(({ context }) => context.seen)
      : till.execute({ type: 'add', n: Number(url.slice(1)) }).then(() => []);
    call.then((body) => response.end(JSON.stringify(body)), () => response.writeHead(503).end());
  }).listen(${port}, '127.0.0.1');`;

type AccessOf = (address: string, adminPort: number) => string;

/** Installs an application with an initialized server, under a PM2 daemon of its own. */
async function install(accessOf: AccessOf) {
  const folder = temporaryFolder();
  const [raftPort, webPort, adminPort] = await freePorts(3);
  const address = `127.0.0.1:${raftPort}`;
  const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  mkdirSync(join(folder, 'node_modules/.bin'), { recursive: true });
  const links = {
    raftchart: '.',
    xstate: 'node_modules/xstate',
    '.bin/raftchart': 'cli/raftchart.js',
  };
  for (const [name, target] of Object.entries(links))
    symlinkSync(join(root, target), join(folder, 'node_modules', name));
  write('package.json', '{ "type": "module" }');
  write('machines.js', machinesModule);
  write('webServer.js', webServerModule(accessOf(address, adminPort!), webPort!));
  const { text } = documentBlocks().find(({ file }) => file === 'ecosystem.config.cjs')!;
  write('ecosystem.config.cjs', text.replace('7001', String(adminPort)));
  // The last two variables keep PM2 from asking its vendor for updates.
  const env = {
    ...process.env,
    PM2_HOME: join(folder, 'pm2'),
    PM2_DISCRETE_MODE: 'true',
    PM2_DISABLE_VERSION_CHECK: 'true',
  };
  const run = (script: string, line: string) =>
    promisify(execFile)(process.execPath, [script, ...line.split(' ')], { cwd: folder, env });
  await run(mainPath, `init --id s1 --data data/s1 --servers s1=${address}`);
  onTestFinished(async () => {
    await run(pm2Path, 'kill');
  });
  return { folder, url: `http://127.0.0.1:${webPort}/`, pm2: (line: string) => run(pm2Path, line) };
}

async function request(url: string): Promise<number[]> {
  const headers = { connection: 'close' };
  const response = await fetch(url, { headers, signal: AbortSignal.timeout(10_000) });
  if (!response.ok) throw new Error(`status ${response.status}`);
  return (await response.json()) as number[];
}

/** Runs PM2 commands under load, restarts everything, and compares the state with the ledger. */
async function expectNoLoss(
  { url, pm2 }: Awaited<ReturnType<typeof install>>,
  commands: readonly string[],
): Promise<void> {
  const acknowledged: number[] = [];
  const load = { isActive: true, sentCount: 0 };
  const callers = Array.from({ length: 2 }, async () => {
    while (load.isActive) {
      const n = load.sentCount++;
      await request(`${url}${n}`).then(
        () => acknowledged.push(n),
        () => {},
      );
      await shortSleep();
    }
  });
  try {
    for (const command of commands) {
      await pm2(command);
      const goal = acknowledged.length + 40;
      await eventually(() => expect(acknowledged.length).toBeGreaterThanOrEqual(goal));
    }
  } finally {
    load.isActive = false;
    await Promise.all(callers);
  }
  await pm2('stop all');
  await pm2('start all');
  const stored = await eventually(() => request(url));
  expect(acknowledged.filter((n) => !stored.includes(n))).toEqual([]);
  expect(new Set(stored).size).toBe(stored.length);
}

it("the guide's deployment keeps every acknowledged event through reloads", async () => {
  const app = await install((address) => `connect('${address}')`);
  await expectNoLoss(app, ['start ecosystem.config.cjs', 'reload web', 'reload s1']);
});

/** A server inside the web server, which stops in order when PM2 asks for that. */
const embedded: AccessOf = (_address, adminPort) => `
  serveMachines(machines, { id: 's1', folder: 'data/s1', adminPort: ${adminPort} })
    .then((server) => {
      process.once('SIGINT', () => server.stop().then(() => sleep(500)).then(() => process.exit()));
      return server;
    })`;

it('a server in one cluster worker keeps every acknowledged event through reloads', async () => {
  await expectNoLoss(await install(embedded), [
    'start webServer.js -i 1',
    'reload all',
    'reload all',
  ]);
});

it('a second cluster worker is told the remedy, and nothing is lost', async () => {
  const app = await install(embedded);
  await expectNoLoss(app, [
    'start webServer.js -i 2 --merge-logs --error errors.log',
    'reload all',
  ]);
  const readErrors = (): string => readFileSync(join(app.folder, 'errors.log'), 'utf8');
  await eventually(() => expect(readErrors()).toContain('in fork mode'));
});
