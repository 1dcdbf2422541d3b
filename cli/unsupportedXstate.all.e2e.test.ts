/** Tests the built package beside an XState whose internals have changed. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterAll, expect, it } from 'vitest';
import { supportedXstate } from '../actors/xstateVersion.js';
import { freePorts } from './freePorts.js';
import { mainPath } from './testSupport/commandRun.fixture.js';

const project = path.resolve(mainPath, '../../..');
const folder = fs.mkdtempSync(path.join(tmpdir(), 'raftchart-xstate-'));
afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));
const at = (name: string) => path.join(folder, name);
const copy = (name: string) => fs.cpSync(path.join(project, name), at(name), { recursive: true });
/** Ends a server that has started although it should not. */
const hangMs = 120_000;
const node = (...args: readonly string[]) =>
  spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8', timeout: hangMs });

for (const name of ['dist', 'package.json', 'node_modules/xstate']) copy(name);
const manifest = JSON.parse(fs.readFileSync(at('package.json'), 'utf8'));
for (const name of Object.keys(manifest.dependencies))
  fs.symlinkSync(path.join(project, 'node_modules', name), at(`node_modules/${name}`), 'junction');

it('the message names the range of the peer dependency', () => {
  expect(supportedXstate).toBe(manifest.peerDependencies.xstate);
});

function editXstate(from: string, to: string): void {
  let isEdited = false;
  const dist = 'node_modules/xstate/dist';
  for (const name of fs.readdirSync(at(dist)).filter((file) => file.endsWith('.cjs.js'))) {
    const text = fs.readFileSync(path.join(project, dist, name), 'utf8');
    fs.writeFileSync(at(`${dist}/${name}`), text.replaceAll(from, to));
    isEdited ||= text.replaceAll(from, to) !== text;
  }
  expect(isEdited).toBe(true);
}

const workflow = `
  import { activity, createCluster, replicate } from 'raftchart';
  import { assign, createActor, createMachine, toPromise } from 'xstate';
  Error.stackTraceLimit = 99;
  let isPlanned;
  const actions = assign(({ event }) => {
    isPlanned = new Error().stack.includes('runPlan');
    return { n: event.output };
  });
  const invoke = { src: activity(async () => 7), onDone: { target: 'b', actions } };
  const states = { a: { invoke }, b: { after: { 1: 'c' } }, c: { type: 'final' } };
  const job = createMachine({ initial: 'a', states, output: ({ context }) => context.n });
  const machines = replicate({ job });
  const cluster = await createCluster({ servers: 3, stateMachine: machines });
  const actor = createActor(machines.actor(cluster, 'job', '1'), { input: {} }).start();
  console.log(JSON.stringify([await toPromise(actor), isPlanned]));
  await cluster.stop();`;

it.each([
  ['the same internals', 'class Mailbox', 'class  Mailbox', true],
  ['another field in snapshots', 'matches: machineSnapshotMatches,', '$& added: [],', false],
  ['another way to select transitions', 'getTransitionData', 'select', false],
  ['another argument for outputs', 'return mapper({', '$& added: 1,', false],
  ['another way to create actors', '_initState', '_initialize', true],
])('an XState 5 with %s runs a workflow', (_, from, to, isPlanned) => {
  editXstate(from, to);
  const { stdout, stderr } = node('--input-type=module', '-e', workflow);
  expect(stdout + stderr).toBe(`[7,${isPlanned}]\n`);
});

it.each(['_nodes', '_processingStatus', '_transitions', 'xstate.after.'])(
  'an XState 5 that has renamed %s is refused before a data folder exists',
  async (internal) => {
    editXstate(internal, `new${internal}`);
    const [raft, redis] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const serve = `serve --bootstrap --id s1 --data data --servers s1=${raft} --redis ${redis}`;
    const { status, stderr } = node('dist/cli/main.js', ...serve.split(' '));
    expect(stderr).toMatch(/^raftchart: found XState 5\.\d+\.\d+, .*internals.*\n$/u);
    expect([status, fs.existsSync(at('data'))]).toEqual([1, false]);
  },
);

it.each(['4.38.3', '6.0.0'])('the entry points name both versions beside XState %s', (version) => {
  fs.writeFileSync(at('node_modules/xstate/package.json'), JSON.stringify({ version }));
  fs.writeFileSync(at('node_modules/xstate/index.js'), 'exports.createMachine = () => {};');
  const entries = Object.keys(manifest.exports).filter((name) => !name.endsWith('.json'));
  const program = `for (const name of ${JSON.stringify(entries)})
    await import(name.replace('.', 'raftchart')).catch(({ message }) => console.log(message));`;
  const { stdout } = node('--input-type=module', '-e', program);
  expect(
    stdout
      .trim()
      .split('\n')
      .map((line) => line.split(';')[0]),
  ).toEqual(entries.map(() => `found XState ${version}, and raftchart needs ${supportedXstate}`));
  expect(stdout.includes('charts of XState 4')).toBe(version === '4.38.3');
});
