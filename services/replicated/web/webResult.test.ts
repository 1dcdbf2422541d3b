/** Tests `result` of the web client against a handler and a cluster in virtual time. */
import { expect, it, onTestFinished } from 'vitest';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { type JournalOptions, machines, openRules, write } from '../testSupport/journal.fixture.js';
import { observe, VirtualWeb } from '../testSupport/virtualWeb.fixture.js';

async function start(rules: JournalOptions = {}) {
  const cluster = createTestCluster({ servers: 1, stateMachine: machines });
  const web = new VirtualWeb([cluster], { ...openRules, ...rules, clock: cluster.clock });
  const client = web.client();
  onTestFinished(() => {
    client.close();
    return cluster.stop();
  });
  const [page, backend] = [client.actor('journal', 'k'), machines.actor(cluster, 'journal', 'k')];
  const run = async (call?: Promise<unknown>): Promise<void> => {
    await cluster.settled(Promise.resolve(call));
    await cluster.advance(200);
  };
  await run(backend.start({ input: {} }));
  const result = (options?: object) => page.result(options).catch((error: unknown) => error);
  return { cluster, web, client, page, backend, run, result };
}

it('gets the view of the final state with one poll after start', async () => {
  const { web, page, backend, run, client } = await start();
  const result = page.start({ input: {} }).then(() => page.result());
  await run();
  for (const line of ['a', 'b']) await run(backend.execute(write(line)));
  await run(backend.execute({ type: 'close' }));
  expect(await result).toMatchObject({ status: 'done', context: { lines: ['a', 'b'] } });
  expect(web.requests.map(({ op }) => op)).toEqual(['send', 'poll']);
  expect(web.responses.join()).not.toContain('secret');
  expect(client.getStatus()).toBe('idle');
});

it('reports a failure without its details, and a missing instance', async () => {
  const { cluster, backend, run, result } = await start();
  const failed = result();
  await run();
  await run(backend.execute({ type: 'break' }));
  expect(await failed).toMatchObject({ reason: 'failed', message: 'journal/k has failed' });
  await run(backend.forget());
  expect(await cluster.settled(result())).toMatchObject({ reason: 'missing' });
});

it('reports a finished instance that was removed as ended', async () => {
  const { cluster, backend, run, result } = await start();
  await run(backend.execute({ type: 'close' }));
  await cluster.advance(3_600_000);
  expect(await cluster.settled(result())).toMatchObject({ reason: 'ended' });
});

it('is refused if the user may not read the final state', async () => {
  const { backend, run, result } = await start({
    authorize: async ({ find }) => (await find())?.status === 'active',
  });
  const refused = result();
  await run();
  await run(backend.execute({ type: 'close' }));
  expect(await refused).toMatchObject({ code: 'RAFT_FORBIDDEN' });
});

it.each(['the same', 'another'])('hides no change from an actor of %s client', async (which) => {
  const { web, page, backend, run, result } = await start();
  const results = [result()];
  await run();
  await run(backend.execute(write('before')));
  const { emitted } = observe(which === 'another' ? web.client().actor('journal', 'k') : page);
  await run();
  for (const line of ['a', 'b']) {
    await run(backend.execute(write(line)));
    expect(emitted.splice(0)).toEqual([{ type: 'written', line }]);
    results.push(result());
  }
  await run(backend.execute({ type: 'close' }));
  for (const call of results) expect(await call).toMatchObject({ status: 'done' });
});

it('gives each call the end of its own instance after an outage', async () => {
  const { cluster, web, backend, run, result } = await start();
  const first = result();
  web.fateOf = () => (web.requests.length === 0 ? 'delivered' : 'silent');
  await run();
  await run(backend.execute({ type: 'close' }));
  await run(backend.forget());
  await run(backend.start({ input: {} }));
  await run(backend.execute(write('second')));
  web.fateOf = () => 'delivered';
  const second = result();
  expect(await cluster.settled(first)).toMatchObject({ context: { lines: [] } });
  await run(backend.execute({ type: 'close' }));
  expect(await second).toMatchObject({ context: { lines: ['second'] } });
});

it('leaves no request open after a timeout, and ends when the client closes', async () => {
  const { web, client, run, result } = await start();
  const late = result({ timeoutMs: 300 });
  await run(late);
  expect([await late, web.openRequestCount]).toMatchObject([{ code: 'RAFT_TIMEOUT' }, 0]);
  const pending = result();
  await run();
  client.close();
  for (const call of [pending, result()])
    expect(await call).toMatchObject({ code: 'RAFT_STOPPED' });
});
