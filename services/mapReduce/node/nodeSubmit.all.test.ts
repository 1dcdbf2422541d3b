import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type Cluster, createCluster } from '../../../actors/cluster.js';
import { eventually } from '../../../testSupport/eventually.js';
import type { ActorConnection } from '../../replicated/client/followChanges.js';
import { replicate } from '../../replicated/replicate.js';
import type { Assignment } from '../job/assignment.js';
import { type JobSnapshot, job } from '../job/job.js';
import { board } from '../job/jobQueue.js';
import { JobRefused } from '../job/jobRefused.js';
import { boardAt, jobAt, mapReduceMachines } from '../mapReduceMachines.js';
import { runWorker } from '../testSupport/nodeInProcessWorker.fixture.js';
import { readOutputs } from '../testSupport/outputs.fixture.js';
import { watchState } from '../watchState.js';
import { workOn } from '../worker.js';
import { cancelJob } from './nodeCancelJob.js';
import { createJobPlan, submit } from './nodeSubmit.js';

const slow = fileURLToPath(new URL('../testApps/slow.fixture.js', import.meta.url));
let folder: string;
let out: string;
let cluster: Cluster<any, any, any, any>;

beforeEach(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
  out = path.join(folder, 'out');
  writeFileSync(path.join(folder, 'words'), 'a b a\n');
  cluster = await createCluster({ servers: 1, stateMachine: mapReduceMachines });
});
afterEach(async () => {
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
});

const createPlan = (parameters = {}) =>
  createJobPlan({
    app: slow,
    parameters: { ms: '0', ...parameters },
    files: [path.join(folder, 'words')],
    outFolder: out,
    reduceCount: 2,
  });

/** A connection to the cluster that rejects events of the given type. */
function rejectingConnection(type: string): ActorConnection {
  return {
    execute(command, options) {
      const { event } = command as { event: object };
      if (JSON.stringify(event).includes(`"${type}"`)) return Promise.reject(new Error('not now'));
      return cluster.execute(command as never, options) as never;
    },
    query: (query, options) => cluster.query(query as never, options) as never,
    watch: (query, options) => cluster.watch(query as never, options),
  };
}

const jobs = async () => (await boardAt(cluster).read()).context.jobs;

describe('a job that is submitted', () => {
  it('is on the board, and has a folder', async () => {
    const name = await submit(cluster, await createPlan());
    expect(await jobs()).toEqual([name]);
    expect(readdirSync(out)).toEqual([`.mapreduce-${name}`]);
  });

  it('keeps another job out of its output folder', async () => {
    const both = await Promise.all([createPlan(), createPlan()]);
    const ended = await Promise.allSettled(both.map((plan) => submit(cluster, plan)));
    const rejected = ended.filter(({ status }) => status === 'rejected');
    expect(rejected.map((result) => (result as PromiseRejectedResult).reason)).toEqual([
      expect.any(JobRefused),
    ]);
    expect(readdirSync(out)).toHaveLength(1);
    expect(await jobs()).toHaveLength(1);
  });

  it('removes the folder of a job that has ended on the cluster', async () => {
    const before = await submit(cluster, await createPlan());
    await jobAt(cluster, before).execute({ type: 'cancel' });
    const onCleared = vi.fn();
    const name = await submit(cluster, await createPlan(), { onCleared });
    expect(readdirSync(out)).toEqual([`.mapreduce-${name}`]);
    expect(onCleared.mock.calls).toEqual([
      [`removed ${out}/.mapreduce-${before}: its job is cancelled`],
    ]);
  });

  it('leaves nothing behind if submitting or posting fails', async () => {
    const plan = await createPlan();
    await expect(submit(rejectingConnection('submit'), plan)).rejects.toThrow('not now');
    await expect(submit(rejectingConnection('post'), plan)).rejects.toThrow('not now');
    expect(readdirSync(out)).toEqual([]);
    expect(await jobs()).toEqual([]);
  });

  it('leaves nothing behind if aborted', async () => {
    const signal = AbortSignal.abort(new Error('given up'));
    await expect(submit(cluster, await createPlan(), { signal })).rejects.toThrow('given up');
    expect(readdirSync(out)).toEqual([]);
    expect(await jobs()).toEqual([]);
  });

  it('is done by a worker in this process', async () => {
    const name = await submit(cluster, await createPlan());
    const stop = new AbortController();
    const working = runWorker({ connection: cluster, signal: stop.signal });
    await waitForEnd(name);
    stop.abort();
    await working;
    expect(readOutputs(out)).toEqual(['a 2', 'b 1']);
    expect(readdirSync(out)).toHaveLength(2);
  });
});

describe('an app that throws', () => {
  it.each([
    ['in its map', 'throw new Error("no good")', ''],
    ['in its reduce', 'emit("a", 1)', 'null.x'],
    ['by emitting an invalid pair', 'emit("a", Number.NaN)', ''],
  ])('%s is reported with its source location', async (_, map, reduce) => {
    const app = path.join(folder, `${randomUUID()}.mjs`);
    const lines = [
      'export function map(_, text, emit) {',
      `  ${map};`,
      '}',
      `export const reduce = () => { ${reduce} };`,
    ];
    writeFileSync(app, lines.join('\n'));
    const plan = await createJobPlan({ app, files: [path.join(folder, 'words')], outFolder: out });
    const name = await submit(cluster, { ...plan, attemptsMax: 1 });
    const stop = new AbortController();
    const working = runWorker({ connection: cluster, signal: stop.signal });
    await waitForEnd(name);
    stop.abort();
    await working;
    const { failure } = (await jobAt(cluster, name).read()).context;
    expect(failure).toContain(`(${app}:${reduce === '' ? 2 : 4}:`);
  });
});

describe('a job whose only task is already running', () => {
  /** Runs a worker for two jobs. Another worker holds the first job's only task. */
  const withTwoJobs = async (
    taskTimeoutMs: number,
    run: (first: string, next: string) => unknown,
  ) => {
    const first = await submit(cluster, { ...(await createPlan()), taskTimeoutMs });
    await jobAt(cluster, first).execute({ type: 'ask', worker: 'endless' });
    const isLate = taskTimeoutMs === 1;
    await waitForJob(first, ({ context }) => context.attempts[0]!.isLate === isLate);
    const next = await submit(cluster, {
      ...(await createPlan()),
      outFolder: path.join(folder, 'other'),
    });
    const stop = new AbortController();
    const working = runWorker({ connection: cluster, signal: stop.signal });
    await run(first, next);
    stop.abort();
    await working;
  };

  it('does not keep workers from the next job', async () => {
    await withTwoJobs(60_000, (_, next) => waitForEnd(next));
    expect(readOutputs(path.join(folder, 'other'))).toEqual(['a 2', 'b 1']);
  });

  it('is retried after the next job if that task has timed out', async () => {
    const endedMs: number[] = [];
    await withTwoJobs(1, async (...names) => {
      for (const name of names) {
        await waitForEnd(name);
        endedMs.push((await jobAt(cluster, name).read()).context.endedMs);
      }
    });
    expect(endedMs[1]).toBeLessThan(endedMs[0]!);
  });
});

/** Resolves when a job has ended. */
function waitForEnd(name: string): Promise<void> {
  return waitForJob(name, ({ status }) => status !== 'active');
}

function waitForJob(name: string, predicate: (snapshot: JobSnapshot) => boolean): Promise<void> {
  return new Promise((resolve) => {
    const unwatch = watchState(jobAt(cluster, name), (snapshot) => {
      if (!predicate(snapshot)) return;
      queueMicrotask(() => unwatch());
      resolve();
    });
  });
}

describe('a job that has ended and was removed', () => {
  beforeEach(async () => {
    await cluster.stop();
    const stateMachine = replicate({ job, board }, { create: { job: true }, finalKeptMs: 0 });
    cluster = await createCluster({ servers: 1, stateMachine });
  });

  async function cancelAndAwaitRemoval(name: string): Promise<void> {
    await jobAt(cluster, name).execute({ type: 'cancel' });
    await eventually(async () => expect(await jobAt(cluster, name).exists()).toBe(false));
  }

  it('leaves the board, and does not keep a worker from the next job', async () => {
    const name = await submit(cluster, await createPlan());
    await cancelAndAwaitRemoval(name);
    const outFolder = path.join(folder, 'other');
    await submit(cluster, { ...(await createPlan()), outFolder });
    const stop = new AbortController();
    const working = runWorker({ connection: cluster, signal: stop.signal });
    await eventually(async () => expect(await jobs()).toEqual([]));
    stop.abort();
    await working;
    expect(readOutputs(outFolder)).toEqual(['a 2', 'b 1']);
    await expect(cancelJob(cluster, name)).rejects.toThrow(`there is no job ${name}`);
  });

  it('ends the worker that reports to it', async () => {
    const name = await submit(cluster, await createPlan());
    const perform = () => cancelAndAwaitRemoval(name);
    const working = workOn({ job: jobAt(cluster, name), worker: 'w', perform });
    await expect(working).rejects.toMatchObject({ reason: 'ended' });
    expect(await jobAt(cluster, name).exists()).toBe(false);
  });

  it('is not recreated by a report that comes after its name was forgotten', async () => {
    const name = await submit(cluster, await createPlan());
    const perform = async (): Promise<void> => {
      await cancelAndAwaitRemoval(name);
      await jobAt(cluster, name).forget();
    };
    const working = workOn({ job: jobAt(cluster, name), worker: 'w', perform });
    await expect(working).rejects.toMatchObject({ reason: 'missing' });
    expect(await jobAt(cluster, name).exists()).toBe(false);
  });

  it('runs under its name again only after it was forgotten', async () => {
    const event = { type: 'submit', plan: await createPlan() } as const;
    const logic = jobAt(cluster, 'nightly');
    await logic.execute(event);
    await expect(logic.execute(event)).rejects.toMatchObject({ reason: 'unhandled' });
    await cancelAndAwaitRemoval('nightly');
    await expect(logic.execute(event)).rejects.toMatchObject({ reason: 'ended' });
    await logic.forget();
    expect((await logic.execute(event)).snapshot.value).toBe('mapping');
  });
});

describe('cancelling a job', () => {
  it('is rejected while the job is publishing', async () => {
    const name = await submit(cluster, await createPlan());
    const perform = async ({ stage }: Assignment): Promise<void> => {
      if (stage !== 'publishing') return;
      refusal = await cancelJob(cluster, name).catch((error: unknown) => error);
    };
    let refusal: unknown;
    expect((await workOn({ job: jobAt(cluster, name), worker: 'w', perform }))?.value).toBe('done');
    expect(refusal).toEqual(
      new JobRefused(`job ${name} is publishing, and can no longer be cancelled`),
    );
  });

  it('removes it from the board and deletes its folder, idempotently', async () => {
    const name = await submit(cluster, await createPlan());
    await cancelJob(cluster, name);
    expect((await jobAt(cluster, name).read()).value).toBe('cancelled');
    expect(await jobs()).toEqual([]);
    expect(readdirSync(out)).toEqual([]);
    await cancelJob(cluster, name);
  });

  it('is rejected for an unknown job', async () => {
    await expect(cancelJob(cluster, 'unheard')).rejects.toThrow('there is no job unheard');
  });

  it('is rejected for a completed job', async () => {
    const name = await submit(cluster, await createPlan());
    const stop = new AbortController();
    const working = runWorker({ connection: cluster, signal: stop.signal });
    await waitForEnd(name);
    await expect(cancelJob(cluster, name)).rejects.toThrow(`job ${name} is done`);
    stop.abort();
    await working;
    expect(readOutputs(out)).toEqual(['a 2', 'b 1']);
  });
});

describe('a plan', () => {
  it.each<[string, object, string]>([
    ['no input', { files: [] }, 'name at least one file'],
    ['no output', { reduceCount: 0 }, 'reduceCount: 0 is not a positive integer'],
    ['too many outputs', { reduceCount: 1_001 }, 'at most 1000 outputs'],
    ['an input that is not there', { files: ['none'] }, 'the input none cannot be read'],
    ['an unknown encoding', { encoding: 'latin0' }, 'latin0 is not known'],
    ['a separator with a line break', { separator: '\n' }, 'without line breaks'],
  ])('with %s is rejected', async (_, overrides, message) => {
    const words = path.join(folder, 'words');
    const request = { app: slow, files: [words], outFolder: out, ...overrides };
    const rejected = await createJobPlan(request).catch((error: unknown) => error);
    expect(rejected).toBeInstanceOf(JobRefused);
    expect(String(rejected)).toContain(message);
  });

  it('is rejected if the output folder contains any output file', async () => {
    mkdirSync(out);
    for (const name of ['mr-out-of-order', 'mr-out-7']) writeFileSync(path.join(out, name), '');
    await expect(createPlan()).rejects.toThrow(/mr-out-7 exists already/u);
    rmSync(path.join(out, 'mr-out-7'));
    expect(await createPlan()).toMatchObject({ reduceCount: 2 });
  });

  it('contains no extra fields of the request', async () => {
    const request = {
      ...(await createPlan()),
      files: [path.join(folder, 'words')],
      token: 'secret',
    };
    expect(await createJobPlan(request)).not.toHaveProperty('token');
  });
});
