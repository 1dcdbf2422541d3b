/** Tests what becomes of a watcher's events in an outage and at a stop, in virtual time. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { createActor } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { replicate } from '../replicate.js';
import { tallyChart } from '../testSupport/tallyMachine.fixture.js';

const machines = replicate({ m: tallyChart }, { create: { m: true } });
const servers = ['s1', 's2', 's3'];

async function setUp(seed = 0) {
  const cluster = createTestCluster({ stateMachine: machines, seed });
  const lines: string[] = [];
  const print = vi.spyOn(console, 'error').mockImplementation((line) => void lines.push(line));
  onTestFinished(() => cluster.stop().finally(() => print.mockRestore()));
  const logic = machines.actor(cluster, 'm', 'k');
  await cluster.settled(logic.start());
  const actor = createActor(logic).start();
  const add = (...numbers: readonly number[]): void => {
    for (const n of numbers) actor.send({ type: 'add', n });
  };
  return { cluster, logic, actor, add, lines };
}

it.each([0, 2, 5])(
  'events are applied once and in order if the quorum is lost for a minute after %i ms',
  async (ms) => {
    const { cluster, logic, actor, add, lines } = await setUp(ms);
    add(1, 2, 3);
    await cluster.advance(ms);
    const lost = [cluster.leader()!, servers.find((id) => id !== cluster.leader())!];
    for (const id of lost) cluster.crash(id);
    await cluster.advance(30_000);
    add(4, 5);
    actor.stop();
    await cluster.advance(30_000);
    for (const id of lost) cluster.restart(id);
    await cluster.advance(10_000);
    const { context } = await cluster.settled(logic.read());
    expect([context.items, lines]).toEqual([[1, 2, 3, 4, 5], []]);
  },
);

it('a rejection is printed unless a listener gets it', async () => {
  const { cluster, actor, lines } = await setUp();
  const listener = vi.fn();
  const subscription = actor.on('@rejected', listener);
  actor.send({ type: 'bad' });
  await cluster.advance(1_000);
  expect([listener.mock.calls.length, lines]).toEqual([1, []]);
  subscription.unsubscribe();
  actor.send({ type: 'bad', password: 'hidden' });
  await cluster.advance(1_000);
  actor.on('@rejected', listener);
  actor.send({ type: 'bad' });
  actor.stop();
  await cluster.advance(1_000);
  const line = 'raftchart: m/k has not applied the event "bad": secret';
  expect([listener.mock.calls.length, lines]).toEqual([1, [line, line]]);
});

it('a stop without a leader prints what remains before it resolves', async () => {
  const { cluster, add, lines } = await setUp();
  for (const id of servers.slice(1)) cluster.crash(id);
  add(1, 2, 3);
  await cluster.stop();
  expect(lines).toEqual([
    'raftchart: m/k may not have applied the event "add": the connection was stopped',
    'raftchart: m/k has not applied the event "add" and 1 more: the connection was stopped',
  ]);
});

it('an event that is sent after the end of the instance is printed', async () => {
  const { cluster, actor, add, lines } = await setUp();
  actor.send({ type: 'close' });
  await cluster.advance(1_000);
  add(1);
  await cluster.advance(1_000);
  expect(lines).toEqual(['raftchart: m/k has not applied the event "add": the instance has ended']);
});
