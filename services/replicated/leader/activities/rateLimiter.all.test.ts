import { describe, expect, it } from 'vitest';
import { Jobs } from '../../testSupport/jobs.fixture.js';

const key = (input: string): string => input[0]!;
const periodMs = 5_000;

describe.each([0, 64])('with %i slots on workers', (slots) => {
  async function serve(rate: object, more: object = {}) {
    const jobs = new Jobs();
    const code = (other: object = {}) =>
      jobs.code({ rate: { key, limit: 1, periodMs, ...rate, ...other }, ...more });
    await jobs.serve(code());
    if (slots > 0) await jobs.addWorker(slots);
    const after = async (ms: number): Promise<string> => {
      await jobs.settle();
      await jobs.deployment.wait(ms);
      return jobs.inputs;
    };
    const show = async (name: string) => (await jobs.admin('describe', name)).activities[0];
    return { jobs, code, after, show };
  }

  it('the window slides, the oldest goes first, and other keys pass', async () => {
    const { jobs, after, show } = await serve({ limit: 2 }, { timeoutMs: 1_000 });
    await jobs.start('a1');
    await after(3_000);
    await jobs.start('a2', 'a3', 'a4', 'b1');
    expect(jobs.inputs).toBe('a1 a2 b1');
    expect(await after(3_000)).toBe('a1 a2 b1 a3');
    expect(await show('a4')).toMatchObject({ waitsFor: 'rate', attempt: 0, failures: 0 });
    expect(jobs.instances.instanceStatistics(0).activityWaitMs).toBe(0);
    expect(await after(2_000)).toBe('a1 a2 b1 a3 a4');
  });

  it('a waiter that is withdrawn costs no token', async () => {
    const { jobs, after } = await serve({});
    await jobs.start('a1', 'a2', 'a3');
    await jobs.admin('pause', 'a2');
    expect(await after(periodMs)).toBe('a1 a3');
  });

  it('a wait for a slot takes no token, and counts for the alert', async () => {
    const { jobs, after, show } = await serve(
      { key: undefined },
      { concurrency: { key, limit: 1 } },
    );
    await jobs.start('a1', 'a2', 'a3', 'b1');
    expect(await after(2.5 * periodMs)).toBe('a1 b1');
    expect(await show('a2')).toMatchObject({ waitsFor: 'turn' });
    expect(jobs.instances.instanceStatistics(0).activityWaitMs).toBeGreaterThan(periodMs);
    for (const index of [0, 2]) await jobs.finish(index);
    expect([jobs.inputs, await after(periodMs)]).toEqual(['a1 b1 a2', 'a1 b1 a2 a3']);
  });

  it('rate keys take turns for the slots', async () => {
    const { jobs } = await serve({ limit: 1_000 }, { concurrency: 1 });
    await jobs.start('a1', 'a2', 'a3', 'a4', 'a5', 'a6');
    await jobs.start('b1');
    for (const index of [0, 1, 2]) await jobs.finish(index);
    expect(jobs.inputs).toContain('b1');
  });

  it('retryAfterMs pauses only its key, even if the error is final', async () => {
    const { jobs, after, show } = await serve({ limit: 100 });
    (await jobs.start('a1')).reject({ retryAfterMs: 3_000 });
    await jobs.settle();
    await jobs.start('a2', 'b1');
    expect(await show('a2')).toMatchObject({ waitsFor: 'rate' });
    expect([await after(2_000), await after(1_000)]).toEqual(['a1 b1', 'a1 b1 a2']);
  });

  it('the count of a day survives restarts, and a deploy changes the limit at once', async () => {
    const { jobs, code, after } = await serve({ limit: 2, periodMs: 86_400_000 });
    for (const [index, name] of ['a1', 'a2'].entries()) {
      await jobs.start(name);
      await jobs.finish(index);
      await jobs.deployment.deploy(code());
    }
    await jobs.start('a3', 'a4');
    expect(await after(1_000)).toBe('a1 a2');
    await jobs.deployment.deploy(code({ limit: 3 }));
    expect(await after(1_000)).toBe('a1 a2 a3');
  });

  it('a faulty key fails only its own work', async () => {
    const { jobs } = await serve({ key: JSON.parse });
    await jobs.start('{', '"a"');
    expect((await jobs.admin('describe', '{')).context.error.$error).toMatchObject({
      code: 'ACTIVITY_KEY',
      message: expect.stringContaining('rate.key of the activity work threw'),
    });
    expect(jobs.inputs).toBe('"a"');
  });

  it('an idle group forgets expired keys', async () => {
    const { jobs, after } = await serve({});
    const keyCount = (): number =>
      Buffer.concat([...jobs.instances.snapshot()])
        .toString()
        .split('\n{"rate"').length - 1;
    await jobs.start('a1', 'b1');
    expect(keyCount()).toBe(2);
    await after(11_000);
    expect(keyCount()).toBe(0);
  });
});

it('a worker that has been full causes no burst, and obeys a pause', async () => {
  const jobs = new Jobs();
  await (await jobs.serve(jobs.code({ rate: { limit: 1, periodMs: 1_000 } }))).addWorker(1);
  const first = await jobs.start('a1', 'a2', 'a3', 'a4');
  await jobs.deployment.wait(5_000);
  first.reject({ retryAfterMs: 2_000 });
  await jobs.settle();
  await jobs.addWorker();
  expect(jobs.inputs).toBe('a1');
  await jobs.deployment.wait(2_300);
  expect(jobs.inputs).toBe('a1 a2');
});

it('the attempt of a lost leader is shown as waiting for the rate', async () => {
  const jobs = new Jobs();
  const code = jobs.code({ rate: { limit: 1, periodMs: 3_600_000 } });
  await (await jobs.serve(code)).start('k');
  expect((await jobs.admin('describe')).activities).toMatchObject([{ phase: 'running' }]);
  await jobs.deployment.deploy(code);
  expect((await jobs.admin('describe')).activities).toMatchObject([
    { phase: 'waiting', waitsFor: 'rate', attempt: 1 },
  ]);
});

it('without a rate, retryAfterMs delays no other job', async () => {
  const jobs = await new Jobs().serve();
  (await jobs.start('a1')).reject({ retryAfterMs: 60_000 });
  await jobs.settle();
  await jobs.start('a2');
  expect(jobs.inputs).toBe('a1 a2');
});
