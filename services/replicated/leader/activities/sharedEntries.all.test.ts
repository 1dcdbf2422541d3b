import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { isDecision } from '../../../../actors/applying/logAhead.js';
import { replicate } from '../../replicate.js';
import { type ActivityCall, type ActivityOptions, activity } from '../../step/activity.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';
import type { OfferedAttempt } from './activityRun.js';

const keys = Array.from({ length: 40 }, (_, n) => `k${n}`);

/** Starts three servers with a workflow of three activities, which take 50 ms each. */
async function start(options: ActivityOptions = {}) {
  const src = activity(() => Promise.resolve(), options);
  const stage = (onDone: string) => ({ invoke: { src, onDone } });
  const flow = createMachine({
    initial: 'a',
    states: { a: stage('b'), b: stage('c'), c: stage('end'), end: { type: 'final' } },
  });
  const counter = createMachine({
    context: { count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  });
  const alarm = createMachine(
    { initial: 'set', states: { set: { after: { due: 'rung' } }, rung: {} } },
    { delays: { due: () => 5_000 - (Date.now() % 5_000) } },
  );
  const machines = replicate({ flow, counter, alarm });
  const calls: ActivityCall[] = [];
  const running: OfferedAttempt['done'][] = [];
  const counts = { commands: 0, seals: 0, writes: 0, runningMax: 0 };
  const intercept = ({ call, done, clock }: OfferedAttempt): boolean => {
    calls.push(call);
    counts.runningMax = Math.max(counts.runningMax, running.push(done));
    if (running.length > 1) return true;
    clock.schedule(50, () => {
      for (const end of running.splice(0)) end({ output: 1 });
    });
    return true;
  };
  const deployment = new Deployment(machines, 3, 1, { intercept });
  const actor = (name: 'flow' | 'counter' | 'alarm', key: string) =>
    machines.actor(deployment.connection, name, key);
  await deployment.wait(1_000);
  await deployment.settle(actor('counter', 'first').start());
  const leader = deployment.cluster.simulation.servers.find((server) => server.actor!.isLeader)!;
  leader.actor!.steps$.subscribe(({ effects }) => {
    for (const effect of effects) {
      if (effect.type !== 'persist') continue;
      counts.writes++;
      for (const entry of effect.entries) counts[isDecision(entry) ? 'seals' : 'commands']++;
    }
  });
  const runFlows = async (flowKeys: readonly string[]): Promise<void> => {
    await deployment.settle(Promise.all(flowKeys.map((key) => actor('flow', key).start())));
    await deployment.wait(1_500);
    const reads = Promise.all(flowKeys.map((key) => actor('flow', key).read()));
    for (const { status } of await deployment.settle(reads)) expect(status).toBe('done');
    expect(deployment.violations).toEqual([]);
  };
  return { deployment, machines, actor, calls, counts, runFlows };
}

it('a workflow of three activities takes four commits, with rising tokens', async () => {
  const { calls, counts, runFlows } = await start();
  await runFlows(['k']);
  expect(counts).toMatchObject({ commands: 4, seals: 4, writes: 4 });
  expect(calls.map(({ attempt }) => attempt)).toEqual([1, 1, 1]);
  expect(calls.map(({ token }) => token - calls[0]!.token)).toEqual([0, 2, 4]);
  expect(new Set(calls.map(({ id }) => id)).size).toBe(3);
});

it('concurrent starts share an entry, and so do concurrent outcomes', async () => {
  const { calls, counts, runFlows } = await start();
  await runFlows(keys);
  // An idle connection sends the first start at once.
  expect([counts.commands, calls.length]).toEqual([5, 3 * keys.length]);
});

it('the events of many clients share writes while a seal is in flight', async () => {
  const { deployment, machines, counts } = await start();
  const logics = keys
    .slice(0, 12)
    .map((key) => machines.actor(deployment.cluster.program().client, 'counter', key));
  await deployment.settle(Promise.all(logics.map((logic) => logic.start())));
  Object.assign(counts, { commands: 0, seals: 0, writes: 0 });
  await deployment.settle(Promise.all(logics.map((logic) => logic.execute({ type: 'add' }))));
  expect(counts).toMatchObject({ commands: 12, writes: counts.seals });
  expect(counts.writes).toBeLessThanOrEqual(4);
});

it('300 timers that are due together take three commits', async () => {
  const { deployment, machines, actor, counts } = await start();
  const starts = Array.from({ length: 300 }, (_, n) => actor('alarm', `k${n}`).start());
  await deployment.settle(Promise.all(starts));
  Object.assign(counts, { commands: 0, writes: 0 });
  await deployment.wait(5_000);
  expect(counts).toMatchObject({ commands: 3, writes: 3 });
  const rung = await deployment.settle(machines.count(deployment.connection, { state: 'rung' }));
  expect(rung.total).toBe(300);
});

it('a step claims no more activities than `concurrency` allows', async () => {
  const { calls, counts, runFlows } = await start({ concurrency: 2 });
  await runFlows(keys.slice(0, 6));
  expect([counts.runningMax, calls.length]).toEqual([2, 18]);
});

it('events with ids share entries, and count once', async () => {
  const { deployment, actor, counts } = await start();
  const add = (key: string) => actor('counter', key).execute({ type: 'add' }, { id: 'once' });
  const first = await deployment.settle(Promise.all(keys.map(add)));
  expect(counts.commands).toBe(2);
  const second = await deployment.settle(Promise.all(keys.map(add)));
  expect(second.map(({ index, snapshot }) => [index, snapshot!.context])).toEqual(
    first.map(({ index }) => [index, { count: 1 }]),
  );
});
