/** Replicated actors in a test cluster can start at any date, and wait for days without polling. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createActor, createMachine, raise } from 'xstate';
import { actorAdmin } from '../../services/replicated/admin/createActorAdmin.js';
import { replicate } from '../../services/replicated/replicate.js';
import { activity } from '../../services/replicated/step/activity.js';
import { instance } from '../../services/replicated/step/messages/instanceLogic.js';
import { sendToInstance } from '../../services/replicated/step/messages/sendToInstance.js';
import { VirtualClock } from '../../sim/time/virtualClock.js';
import { createTestCluster } from './createTestCluster.js';

const hourMs = 3_600_000;
const fail = (): never => {
  throw new Error('broken');
};
const hang = (): Promise<void> => new Promise(() => {});
const waits = {
  timer: { after: { [99 * hourMs]: 'idle' } },
  activity: { invoke: { src: activity(hang, { timeoutMs: Infinity }) } },
  worker: { invoke: { src: activity(hang, { workerOnly: true, timeoutMs: Infinity }) } },
  retry: { invoke: { src: activity(fail, { retry: { attempts: 2, delayMs: 99 * hourMs } }) } },
  child: { invoke: { src: instance('job') } },
  receiver: { entry: sendToInstance('job', 'paused', { type: 'stamp' }) },
  repair: { entry: raise({ type: 'fail' }, { delay: 1 }), on: { fail: { actions: assign(fail) } } },
  removal: { type: 'final' },
};
const job = createMachine({
  context: { stamps: [] as number[] },
  initial: 'idle',
  states: {
    idle: { on: Object.fromEntries(Object.keys(waits).map((name) => [name, name])) },
    ...(waits as object),
  },
  on: { stamp: { actions: assign({ stamps: ({ context }) => [...context.stamps, Date.now()] }) } },
});

function open(startDate?: Date | number) {
  const create = { job: true };
  // With `before`, the leader also follows the versions of the servers.
  const machines = replicate(
    { job },
    { create, finalKeptMs: 99 * hourMs, version: 2, before: replicate({ job }, { create }) },
  );
  const cluster = createTestCluster({ stateMachine: machines, startDate });
  onTestFinished(() => cluster.stop());
  const send = async (type: string, id: string, key = 'a'): Promise<readonly number[]> => {
    const call = machines.actor(cluster, 'job', key).execute({ type }, { id });
    return (await cluster.settled(call)).snapshot!.context.stamps;
  };
  return { machines, cluster, send };
}

it.each(Object.keys(waits))(
  'an instance with an id waits for its %s without polling',
  async (type) => {
    const { machines, cluster, send } = open();
    await send('stamp', 'first', 'paused');
    await cluster.settled(actorAdmin(cluster).pause({ machine: 'job', key: 'paused' }));
    await send(type, 'second');
    const watcher = createActor(machines.actor(cluster, 'job', 'paused')).start();
    onTestFinished(() => void watcher.stop());
    await cluster.advance(hourMs);
    const schedule = vi.spyOn(VirtualClock.prototype, 'schedule');
    onTestFinished(() => schedule.mockRestore());
    await cluster.advance(10 * hourMs);
    // That is less than one timer a minute, including those by which the clock jumps.
    expect(schedule.mock.calls.length).toBeLessThan(600);
  },
);

it('an id of an idle cluster expires after a week, and not before', async () => {
  const { cluster, send } = open();
  for (const id of ['first', 'second']) {
    await send('stamp', id);
    await cluster.advance(20_000);
  }
  await cluster.advance(7 * 24 * hourMs - 30_000);
  expect(await send('stamp', 'second')).toHaveLength(2);
  expect(await send('stamp', 'first')).toHaveLength(3);
});

it.each([0, new Date('2028-02-29T23:00Z'), new Date('2999-12-31')])(
  'a cluster starts at %s',
  async (date) => {
    const { cluster, send } = open(date);
    const minutesOf = (ms: number): number => Math.floor((ms - Number(date)) / 60_000);
    await send('stamp', 'first');
    for (const id of ['s1', 's2', 's3']) cluster.crash(id);
    for (const id of ['s1', 's2', 's3']) cluster.restart(id);
    await cluster.advance(hourMs);
    await send('stamp', 'first');
    expect((await send('stamp', 'second')).map(minutesOf)).toEqual([0, 60]);
    expect(minutesOf(cluster.clock.wallMs())).toBe(60);
  },
);

it.each([-1, new Date('never'), '2028', Date.UTC(3000, 0)])('%s is no start date', (date) => {
  expect(() => open(date as never)).toThrow(/^startDate: /u);
});
