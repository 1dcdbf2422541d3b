import { describe, expect, it, onTestFinished } from 'vitest';
import { createMachine, fromCallback, fromPromise } from 'xstate';
import { capabilities } from '../../../../actors/capabilities.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { slow } from '../../../../testSupport/sampling.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { replicate } from '../../replicate.js';
import { type ActivityOptions, activity } from '../../step/activity.js';
import { instance } from '../../step/messages/instanceLogic.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { Jobs } from '../../testSupport/jobs.fixture.js';
import { isInDoubt } from './doubt.js';

/** Returns an error like that of `fetch`. */
function failure(code: string): Error {
  return new TypeError('fetch failed', { cause: Object.assign(new Error(code), { code }) });
}

const refusal = Object.freeze(Object.assign(new Error('declined'), { status: 402 }));
const circular: { cause?: unknown } = {};
circular.cause = circular;
const unreadable = Object.defineProperty({}, 'code', { get: () => JSON.parse('') });
const earlierDoubt = { name: 'Error', message: '', outcome: 'unknown' };
const held = { value: 'working', status: 'error', error: expect.stringContaining('is unknown') };

it.each<[string, object, unknown, boolean]>([
  ['a reset connection', {}, { code: 'ECONNRESET' }, true],
  ['a closed socket as the cause of a cause', {}, { cause: failure('UND_ERR_SOCKET') }, true],
  ['the timeout of a signal', {}, new DOMException('late', 'TimeoutError'), true],
  ['an error that says so', {}, { outcome: 'unknown' }, true],
  ['a refusal', {}, refusal, false],
  ['a closed port', {}, failure('ECONNREFUSED'), false],
  ['a thrown text', {}, 'ECONNRESET', false],
  ['an error that is its own cause', {}, circular, false],
  ['an error whose getter throws', {}, unreadable, false],
  ['a refusal after a clear failure', { attempt: 2, failures: 1 }, refusal, false],
  ['a refusal after a lost attempt', { attempt: 3, failures: 1 }, refusal, true],
  ['a refusal after doubt', { attempt: 2, failures: 1, lastError: earlierDoubt }, refusal, true],
  ['a refusal after a repair', { attempt: 4 }, refusal, true],
  ['a refusal after a check', { attempt: 4, attemptsWithoutEffect: 3 }, refusal, false],
])('%s, of the activity %j', (_, fields, error, expected) => {
  expect(isInDoubt({ id: 'a', source: 'a', number: 1, ...fields }, error)).toBe(expected);
});

describe.each(['the leader', 'a worker'])('an activity on %s', (runner) => {
  async function start(options: ActivityOptions = {}, level?: number) {
    onTestFinished(overrideLimits({ attemptsInDoubtMax: 3, attemptSilenceMsMax: 20_000 }));
    const jobs = new Jobs();
    const code = jobs.code(options);
    await jobs.serve(level === undefined ? code : atLevel(level, code));
    if (runner === 'a worker') await jobs.addWorker();
    await jobs.start('k');
    const wait = async (ms: number) => jobs.deployment.wait(ms).then(() => jobs.settle());
    /** Lets an attempt throw each error, and waits for the next attempt. */
    const reject = async (...errors: unknown[]) => {
      for (const error of errors) {
        jobs.last.reject(error);
        await jobs.settle().then(() => wait(2_000));
      }
      return jobs.admin('describe');
    };
    return { jobs, wait, reject, code };
  }
  const [reset, closed] = [failure('ECONNRESET'), failure('ECONNREFUSED')];

  it('passes a clear failure to onError at once', slow, async () => {
    const { jobs, reject } = await start();
    const { context } = await reject(refusal);
    expect([jobs.calls.length, context.error.$error]).toEqual([
      1,
      { name: 'Error', message: 'declined', status: 402 },
    ]);
  });

  it('is repeated under its id after a broken connection', slow, async () => {
    const { jobs, reject } = await start();
    expect((await reject(reset)).activities).toMatchObject([{ lastError: { outcome: 'unknown' } }]);
    await jobs.finish(1);
    expect([jobs.last.id, (await jobs.admin('describe')).value]).toEqual([
      jobs.calls[0]!.id,
      'done',
    ]);
  });

  it.each(['the admin', 'a filter', 'a client', 'a client with messages'])(
    'stays in doubt after a retry, until %s says that it had no effect',
    slow,
    async (caller) => {
      const { jobs, reject, code } = await start();
      expect(await reject(reset, closed, refusal)).toMatchObject(held);
      await jobs.admin('retry');
      expect(await reject(refusal, refusal, refusal)).toMatchObject(held);
      const { connection } = jobs.deployment;
      const target =
        caller === 'a filter' ? { where: { machine: 'm' } } : { machine: 'm', key: 'k' };
      const options = { hadNoEffect: true, messages: caller.endsWith('messages') };
      await jobs.settle<unknown>(
        caller.startsWith('a client')
          ? code.actor(connection, 'm', 'k').retry(options)
          : actorAdmin(connection).retry({ ...target, ...options }),
      );
      const { value, context } = await reject(refusal);
      expect([value, context.error.$error.outcome]).toEqual(['failed', undefined]);
      expect(jobs.calls.map(({ id }) => id)).toEqual(Array(7).fill(jobs.last.id));
    },
  );

  it('is in doubt after a pause has aborted an attempt', slow, async () => {
    const { jobs, reject } = await start();
    for (const operation of ['pause', 'resume'] as const) await jobs.admin(operation);
    expect(await reject(refusal, refusal, refusal)).toMatchObject(held);
  });

  it('times out without progress, and in the end fails its instance', slow, async () => {
    const { jobs, wait } = await start();
    await wait(15_000);
    await jobs.settle(jobs.last.saveCheckpoint(1));
    await wait(15_000);
    expect(jobs.calls.map(({ signal }) => signal.aborted)).toEqual([false]);
    await wait(50_000);
    expect(jobs.calls.map(({ signal }) => signal.reason.code)).toEqual(
      Array(3).fill('ACTIVITY_TIMEOUT'),
    );
    expect(await jobs.admin('describe')).toMatchObject(held);
  });

  it('may stay silent with timeoutMs: Infinity', slow, async () => {
    const { jobs, wait } = await start({ timeoutMs: Infinity });
    await wait(25_000);
    expect(jobs.calls.map(({ signal }) => signal.aborted)).toEqual([false]);
  });

  it('passes only its own timeout to onError if it has timeoutMs', slow, async () => {
    const { jobs, wait, reject } = await start({ timeoutMs: 5_000 });
    expect(await reject(reset)).toMatchObject({ value: 'working', status: 'active' });
    await wait(5_000);
    const error = (await jobs.admin('describe')).context.error.$error;
    expect(error).toMatchObject({ code: 'ACTIVITY_TIMEOUT', outcome: 'unknown' });
  });

  it.each([
    [[reset], { name: 'TypeError', message: 'fetch failed' }],
    [[reset, refusal], { status: 402 }],
    [[reset, 'text'], { message: 'text' }],
    [[reset, new Map()], { name: 'Error' }],
  ])('with retry, passes the last of %o to onError as unknown', slow, async (errors, fields) => {
    const { reject } = await start({ retry: { attempts: errors.length } });
    const { error } = (await reject(...errors)).context;
    expect(errors.at(-1) instanceof Error ? error.$error : error).toMatchObject({
      ...fields,
      outcome: 'unknown',
    });
  });

  it('passes its doubt to onError below feature level 10', slow, async () => {
    const { reject } = await start({}, capabilities.activitiesInDoubt - 1);
    const { error } = (await reject(reset, reset, reset)).context;
    expect(error).toMatchObject({ message: 'fetch failed', outcome: 'unknown' });
  });
});

it.each([
  ['fails its instance', {}, 5, held],
  ['fails its instance', { retry: { attempts: 1 } }, 5, held],
  [
    'tells onError',
    { interruptionsMax: 2 },
    2,
    { context: { error: { $error: { code: 'ACTIVITY_INTERRUPTED', outcome: 'unknown' } } } },
  ],
])('an activity %s if it has %j and loses %i processes', slow, async (_, options, count, end) => {
  const jobs = new Jobs();
  const code = jobs.code(options);
  await (await jobs.serve(code)).start('k');
  for (let n = 0; n < count; n++) await jobs.deployment.deploy(code);
  expect([jobs.calls.length, await jobs.admin('describe')]).toMatchObject([count, end]);
});

it.each([
  ['a promise fails its instance', fromPromise(() => new Promise(() => {})), held],
  ['a callback tells onError', fromCallback(() => {}), { value: 'failed' }],
])('%s if it keeps losing its process', slow, async (_, src, end) => {
  onTestFinished(overrideLimits({ interruptionsMax: 1 }));
  const states = { working: { invoke: { src, onError: 'failed' } }, failed: {} };
  const code = replicate(
    { m: createMachine({ initial: 'working', states }) },
    { effects: 'leader' },
  );
  const jobs = await new Jobs().serve(code);
  await jobs.start('k');
  await jobs.deployment.deploy(code);
  expect(await jobs.admin('describe')).toMatchObject(end);
});

it('a promise that fails after a restart tells onError', slow, async () => {
  let callCount = 0;
  const src = fromPromise(() =>
    ++callCount === 1 ? new Promise(() => {}) : Promise.reject(failure('EPIPE')),
  );
  const states = { working: { invoke: { src, onError: 'failed' } }, failed: {} };
  const code = replicate(
    { m: createMachine({ initial: 'working', states }) },
    { effects: 'leader' },
  );
  const jobs = await new Jobs().serve(code);
  await jobs.start('k');
  await jobs.deployment.deploy(code);
  expect([callCount, await jobs.admin('describe')]).toMatchObject([2, { value: 'failed' }]);
});

it('a parent waits for the repair of a child that is in doubt', slow, async () => {
  onTestFinished(overrideLimits({ attemptsInDoubtMax: 1 }));
  const jobs = new Jobs();
  const child = jobs.machine();
  const invoke = { src: instance('child', 'c'), onDone: 'paid', onError: 'declined' };
  const m = createMachine({
    initial: 'paying',
    states: { paying: { invoke }, paid: {}, declined: {} },
  });
  await (await jobs.serve(replicate({ m, child }))).start('k');
  jobs.last.reject(failure('ECONNRESET'));
  await jobs.settle();
  const admin = actorAdmin(jobs.deployment.connection);
  const { status } = (await jobs.settle(admin.describe({ machine: 'child', key: 'c' })))!;
  expect([status, await jobs.admin('describe')]).toMatchObject([
    'error',
    { value: 'paying', status: 'active' },
  ]);
});

/** Starts an instance with the activities `a` and `b`, whose `onError` takes only a refusal. */
async function startPair(options: ActivityOptions) {
  const attempts = new Map<string, (error: unknown) => void>();
  const regionOf = (id: string) => {
    const src = activity(() => new Promise((_, reject) => attempts.set(id, reject)), options);
    const onError = {
      guard: ({ event }: any) => event.error.status === 402 && !event.error.outcome,
      target: 'declined',
    };
    return {
      initial: 'working',
      states: { working: { invoke: { id, src, onError } }, declined: {} },
    };
  };
  const m = createMachine({ type: 'parallel', states: { a: regionOf('a'), b: regionOf('b') } });
  const jobs = await new Jobs().serve(replicate({ m }));
  await jobs.start('k');
  const reject = async (id: string, error: unknown) => {
    attempts.get(id)!(error);
    return jobs.settle().then(() => jobs.admin('describe'));
  };
  const admin = actorAdmin(jobs.deployment.connection);
  const retry = (hadNoEffect: boolean) =>
    jobs.settle(admin.retry({ machine: 'm', key: 'k', hadNoEffect }));
  return { reject, retry };
}

it.each([
  ['keeps the doubt of an error that no onError took', failure('EPIPE'), 'working'],
  ['raises no doubt after a clear failure', new Error('broken'), 'declined'],
])('a plain retry %s', slow, async (_, error, expected) => {
  const { reject, retry } = await startPair({ retry: { attempts: 1 } });
  expect((await reject('a', error)).status).toBe('error');
  await retry(false);
  expect((await reject('a', refusal)).value.a).toBe(expected);
});

it(
  'hadNoEffect ends the doubt only about the activity that has failed its instance',
  slow,
  async () => {
    onTestFinished(overrideLimits({ attemptsInDoubtMax: 1 }));
    const { reject, retry } = await startPair({});
    expect((await reject('a', failure('EPIPE'))).error).toMatch(
      /retry runs it again.*--had-no-effect/u,
    );
    await retry(true);
    await reject('a', refusal);
    expect(await reject('b', refusal)).toMatchObject({
      status: 'error',
      value: { a: 'declined', b: 'working' },
    });
  },
);
