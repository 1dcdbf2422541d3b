import { describe, expect, it } from 'vitest';
import { createActor, createMachine, waitFor } from 'xstate';
import { overrideLimits } from '../../../testSupport/actorProbes/limitOverrides.js';
import { slow } from '../../../testSupport/sampling.js';
import { replicate } from '../replicate.js';
import { type JobCall, Jobs } from '../testSupport/jobs.fixture.js';
import { type ActivityCall, type ActivityWork, activity } from './activity.js';

const token = (text: string) => ({ type: 'token', text });

describe.each(['the leader', 'a worker'])('progress on %s', (place) => {
  async function start() {
    const jobs = new Jobs();
    await jobs.serve(jobs.code({ retry: { attempts: 2, delayMs: 0 } }));
    if (place === 'a worker') await jobs.addWorker();
    await jobs.start('k');
    return jobs;
  }

  it('survives a retry, a pause and a failure, and fences earlier attempts', slow, async () => {
    const jobs = await start();
    void jobs.last.sendBack(token('a'), { checkpoint: new Date(1) });
    jobs.last.reject(new Error('broke'));
    await jobs.settle();
    await expect(jobs.calls[0]!.sendBack(token('x'))).rejects.toThrow('has ended');
    await jobs.settle(jobs.last.saveCheckpoint(0));
    await jobs.admin('pause');
    expect((await jobs.admin('describe')).activities[0].checkpoint).toBe(0);
    await jobs.admin('resume');
    void jobs.calls[1]!.sendBack(token('x'));
    jobs.isBroken = true;
    void jobs.last.sendBack(token('b'), { checkpoint: null });
    const late = jobs.last.sendBack(token('x'), { checkpoint: 'x' });
    await expect(jobs.settle(late)).rejects.toMatchObject({ code: 'ACTIVITY_SUSPENDED' });
    jobs.isBroken = false;
    await jobs.admin('retry');
    for (const text of 'cd') void jobs.last.sendBack(token(text));
    await jobs.finish(3);
    expect(jobs.calls.map(({ checkpoint }) => checkpoint)).toEqual([
      undefined,
      new Date(1),
      0,
      null,
    ]);
    expect(await jobs.admin('describe')).toMatchObject({
      value: 'done',
      context: { text: 'abcd' },
    });
  });
});

it.each<[string, (call: JobCall) => Promise<void>]>([
  ['an event with a type', (call) => call.sendBack('token' as never)],
  ['is reserved', (call) => call.sendBack({ type: 'xstate.stop' })],
  ['must be { checkpoint }', (call) => call.sendBack(token('a'), { offset: 1 } as never)],
  ['the limit is 32768', (call) => call.sendBack(token('a'), { checkpoint: '€'.repeat(11_000) })],
])('wrong progress fails its attempt with "%s", and stores nothing', async (message, report) => {
  const jobs = await new Jobs().serve();
  void report(await jobs.start('k'));
  await jobs.settle();
  const { text, error } = (await jobs.admin('describe')).context;
  expect([text, error.$error.message]).toEqual(['', expect.stringContaining(message)]);
});

it('a stream keeps one entry of the history for each type of event', async () => {
  const jobs = await new Jobs().serve();
  const { sendBack } = await jobs.start('k');
  for (const text of 'abc') for (const type of ['token', 'note']) void sendBack({ type, text });
  void sendBack({ type: 'cancel' });
  await jobs.settle();
  expect((await jobs.admin('history')).entries).toMatchObject([
    { cause: 'start' },
    { event: token('c') },
    { event: { type: 'note', text: 'c' } },
    { value: 'done' },
  ]);
});

it('checkpoints that are not awaited never fill the queue', slow, async () => {
  const jobs = await new Jobs().serve();
  const { saveCheckpoint } = await jobs.start('k');
  await jobs.settle(Promise.all(Array.from({ length: 10_100 }, (_, n) => saveCheckpoint(n))));
  expect((await jobs.admin('describe')).activities[0].checkpoint).toBe(10_099);
});

it('only a lost attempt without a new checkpoint adds to the interruptions', slow, async () => {
  const jobs = new Jobs();
  const code = jobs.code({ interruptionsMax: 2 });
  await (await jobs.serve(code)).start('k');
  for (const checkpoints of [[1], [2], [3], [1, 3]]) {
    for (const checkpoint of checkpoints) await jobs.settle(jobs.last.saveCheckpoint(checkpoint));
    await jobs.deployment.deploy(code);
  }
  expect(jobs.calls.map(({ checkpoint }) => checkpoint)).toEqual([undefined, 1, 2, 3]);
  expect((await jobs.admin('describe')).context.error.$error.code).toBe('ACTIVITY_INTERRUPTED');
});

it.each([true, false])('a checkpoint waits for memory; with an event: %s', async (hasEvent) => {
  const jobs = await new Jobs().serve();
  const { sendBack, saveCheckpoint } = await jobs.start('k');
  const [checkpoint, { heldBytes }] = ['x'.repeat(5_000), jobs.instances.usage];
  const restoreLimits = overrideLimits({ finishersMax: 0 });
  jobs.instances.memory = { usedBytes: 2_000, leastFreeBytes: -1_000, groupCountMax: 1 };
  const stored = hasEvent ? sendBack({ type: 'note' }, { checkpoint }) : saveCheckpoint(checkpoint);
  await jobs.settle().finally(restoreLimits);
  expect(jobs.instances.usage.heldBytes).toBe(heldBytes);
  jobs.instances.memory = undefined;
  await jobs.settle(stored);
  expect(jobs.instances.usage.heldBytes).toBeGreaterThan(heldBytes + 5_000);
});

it('with full memory, a stream does not wait for an instance that needs its slot', async () => {
  const jobs = new Jobs();
  await jobs.serve(jobs.code({ concurrency: 2, retry: { attempts: 2, delayMs: 0 } }));
  await jobs.start('a', 'b', 'c');
  jobs.instances.memory = { usedBytes: 2_000, leastFreeBytes: -1_000, groupCountMax: 1 };
  const stored: string[] = [];
  const report = async (index: number): Promise<void> => {
    const { sendBack, input } = jobs.calls[index]!;
    void sendBack(token('x'.repeat(5_000))).then(() => stored.push(input));
    await jobs.settle();
  };
  await report(0);
  jobs.calls[0]!.reject(new Error('broke'));
  await report(1);
  await report(2);
  expect(stored).toEqual(['a', 'b', 'c']);
});

it('a deploy converts checkpoints, also those of an attempt that outlives it', async () => {
  const jobs = new Jobs();
  const before = jobs.code();
  const m = {
    actors: { work: { checkpoint: (old: string) => old.toUpperCase() } },
    events: { token: ({ text }: any) => token(text.toUpperCase()) },
  };
  const next = jobs.code({}, { version: 2, before, migratePayloads: { m } });
  await (await jobs.serve(before)).start('k');
  const { deployment } = jobs;
  await deployment.deploy(next);
  await jobs.settle(jobs.last.sendBack(token('a'), { checkpoint: 'a' }));
  await jobs.settle(next.upgrade(deployment.connection));
  expect((await jobs.admin('describe')).activities[0].checkpoint).toBe('A');
  await jobs.settle(jobs.last.sendBack(token('b'), { checkpoint: 'b' }));
  await expect(jobs.settle(jobs.last.sendBack(token('x'), { checkpoint: 7 }))).rejects.toThrow();
  expect((await jobs.admin('describe')).failure.message).toContain('toUpperCase');
  await jobs.admin('retry');
  expect([jobs.last.checkpoint, (await jobs.admin('describe')).context.text]).toEqual(['B', 'aB']);
});

it('a deploy must keep the conversion for the checkpoints of a running attempt', slow, async () => {
  const jobs = await new Jobs().serve();
  await jobs.addWorker();
  await jobs.start('k');
  const m = { actors: { work: { checkpoint: String } } };
  await jobs.deployment.deploy(jobs.code({}, { version: 2, migratePayloads: { m } }));
  await jobs.deployment.deploy(jobs.code({}, { version: 3 }));
  expect(jobs.deployment.leader.versions!.blockedBy).toContain('keep actors.work.checkpoint');
});

it('outside a cluster, events go to the parent until the activity ends', async () => {
  const jobs = new Jobs();
  const actor = createActor(jobs.machine()).start();
  await jobs.last.sendBack(token('a'), { checkpoint: 1 });
  await jobs.last.saveCheckpoint(2);
  jobs.last.resolve();
  expect((await waitFor(actor, ({ value }) => value === 'done')).context.text).toBe('a');
  await expect(jobs.last.sendBack(token('b'))).rejects.toThrow('has ended');
});

it('a function without progress can be called without it', async () => {
  const work: ActivityWork<number, number> = async ({ input }) => input;
  const { signal } = new AbortController();
  const call: ActivityCall<number> = { input: 1, signal, token: 0, id: '', attempt: 1 };
  activity(work, { concurrency: { key: (input) => input.toFixed(), limit: 1 } });
  expect(await work(call)).toBe(1);
});

it('the argument without its signal can be cloned, in a cluster and outside', async () => {
  const keys: string[] = [];
  const src = activity(async ({ signal: _signal, ...job }) =>
    keys.push(Object.keys(structuredClone(job)).join()),
  );
  const m = createMachine({ invoke: { src, onError: {} } });
  createActor(m).start();
  await (await new Jobs().serve(replicate({ m }))).start('k');
  expect(keys).toEqual(['input,token,id,attempt', 'input,token,id,attempt']);
});
