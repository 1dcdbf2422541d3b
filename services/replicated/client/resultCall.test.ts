import { getEventListeners } from 'node:events';
import { expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { RaftError } from '../../../actors/raftError.js';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { slow } from '../../../testSupport/sampling.js';
import { actorAdmin } from '../admin/createActorAdmin.js';
import { errands } from '../testSupport/errands.fixture.js';
import { scriptedConnection } from '../testSupport/scriptedConnection.fixture.js';
import type { ActorConnection } from './followChanges.js';

const stateOf = (status: string, output?: string) => ({
  status,
  value: status === 'done' ? 'finished' : 'open',
  context: {},
  output,
});
const active = { version: 5, snapshot: stateOf('active') };
const done = { version: 9, snapshot: stateOf('done', 'mine') };
const input = { name: 'mine' };
const dayMs = 86_400_000;

function scripted() {
  const script = scriptedConnection();
  return { ...script, logic: errands.actor(script.connection, 'errand', 'k') };
}

function startCluster() {
  const cluster = createTestCluster({ stateMachine: errands });
  onTestFinished(() => cluster.stop());
  return cluster;
}

it.each([0, 1_000])(
  'needs one request after start, which may arrive after %i ms, and no retention',
  async (delayMs) => {
    const cluster = startCluster();
    const requests: string[] = [];
    const forward =
      (method: 'execute' | 'query' | 'watch') => async (request: never, options?: object) => {
        requests.push(method);
        if (method === 'watch')
          await new Promise<void>((resolve) => void cluster.clock.schedule(delayMs, resolve));
        return cluster[method](request, options);
      };
    const connection: ActorConnection = {
      clock: cluster.clock,
      execute: forward('execute'),
      query: forward('query'),
      watch: forward('watch'),
    };
    const [logic, other] = [
      errands.actor(connection, 'brief', 'k'),
      errands.actor(cluster, 'brief', 'k'),
    ];
    await cluster.advance(2_000);
    const run = async () => {
      await logic.start({ input });
      const result = logic.result();
      await other.execute({ type: 'step' });
      await other.execute({ type: 'finish' });
      await other.forget();
      await other.start({ input: { name: 'the next' } });
      return result;
    };
    const { output, context } = await cluster.settled(run());
    expectTypeOf(output).toEqualTypeOf<string>();
    expect([output, context.steps, requests]).toEqual(['mine', 1, ['execute', 'watch']]);
  },
);

it('waits for days, and through the loss of its leader', async () => {
  const cluster = startCluster();
  const logic = errands.actor(cluster, 'errand', 'k');
  await cluster.settled(logic.start({ input: { ...input, afterMs: 3 * dayMs } }));
  const result = logic.result();
  await cluster.advance(3 * dayMs - 1_000);
  cluster.crash(cluster.leader()!);
  expect((await cluster.settled(result)).output).toBe('mine');
});

it('reads first once the tick of the start is over, and watches from that version', async () => {
  const { logic, respond, settle } = scripted();
  const started = logic.start({ input });
  await respond('execute', { version: 1, snapshot: stateOf('done', 'earlier'), outcomes: [] });
  await Promise.all([started, settle()]);
  const result = logic.result();
  await respond('query', active);
  expect(await respond('watch', { version: 9, changes: [done] })).toMatchObject({ after: 5 });
  expect((await result).output).toBe('mine');
});

it('takes the first end from a server that reports every change', async () => {
  const { logic, respond } = scripted();
  const result = logic.result();
  await respond('query', active);
  await respond('watch', { ...active, version: 6, compacted: true });
  const changes = [{ ...active, version: 7 }, done, { version: 10 }];
  expect(await respond('watch', { version: 10, changes })).toMatchObject({ after: 6 });
  expect((await result).output).toBe('mine');
});

it('retries after an outage or a failed watch, but not after a refused read', async () => {
  const { logic, respond, settle } = scripted();
  const result = logic.result().catch((error: unknown) => error);
  await respond('query', new RaftError('RAFT_TIMEOUT', 'notDone', 'there is no leader'));
  await settle(1_000);
  await respond('query', active);
  await respond('watch', new Error('a proxy has timed out'));
  await settle(1_000);
  await respond('query', new Error('forbidden'));
  expect(await result).toMatchObject({ message: 'forbidden' });
});

it('does not report the preview of a migration', async () => {
  const { logic, respond, settle } = scripted();
  const result = logic.result();
  await respond('query', active);
  await respond('watch', {
    version: 6,
    compacted: true,
    snapshot: stateOf('error'),
    awaitsMigration: true,
  });
  await settle(1_000);
  await respond('query', done);
  expect((await result).output).toBe('mine');
});

it.each(['RAFT_TIMEOUT', 'aborted'])('cancels its watch when it ends as %s', async (code) => {
  const { logic, respond, settle, pending, clock } = scripted();
  const controller = new AbortController();
  const { signal } = controller;
  const result = logic.result({ timeoutMs: 30 * dayMs, signal }).catch((error: unknown) => error);
  await respond('query', active);
  await settle(29 * dayMs);
  expect(pending.watch[0]!.options.signal.aborted).toBe(false);
  if (code === 'aborted') controller.abort({ code });
  else await settle(dayMs);
  expect(await result).toMatchObject({ code });
  expect(pending.watch[0]!.options.signal.aborted).toBe(true);
  expect([clock.timers, getEventListeners(signal, 'abort')]).toEqual([0, []]);
});

it.each([0, -1, Number.NaN, '5'])('refuses the timeout %s', async (timeoutMs) => {
  await expect(scripted().logic.result({ timeoutMs } as never)).rejects.toThrow(RangeError);
});

it('refuses a number in place of the options, which would otherwise set no limit', async () => {
  await expect(scripted().logic.result(5_000 as never)).rejects.toThrow('{ timeoutMs: 5000 }');
});

it('waits while an instance is paused, and rejects when an operator forgets one', async () => {
  const cluster = startCluster();
  const admin = actorAdmin(cluster);
  const logics = ['a', 'b'].map((key) => errands.actor(cluster, 'errand', key));
  for (const logic of logics) await cluster.settled(logic.start({ input }));
  const outcomes = Promise.allSettled(logics.map((logic) => logic.result()));
  await cluster.settled(admin.pause({ machine: 'errand', key: 'a' }));
  await cluster.settled(admin.forget({ machine: 'errand', key: 'b' }));
  await cluster.settled(admin.resume({ machine: 'errand', key: 'a' }));
  await cluster.settled(logics[0]!.execute({ type: 'finish' }));
  expect(await cluster.settled(outcomes)).toMatchObject([
    { value: { output: 'mine' } },
    { reason: { reason: 'missing' } },
  ]);
});

it('tells a finished instance that was removed from one that never began', async () => {
  const cluster = startCluster();
  const logic = errands.actor(cluster, 'brief', 'k');
  await expect(cluster.settled(logic.result())).rejects.toMatchObject({ reason: 'missing' });
  await cluster.settled(logic.start({ input }));
  await cluster.settled(logic.execute({ type: 'finish' }));
  await cluster.advance(1_000);
  await expect(cluster.settled(logic.result())).rejects.toMatchObject({ reason: 'ended' });
});

it('reports a used key also if an outage begins between its reads', slow, async () => {
  for (let delayMs = 0; delayMs <= 12; delayMs++) {
    const cluster = createTestCluster({ servers: 3, seed: 1, stateMachine: errands });
    const logic = errands.actor(cluster, 'brief', 'k');
    await cluster.settled(logic.start({ input }));
    await cluster.settled(logic.execute({ type: 'finish' }));
    await cluster.advance(1_000);
    const result = logic.result().catch((error: unknown) => error);
    await cluster.advance(delayMs);
    cluster.partition(['s1'], ['s2'], ['s3']);
    await cluster.advance(20_000);
    cluster.heal();
    expect(await cluster.settled(result)).toMatchObject({ reason: 'ended' });
    await cluster.stop();
  }
});
