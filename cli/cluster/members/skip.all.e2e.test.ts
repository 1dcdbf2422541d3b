/** The runbook's procedure for an entry that stops the servers, with real processes. */
import { copyFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { freePorts } from '../../freePorts.js';
import { type CommandRun, mainPath } from '../../testSupport/commandRun.fixture.js';
import {
  outputOf,
  Processes,
  redisClient,
  testWorkspace,
} from '../../testSupport/processes.fixture.js';

const ids = ['s1', 's2', 's3'];
const moduleUrl = (file: string) =>
  pathToFileURL(path.join(mainPath, '../../../.build', file)).href;

/** Gives the store a bug: deleting the key `poison` kills the process, unless it is immune. */
const buggyServe = `
const { Keyspace } = await import('${moduleUrl('services/kv/store/keyspace.js')}');
const { remove } = Keyspace.prototype;
Keyspace.prototype.remove = function (key) {
  const name = Buffer.from(key.bytes.subarray(key.start, key.end)).toString();
  if (name.endsWith('poison') && !process.env.IMMUNE) process.kill(process.pid, 'SIGKILL');
  return remove.call(this, key);
};
await import('${moduleUrl('cli/main.js')}');`;

/** An app whose state machine never returns from one command. */
const hangingApp = `
import { writeSync } from 'node:fs';
const { bootstrapServer, createServer } = await import('${moduleUrl('index.js')}');
const { directoryStore, tcpTransport } = await import('${moduleUrl('exports/node.js')}');
const [address, ...words] = process.argv.slice(2);
const store = directoryStore('app');
const options = { id: 's1', cluster: 'app', servers: { s1: address }, store };
const state = [];
const stateMachine = () => ({
  apply({ word }) {
    if (word === 'poison') for (writeSync(1, 'hangs'); ; );
    state.push(word);
    return state;
  },
  describeCommand: ({ word }) => 'word ' + word,
  snapshot: () => [],
  restore() {},
});
await bootstrapServer(options);
const transport = tcpTransport();
const server = createServer({ ...options, stateMachine, transport, timeoutMs: 1e6 });
await server.start();
for (const word of words) console.log(String(await server.execute({ word })));
await server.stop();`;

/** Starts three buggy servers, and commits the entry that kills those that are not immune. */
async function poisonedCluster(isLeaderImmune: boolean) {
  const workspace = testWorkspace();
  writeFileSync(path.join(workspace.folder, 'serve.mjs'), buggyServe);
  const ports = await freePorts(6);
  const servers = ids.map((id, i) => `${id}=127.0.0.1:${ports[i + 3]}`).join();
  const runs: CommandRun[] = [];
  const start = (i: number, env = {}) => {
    const options = `--id=${ids[i]} --data=${ids[i]} --redis=127.0.0.1:${ports[i]}`;
    const line = `exec "${process.execPath}" serve.mjs serve ${options} --servers=${servers}`;
    const bootstrap = runs[i] === undefined ? '--bootstrap' : '';
    runs[i] = workspace.runLine(`${line} ${bootstrap} --election-timeout-ms=700`, env);
    return runs[i];
  };
  const clients = ports.slice(0, 3).map((port) => redisClient(port));
  for (const i of ids.keys()) start(i, isLeaderImmune && i === 0 ? { IMMUNE: '1' } : {});
  await eventually(() => clients[0]!.set('poison', '1'));
  await eventually(async () => {
    await clients[1]!.call('RAFTCHART', 'TRANSFER', 's1').catch(() => {});
    await clients[2]!.call('RAFTCHART', 'TRANSFER', 's1').catch(() => {});
    expect(await clients[0]!.info('raftchart')).toContain('role:leader');
  });
  await clients[0]!.del('poison').catch(() => {});
  const killAll = () => Promise.all(runs.map((run) => run.kill()));
  /** Starts all servers, and checks the keys in the local state of each. */
  const expectKeys = async (count: number) => {
    for (const i of ids.keys()) start(i);
    await eventually(() => clients[0]!.set('after', '1'));
    for (const client of clients)
      await eventually(async () => expect(await client.info()).toContain(`db0:keys=${count},`));
  };
  return { workspace, runs, start, ports, killAll, expectKeys };
}

describe('an entry that stops the servers', () => {
  it('is named by serve, and skipped in every folder', async () => {
    const { workspace, runs, start, killAll, expectKeys } = await poisonedCluster(false);
    // Restart the servers as a supervisor would.
    const [, index] = await eventually(() => {
      const output = runs.map((run) => run.output()).join('');
      for (const [i, run] of runs.entries()) if (!run.isRunning) start(i);
      return (
        /died twice .* in entry (\d+) \(term \d+, kind command: remove "poison"\)/u.exec(output) ??
        expect.unreachable(output.slice(-2000))
      );
    });
    await killAll();
    const skip = (id: string, ...args: string[]) =>
      workspace.run('skip', `--data=${id}`, `--entry=${index}`, ...args);
    expect(await outputOf(skip('s1'), 1)).toMatch(/bytes: .*poison.*nothing was changed/su);
    // A server that was killed during its replay has recorded an earlier entry.
    for (const id of ids)
      expect(await outputOf(skip(id, '--accept-loss', '--force'))).toContain('is skipped');
    await expectKeys(2);
  });

  it('is skipped in the group that died, and never in a healthy one', async () => {
    const workspace = testWorkspace();
    writeFileSync(path.join(workspace.folder, 'serve.mjs'), buggyServe);
    const processes = await Processes.reserve(workspace, 1);
    const client = await processes.bootstrap(2);
    // The key b belongs to main, and {a}poison to main/2.
    for (let count = 0; count < 150; count++) await client.incr('b');
    await client.set('{a}poison', '1');
    await client.del('{a}poison');
    await client.set('a', '1');
    processes.runs[0]!.signalGroup('SIGTERM');
    await processes.runs[0]!.ended;
    const [id, data] = processes.identity(0) as [string, string];
    const skip = (...args: string[]) => workspace.run('skip', '--accept-loss', ...args);
    expect(await outputOf(skip(data, '--entry=100'), 1)).toContain('--group (main in');
    expect(await outputOf(skip(data, '--entry=100', '--group=main'), 1)).toContain('cleanly');
    const redis = `--redis=127.0.0.1:${processes.port}`;
    const die = async () => {
      const run = workspace.runScript('serve.mjs', 'serve', id, data, redis);
      await run.ended;
      return run.output();
    };
    const output = (await die()) + (await die()) + (await die());
    const entry = `--entry=${/second time in entry (\d+)/u.exec(output)![1]}`;
    expect(await outputOf(skip(data, entry))).toMatch(/cluster main\/2.*poison.*is skipped/su);
    await outputOf(skip(data, entry, '--group=main'), 1);
    processes.serve(0);
    expect(await eventually(() => client.mget('b', '{a}poison'))).toEqual(['150', '1']);
  });

  it('keeps its effect if a survivor has it in a snapshot', async () => {
    const { workspace, runs, ports, killAll, expectKeys } = await poisonedCluster(true);
    await Promise.all([runs[1]!.ended, runs[2]!.ended]);
    await outputOf(workspace.run('snapshot', `--connect=127.0.0.1:${ports[0]}`));
    await killAll();
    const fileOf = (id: string, name = '') => path.join(workspace.folder, id, name);
    const snapshot = readdirSync(fileOf('s1')).find((name) => name.endsWith('.snap'))!;
    const entry = `--entry=${Number(snapshot.split('-')[2])}`;
    const refusal = await outputOf(workspace.run('skip', '--data=s1', entry, '--accept-loss'), 1);
    expect(refusal).toContain('copy that snapshot');
    for (const id of ['s2', 's3']) copyFileSync(fileOf('s1', snapshot), fileOf(id, snapshot));
    await expectKeys(1);
  });

  it('is named and skipped in an app whose state machine hangs', async () => {
    const workspace = testWorkspace();
    writeFileSync(path.join(workspace.folder, 'app.mjs'), hangingApp);
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const outputs: string[] = [];
    for (const words of [['before', 'poison'], ['more'], ['more']]) {
      const run = workspace.runScript('app.mjs', address, ...words);
      await run.printed(/hangs/u);
      await run.kill();
      outputs.push(run.output());
    }
    expect(outputs[1]).not.toContain('died');
    const [, index] = /died twice .* entry (\d+) \(.*: word poison\)/u.exec(outputs[2]!)!;
    await outputOf(workspace.run('skip', '--data=app', `--entry=${index}`, '--accept-loss'));
    const output = await outputOf(workspace.runScript('app.mjs', address, 'after'));
    expect(output).toMatch(/^before,after$/mu);
  });
});
