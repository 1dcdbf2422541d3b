/** Tests jobs on a cluster of processes that are killed while the job runs. */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { wordCount } from '../../services/mapReduce/apps/wordCount.js';
import {
  exampleNames,
  writeExampleTexts,
} from '../../services/mapReduce/testSupport/exampleText.fixture.js';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { runSequentially } from '../../services/mapReduce/testSupport/sequential.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { freePorts } from '../freePorts.js';
import { type CommandRun, TempWorkspace } from '../testSupport/commandRun.fixture.js';

const slow = fileURLToPath(
  new URL('../../services/mapReduce/testApps/slow.fixture.js', import.meta.url),
);
const workplace = new TempWorkspace();
const { folder } = workplace;
let servers = '';
let addresses = '';
const running = new Map<string, CommandRun>();

/** Starts or restarts a server. */
async function serve(id: string, ...args: string[]): Promise<void> {
  const serverArgs = ['--id', id, '--servers', servers, '--data', path.join(folder, 'servers', id)];
  const run = workplace.run('mapreduce', 'serve', ...serverArgs, ...args);
  running.set(id, run);
  await run.printed(/up; Ctrl-C/u);
}

async function startWorker(name: string): Promise<void> {
  const run = workplace.run('mapreduce', 'worker', '--cluster', addresses);
  running.set(name, run);
  await run.printed(/Ctrl-C stops/u);
}

async function kill(name: string): Promise<void> {
  const run = running.get(name)!;
  run.signalGroup('SIGKILL');
  await run.ended;
}

function submit(out: string, ...args: string[]): CommandRun {
  const app = ['--app', slow, '--set', 'ms=400', '--task-timeout-ms', '2000'];
  const locationArgs = ['--cluster', addresses, '--out', out];
  return workplace.run('mapreduce', 'run', ...app, ...locationArgs, ...args, ...exampleNames);
}

/** Waits until `mapreduce status` reports the job in the given state. */
async function waitForState(name: string, state: string, pattern = /./u): Promise<void> {
  await eventually(async () => {
    const status = workplace.run('mapreduce', 'status', name, '--cluster', addresses);
    expect(`${status.stderr}${await status.ended}`).toBe('0');
    expect(status.stdout).toContain(`${name}: ${state}`);
    expect(status.stdout).toMatch(pattern);
  });
}

/** Kills the most recently elected server and returns its id. */
async function killLeader(): Promise<string> {
  const terms = ['s1', 's2', 's3'].map((id): [string, number] => {
    const matches = [...running.get(id)!.stdout.matchAll(/: leader in term (\d+)/gu)];
    return [id, Math.max(0, ...matches.map(([, term]) => Number(term)))];
  });
  const [leader] = terms.reduce((a, b) => (b[1] > a[1] ? b : a));
  await kill(leader);
  return leader;
}

beforeAll(async () => {
  writeExampleTexts(folder);
  const ports = await freePorts(3);
  servers = ports.map((port, index) => `s${index + 1}=127.0.0.1:${port}`).join();
  addresses = ports.map((port) => `127.0.0.1:${port}`).join();
  await Promise.all(['s1', 's2', 's3'].map((id) => serve(id, '--bootstrap')));
  await Promise.all(['w1', 'w2'].map(startWorker));
});
afterAll(() => workplace.remove());

describe('a job on a cluster', () => {
  it('succeeds although each process is killed in turn, and then all at once', async () => {
    const out = path.join(folder, 'killed');
    const gate = path.join(folder, 'gate');
    const job = submit(out, '--set', `gate=${gate}`);
    await job.printed(/job \w+/u);
    for (const id of ['s1', 's2', 's3']) {
      await kill(id);
      await serve(id);
    }
    for (const name of ['w1', 'w2']) {
      await kill(name);
      await startWorker(name);
    }
    expect(job.stdout).not.toContain('reducing:');
    const all = [...running.keys()];
    await Promise.all(all.map(kill));
    await Promise.all(['s1', 's2', 's3'].map((id) => serve(id)));
    await Promise.all(['w1', 'w2'].map(startWorker));
    // The gate has kept at least one map task from finishing.
    writeFileSync(gate, '');
    expect(`${job.stderr}${await job.ended}`).toBe('0');
    expect(readOutputs(out)).toEqual(await runSequentially(wordCount, folder, exampleNames));
  });

  it('survives the loss of its leader while reducing and while publishing', async () => {
    const out = path.join(folder, 'leaderless');
    const gate = path.join(folder, 'reduceGate');
    const args = ['--set', 'ms=0', '--set', `reduceGate=${gate}`, '--attempts', '1000000'];
    const job = submit(out, ...args);
    const [, name = ''] = await job.printed(/job (\w+)/u);
    await waitForState(name, 'reducing');
    const first = await killLeader();
    // A foreign file blocks publishing, and is not overwritten.
    const foreign = path.join(out, 'mr-out-3');
    writeFileSync(foreign, '');
    writeFileSync(gate, '');
    await serve(first);
    await waitForState(name, 'publishing');
    await serve(await killLeader());
    await waitForState(name, 'publishing');
    expect(readOutputs(out)).toEqual([]);
    rmSync(foreign);
    expect(`${job.stderr}${await job.ended}`).toBe('0');
    expect(readOutputs(out)).toEqual(await runSequentially(wordCount, folder, exampleNames));
  });

  it('leaves nothing behind when cancelled, and frees its workers', async () => {
    const out = path.join(folder, 'cancelled');
    const job = submit(out, '--set', 'ms=600000');
    const [, name = ''] = await job.printed(/job (\w+)/u);
    await waitForState(name, 'mapping', /2 running/u);
    expect(readdirSync(out)).toEqual([`.mapreduce-${name}`]);
    // Detach the submitter, so that the cancel command has to clean up.
    job.signalGroup('SIGINT');
    expect(await job.ended).toBe(0);
    const cancel = (jobName: string) =>
      workplace.run('mapreduce', 'cancel', jobName, '--cluster', addresses);
    expect(await cancel(name).ended).toBe(0);
    expect(readdirSync(out)).toEqual([]);
    const next = submit(out, '--set', 'ms=0');
    expect(`${next.stderr}${await next.ended}`).toBe('0');
    expect(readdirSync(out).filter((file) => file.startsWith('.'))).toEqual([]);
    const none = cancel('unheard');
    expect(await none.ended).toBe(1);
    expect(none.stderr).toMatch(/^raftchart: there is no job unheard[^\n]*\n$/u);
  });

  it('reports its cancellation to the waiting submitter', async () => {
    const out = path.join(folder, 'told');
    const job = submit(out, '--set', 'ms=600000');
    const [, name = ''] = await job.printed(/job (\w+)/u);
    expect(await workplace.run('mapreduce', 'cancel', name, '--cluster', addresses).ended).toBe(0);
    expect(await job.ended).toBe(1);
    expect(job.stderr).toContain('was cancelled');
    expect(existsSync(out)).toBe(false);
  });
});
