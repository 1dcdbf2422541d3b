import { expect, it, onTestFinished } from 'vitest';
import { setup } from 'xstate';
import { createCluster } from '../../../../actors/cluster.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { replicate } from '../../replicate.js';
import { startWorker } from '../../server/client/nodeWorker.js';
import { activity } from '../../step/activity.js';
import { inFairOrder, WorkerSlots } from './workerSlots.js';

const slotsFor = (concurrency: number, names: string) =>
  new WorkerSlots({ concurrency, activities: { m: names.split('') } });

/** Gives slots to a backlog with one letter for each activity. Returns those that have started. */
function start(slots: WorkerSlots, backlog: string): string {
  const waiting = new Map<string, Set<number>>();
  for (const [number, kind] of backlog.split('').entries())
    waiting.set(kind, (waiting.get(kind) ?? new Set()).add(number));
  let started = '';
  for (const [kind] of inFairOrder(new Map([...waiting].toReversed()), [slots])) {
    slots.take(kind);
    started += kind;
  }
  return started;
}

it.each([
  [64, 'a', [64]],
  [64, 'ab', [60, 4]],
  [64, 'abc', [60, 2, 2]],
  [16, 'abcd', [14, 1, 1, 0]],
  [7, 'ab', [7, 0]],
  [0, 'a', [0]],
])('of %i slots, the activities %s that hang one after another take %j', (count, names, taken) => {
  const slots = slotsFor(count, names);
  expect(names.split('').map((kind) => start(slots, kind.repeat(99)).length)).toEqual(taken);
});

it('a free slot goes to the activity with the fewest, and then to the oldest', () => {
  const slots = slotsFor(7, 'ab');
  start(slots, 'aa');
  expect(start(slots, 'aaaaaaaabbbb')).toBe('bbaba');
});

it.each([
  [8, {}],
  [2, { concurrency: 1 }],
  [1, { timeoutMs: 50, retry: { attempts: 1_000, delayMs: 1, factor: 1 } }],
])('%i slots run a payment while webhooks hang with %j', async (concurrency, options) => {
  const running = (work: () => Promise<unknown>) =>
    setup({ actors: { work: activity(work, { workerOnly: true, ...options }) } }).createMachine({
      initial: 'busy',
      states: { busy: { invoke: { src: 'work', onDone: 'ready' } }, ready: {} },
    });
  const machines = replicate({
    webhook: running(() => new Promise(() => {})),
    payment: running(() => Promise.resolve()),
  });
  const cluster = await createCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const worker = startWorker(machines, cluster, { drainMs: 0, concurrency, log() {} });
  onTestFinished(() => worker.stop());
  await worker.ready;
  for (let n = 0; n < 20; n++) await machines.actor(cluster, 'webhook', `${n}`).start();
  const payment = machines.actor(cluster, 'payment', '7');
  await payment.start();
  await eventually(async () => expect((await payment.read())?.value).toBe('ready'));
});

it('an activity that a worker does not list gives it no further slot', () => {
  const slots = new WorkerSlots({ concurrency: 2, activities: { m: ['work'] } });
  for (const kind of ['m/work', 'm/renamed']) slots.take(kind);
  expect(slots.hasRoomFor('m/work')).toBe(false);
});
