/** Workers on a simulated cluster: losses, poison pills, waits, abort codes and probes. */

import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { exactClock } from '../../../../sim/time/exactClock.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { slow } from '../../../../testSupport/sampling.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import type { ActorConnection } from '../../client/followChanges.js';
import { type Replicated, replicate } from '../../replicate.js';
import { type ActivityCall, type ActivityOptions, activity } from '../../step/activity.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';
import { type ActivityWorkerOptions, startWorker } from './nodeWorker.js';

const leaseMs = 1_000;
const never = new Promise<never>(() => {});
const keysUpTo = (count: number): string[] => Array.from({ length: count }, (_, n) => `${n}`);

interface Process extends ActivityWorkerOptions {
  readonly src?: string;
  readonly version?: number;
  /** How long after its start the job `poison` kills the process, in ms. */
  readonly poisonMs?: number;
  /** Whether its heartbeats are those of release 0.5.0. */
}

/** Starts one server. The attempts of a `job` hang, and those of a `payment` succeed. */
async function setUp(options: ActivityOptions = {}) {
  const codeOf = (
    { src = 'work', version = 1 }: Process,
    onCall?: (call: ActivityCall) => void,
  ) => {
    const calls: ActivityCall[] = [];
    const machineOf = (logic: object) => {
      const invoke = {
        src,
        input: ({ context }: any) => context.key,
        onDone: 'over',
        onError: 'failed',
      };
      const states = { busy: { invoke, on: { cancel: 'over' } }, over: {}, failed: {} };
      const config = { context: ({ input }: any) => input, initial: 'busy', states };
      return createMachine(config as never, { actors: { [src]: logic } } as never);
    };
    const work = activity((call) => (calls.push(call), onCall?.(call), never), options);
    const charts = { job: machineOf(work), payment: machineOf(activity(async () => {})) };
    return { calls, machines: replicate(charts, { version }) as Replicated<any> };
  };
  const leader = codeOf({});
  // Only a server that does not count as simulated obeys `workerOnly`.
  const deployment = new Deployment(((id: string) => leader.machines(id)) as never, 1);
  const clock = exactClock(deployment.cluster.simulation.surroundings.clock);
  const { connection } = deployment;
  const admin = actorAdmin(connection);
  const actor = (key: string, machine = 'job') => leader.machines.actor(connection, machine, key);
  const run = async <T>(call: Promise<T>): Promise<T> => {
    await deployment.settle(call);
    await deployment.wait(100);
    return call;
  };
  const spawn = async (process: Process = {}) => {
    const state = { isDead: false };
    const kill = (): void => void (state.isDead = true);
    const { calls, machines } = codeOf(process, ({ input }) => {
      if (input === 'poison') clock.schedule(process.poisonMs!, kill);
    });
    const link: ActorConnection = {
      clock,
      query: () => never,
      execute: (command) => (state.isDead ? never : connection.execute(command)),
      watch: (query) => connection.watch(query).then((it) => (state.isDead ? never : it)),
    };
    const { src: _src, version: _version, poisonMs: _poisonMs, ...options } = process;
    const worker = startWorker(machines, link, { leaseMs, drainMs: 0, log: () => {}, ...options });
    await run(worker.ready);
    return { ...worker, calls, kill, state };
  };
  await deployment.wait(1_000);
  return {
    leader,
    admin,
    actor,
    run,
    spawn,
    wait: (ms: number) => deployment.wait(ms),
    start: (keys: string[], machine?: string) =>
      run(Promise.all(keys.map((key) => actor(key, machine).start({ input: { key } })))),
    show: async (key: string) =>
      (await run(admin.describe({ machine: 'job', key })))!.activities[0],
    byState: async () => (await run(leader.machines.count(connection))).byState,
    report: () => run(connection.query({ inspect: 'workers' } as never)),
  };
}

it('an offer to a dead worker runs elsewhere within its lease, as attempt 1', async () => {
  const { spawn, start, wait, show } = await setUp({ interruptionsMax: 1 });
  const [dead, healthy] = [await spawn({ leaseMs: 60_000 }), await spawn({ leaseMs: 60_000 })];
  dead.kill();
  await start(keysUpTo(4));
  expect(await show('0')).toMatchObject({ phase: 'waiting', waitsFor: 'acceptance', attempt: 0 });
  await wait(3_000);
  expect(healthy.calls.map(({ attempt }) => attempt)).toEqual([1, 1, 1, 1]);
});

it('the leader runs what a lost worker never began, but not what may have killed it', async () => {
  const { spawn, start, wait, show, leader } = await setUp();
  const worker = await spawn();
  await start(['begun']);
  worker.kill();
  await start(['offered']);
  await wait(2 * leaseMs);
  expect(leader.calls).toMatchObject([{ input: 'offered', attempt: 1 }]);
  expect(await show('begun')).toMatchObject({ phase: 'waiting', waitsFor: 'worker' });
});

it.each([2, 3])(
  'after %i kills, a healthy worker runs all attempts side by side',
  slow,
  async (kills) => {
    const { spawn, start, wait, show } = await setUp();
    let worker = await spawn();
    await start(keysUpTo(6));
    for (let n = 1; n <= kills; n++) {
      worker.kill();
      await wait(leaseMs + 100);
      worker = await spawn();
      if (n > 1) expect(await show('3')).toMatchObject({ waitsFor: 'isolation' });
      await wait(n < 3 ? 2_000 : 6_000);
      expect(worker.calls).toHaveLength(6);
    }
  },
);

it.each([0, 5_000])(
  'an activity that kills after %i ms fails, and no other does',
  slow,
  async (poisonMs) => {
    const { spawn, start, wait, byState, run, actor, admin } = await setUp({ workerOnly: true });
    await start(['a', 'b', 'poison', 'c']);
    let [worker, deaths] = [await spawn({ poisonMs }), 0];
    const running = { machine: 'job', state: 'busy', status: 'active' } as const;
    while ((await run(admin.list(running))).instances.length > 0) {
      await wait(12_000);
      if (worker.state.isDead) [worker, deaths] = [await spawn({ poisonMs }), deaths + 1];
      else
        for (const { input } of worker.calls.splice(0))
          await run(actor(input as string).execute({ type: 'cancel' }));
    }
    expect([deaths, await byState()]).toEqual([5, { busy: 1, over: 3 }]);
    expect(await run(actor('poison').read())).toMatchObject({
      error: { code: 'ACTIVITY_IN_DOUBT' },
    });
  },
);

it('an activity that hangs leaves a slot to the others', async () => {
  const { spawn, start, show, byState } = await setUp();
  await spawn({ concurrency: 8 });
  await start(keysUpTo(9));
  await start(['p'], 'payment');
  expect(await show('8')).toMatchObject({ waitsFor: 'slot' });
  expect(await byState()).toEqual({ busy: 9, over: 1 });
});

it.each<Process>([{ src: 'renamed' }, { version: 2 }])(
  'the leader runs what a worker with %j lacks',
  slow,
  async (process) => {
    const { spawn, start, leader } = await setUp();
    const worker = await spawn(process);
    await start(['a']);
    expect([leader.calls.length, worker.calls.length]).toEqual([1, 0]);
  },
);

it.each([1, 5])('a lost attempt that newer workers lack goes to the leader (%i)', async (max) => {
  const { spawn, start, wait, leader, byState } = await setUp({ interruptionsMax: max });
  const old = await spawn();
  await start(['a']);
  old.kill();
  await spawn({ src: 'renamed' });
  await wait(2 * leaseMs);
  expect([leader.calls.length, await byState()]).toEqual(
    max > 1 ? [1, { busy: 1 }] : [0, { failed: 1 }],
  );
});

it('a report names the code that workers lack, and what attempts wait for', async () => {
  const { spawn, start, show, report } = await setUp({ workerOnly: true, concurrency: 1 });
  await start(['a', 'b']);
  expect(await show('a')).toMatchObject({ waitsFor: 'worker' });
  await spawn({ src: 'renamed' });
  expect(await report()).toMatchObject({
    inspected: [{ version: 1, lacks: ['job/work', 'payment/work'] }],
    waiting: [{ machine: 'job', activity: 'work', waitsFor: 'code', count: 2 }],
  });
  expect((await spawn()).calls).toMatchObject([{ input: 'a', attempt: 1 }]);
  expect(await report()).toMatchObject({ waiting: [{ waitsFor: 'turn', count: 1 }] });
});

it.each(['leader', 'worker'])('a signal on a %s tells why it has aborted', async (place) => {
  const { spawn, start, leader, run, actor, admin, wait } = await setUp({ timeoutMs: 1_000 });
  const { calls } = place === 'worker' ? await spawn() : leader;
  await start(['left', 'forgotten', 'paused', 'late']);
  await run(actor('left').execute({ type: 'cancel' }));
  await run(actor('forgotten').forget());
  await run(admin.pause({ machine: 'job', key: 'paused' }));
  await wait(1_000);
  expect(Object.fromEntries(calls.map(({ input, signal }) => [input, signal.reason.code]))).toEqual(
    {
      left: 'ACTIVITY_CANCELLED',
      forgotten: 'ACTIVITY_CANCELLED',
      paused: 'ACTIVITY_SUSPENDED',
      late: 'ACTIVITY_TIMEOUT',
    },
  );
});

it('a worker has metrics, and is ready only while its group responds', slow, async () => {
  const { spawn, start, wait } = await setUp();
  const { monitoring, kill } = await spawn();
  const statusOf = async (path: string) =>
    (await monitoring.fetch(new Request(`http://localhost${path}`))).status;
  await start(['a']);
  await start(['p'], 'payment');
  expect(await monitoring.metrics()).toMatch(/slots 64\n.*slots_used 1\n.*"succeeded"\} 1\n/su);
  expect(await statusOf('/ready')).toBe(200);
  kill();
  await wait(2 * leaseMs);
  expect([await statusOf('/live'), await statusOf('/ready')]).toEqual([200, 503]);
});

it('a worker refuses wrong arguments, and accepts the limits of its options', async () => {
  const machines = replicate({ m: createMachine({}) });
  const connection = {
    clock: new ManualClock(),
    watch: () => never,
    connections: () => [],
  } as never;
  expect(() => startWorker({} as never, connection)).toThrow('replicate()');
  expect(() => startWorker(machines, never as never)).toThrow('awaited result');
  expect(() => startWorker(machines, connection, { concurrency: 0 })).toThrow('concurrency');
  await startWorker(machines, connection, { concurrency: 1, drainMs: 2 ** 31 - 1 }).stop();
});

it('a worker stops working for a group that has left, and is then not ready', async () => {
  const [clock, groups] = [new ManualClock(), [{}]];
  const stop = vi.fn();
  const worker = startWorker(
    { createWorker: () => ({ stop }) } as never,
    { clock, watch: () => never, connections: () => groups } as never,
  );
  const readiness = async () =>
    (await worker.monitoring.fetch(new Request('http://localhost/ready'))).text();
  await setImmediate();
  expect(await readiness()).toContain('no response from 1 of 1');
  groups.pop();
  await setImmediate(clock.advance(200));
  expect(stop).toHaveBeenCalledOnce();
  expect(await readiness()).toContain('is starting');
  await worker.stop();
  expect(await readiness()).toContain('is stopping');
});

/** Starts a worker whose attempts never end. `port` leads from it to its only group. */
async function scriptedWorker() {
  const [clock, execute, log] = [new ManualClock(), vi.fn(), vi.fn()];
  const leave = vi.fn((done: () => void) => done());
  const createWorker = vi.fn().mockReturnValue({ drain() {}, leave });
  const connection = { clock, execute, watch: () => never };
  const worker = startWorker({ createWorker } as never, connection as never, { drainMs: 50, log });
  await setImmediate();
  return { clock, execute, log, leave, worker, port: createWorker.mock.lastCall![0].port };
}

it('a worker that stops hands its attempts back only after drainMs', async () => {
  const { clock, leave, worker } = await scriptedWorker();
  const stopped = worker.stop();
  for (const ms of [0, 49]) await setImmediate(clock.advance(ms));
  expect(leave).not.toHaveBeenCalled();
  clock.advance(1);
  await stopped;
  expect(leave).toHaveBeenCalledOnce();
});

it('a worker logs the first of consecutive failures', async () => {
  const { execute, log, port } = await scriptedWorker();
  for (const failure of ['1', '2', undefined, '3']) {
    execute.mockImplementation(async () => failure && Promise.reject(new Error(failure)));
    await new Promise((resolve) => port.execute({}, resolve));
  }
  expect(log.mock.calls.map(([line]) => line.at(-1))).toEqual(['1', '3']);
});
