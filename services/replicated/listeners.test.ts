/** A listener of the app runs in the middle of an update, and must not be able to break it off. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { createTestCluster } from '../../testing/cluster/createTestCluster.js';
import type { ActorConnection } from './client/followChanges.js';
import { type Replicated, replicate } from './replicate.js';
import { startWorker } from './server/client/nodeWorker.js';
import { activity } from './step/activity.js';
import { machines, openRules } from './testSupport/journal.fixture.js';
import { observe, VirtualWeb } from './testSupport/virtualWeb.fixture.js';

function fail(): never {
  throw new Error('a broken listener');
}

function start(stateMachine: Replicated<any> = machines) {
  const cluster = createTestCluster({ servers: 1, stateMachine });
  const printed = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => printed.mockRestore());
  onTestFinished(() => cluster.stop());
  return { cluster, printed };
}

it('a worker whose log throws goes on after a failed request and a failed attempt', async () => {
  const invoke = { src: activity(() => Promise.reject(new Error('no'))), onError: 'failed' };
  const jobs = replicate({
    job: createMachine({ initial: 'busy', states: { busy: { invoke }, failed: {} } }),
  });
  const { cluster, printed } = start(jobs);
  const connection: ActorConnection = {
    clock: cluster.clock,
    execute: vi.fn((command) => cluster.execute(command)).mockRejectedValueOnce(new Error('lost')),
    query: (query) => cluster.query(query),
    watch: (query, options) => cluster.watch(query, options),
  };
  await cluster.settled(startWorker(jobs, connection, { log: fail, leaseMs: 1_000 }).ready);
  const { actor } = observe(jobs.actor(cluster, 'job', 'k'), {});
  await cluster.eventually(() => actor.getSnapshot().matches('failed'));
  expect(printed).toHaveBeenCalledTimes(2);
});

it('a web handler whose onError throws still responds', async () => {
  const { cluster, printed } = start();
  const web = new VirtualWeb([cluster], { identify: fail, onError: fail, clock: cluster.clock });
  const { status } = await cluster.settled(web.post({ op: 'read', machine: 'journal', key: 'k' }));
  expect(status).toBe(500);
  expect(printed).toHaveBeenCalled();
});

function startPage() {
  const { cluster } = start();
  const client = new VirtualWeb([cluster], { ...openRules, clock: cluster.clock }).client();
  return { cluster, client, ...observe(client.actor('journal', 'k')), seen: [] as string[] };
}

it('a status listener that subscribes again gets each status once', async () => {
  const { cluster, client, seen } = startPage();
  const listenOnce = (): void => {
    const cancel = client.onStatus((status) => {
      cancel();
      if (seen.push(status) < 5) listenOnce();
    });
  };
  listenOnce();
  await cluster.advance(1_000);
  expect(seen).toEqual(['connecting', 'connected']);
});

it.each(['status', 'actor'])(
  'a web client stays idle once a listener of its %s closes it',
  async (kind) => {
    const { cluster, client, actor, seen } = startPage();
    if (kind === 'actor') actor.subscribe(() => client.close());
    else client.onStatus((status) => status === 'connected' && client.close());
    client.onStatus((status) => seen.push(status));
    await cluster.advance(1_000);
    expect(seen).toEqual(['connecting', 'idle']);
  },
);
