/** Tests web actors against handlers and a cluster in virtual time. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { createActor, createMachine, toPromise } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { boundMembers } from '../../platform/sharding/shardable/delegateMembers.js';
import type { ActorConnection } from '../client/followChanges.js';
import {
  type JournalOptions,
  journal,
  machines,
  openRules,
  write,
} from '../testSupport/journal.fixture.js';
import { observe, VirtualWeb } from '../testSupport/virtualWeb.fixture.js';
import { createWebClient } from './webClient.js';

async function setUp(options: JournalOptions = {}) {
  const cluster = createTestCluster({ stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const web = new VirtualWeb([cluster, cluster], {
    ...openRules,
    ...options,
    clock: cluster.clock,
  });
  const client = web.client();
  const stored = machines.actor(cluster, 'journal', 'k');
  await cluster.settled(machines.actor(cluster, 'journal', 'other').start());
  const lines = async () => (await cluster.settled(stored.find()))?.context.lines;
  return { cluster, web, client, stored, lines, logic: client.actor('journal', 'k') };
}

describe('a web actor', () => {
  it('shows whether its instance exists, and then each state', async () => {
    const { cluster, logic } = await setUp();
    const { actor } = observe(logic);
    expect(actor.getSnapshot().exists).toBeUndefined();
    await cluster.eventually(() => actor.getSnapshot().exists === false);
    const starts = Promise.all([logic.start({ input: { owner: 'ann' } }), logic.start()]);
    expect((await cluster.settled(starts)).map(({ created }) => created)).toEqual([true, false]);
    await cluster.eventually(() => actor.getSnapshot().matches('open'));
    expect(actor.getSnapshot().hasTag('writable')).toBe(true);
    const ignored = logic.execute({ type: 'unknown' }, { rejectUnhandled: false });
    expect((await cluster.settled(ignored)).handled).toBe(false);
    actor.send({ type: 'close' });
    await cluster.settled(toPromise(actor));
  });

  it('needs a chart for can', async () => {
    const { cluster, client, logic } = await setUp();
    const { snapshot } = await cluster.settled(logic.execute(write('a')));
    expect(() => snapshot.can({ type: 'close' })).toThrow('needs the statechart');
    const charted = await cluster.settled(client.actor('journal', 'k', { chart: journal }).read());
    expect([charted.can({ type: 'close' }), charted.can({ type: 'unknown' })]).toEqual([
      true,
      false,
    ]);
    expect(charted.context).toEqual({ lines: ['a'] });
  });

  it("evaluates can at the cluster's time, although the device's clock is wrong", async () => {
    const { cluster, web } = await setUp();
    const clock = { ...boundMembers(cluster.clock), wallMs: () => cluster.clock.wallMs() + 9e6 };
    const closesMs = cluster.clock.wallMs() + 5_000;
    const chart = createMachine({
      initial: 'open',
      states: { open: { on: { close: { guard: () => Date.now() < closesMs, target: 'open' } } } },
    }) as unknown as typeof journal;
    const { actor } = observe(web.client({ clock }).actor('journal', 'k', { chart }), {});
    await cluster.eventually(() => actor.getSnapshot().exists);
    const snapshot = actor.getSnapshot();
    expect(snapshot.can({ type: 'close' })).toBe(true);
    await cluster.advance(5_100);
    expect(snapshot.can({ type: 'close' })).toBe(false);
  });

  it('is restored from a snapshot, also as JSON, but not from that of another key', async () => {
    const { cluster, client, logic } = await setUp();
    const { snapshot } = await cluster.settled(logic.execute(write('a')));
    const persisted = createActor(logic, { snapshot }).getPersistedSnapshot();
    for (const json of [JSON.stringify(snapshot), JSON.stringify(persisted)]) {
      const restored = createActor(logic, { snapshot: JSON.parse(json) }).getSnapshot();
      expect([restored.matches('open'), restored.context]).toEqual([true, { lines: ['a'] }]);
    }
    const other = createActor(client.actor('journal', 'new'), { snapshot: persisted });
    expect(other.getSnapshot().context).toEqual({});
  });

  it('sends a burst in few requests, and reports the events behind a final one', async () => {
    const { cluster, web, logic, lines } = await setUp();
    const { actor, emitted } = observe(logic);
    const sent = Array.from({ length: 70 }, (_, index) => `${index}`);
    for (const line of sent) actor.send(write(line));
    actor.send({ type: 'close' });
    actor.send(write('late'));
    await cluster.eventually(() => actor.getSnapshot().status === 'done');
    expect(await lines()).toEqual(sent);
    expect(emitted.flatMap(({ line }) => line ?? [])).toEqual(sent);
    expect(emitted.flatMap(({ event }) => event ?? [])).toEqual([write('late')]);
    expect(web.requests.filter(({ op }) => op === 'send')).toHaveLength(2);
  });

  it('waits for a failed instance if asked to, and follows it after retry', async () => {
    const { cluster, web, stored } = await setUp();
    const { actor, errors } = observe(web.client({ whenFailed: 'wait' }).actor('journal', 'k'));
    const failures: unknown[] = [];
    actor.subscribe(({ failure }) => {
      if (failure?.message !== failures.at(-1)) failures.push(failure?.message);
    });
    actor.send({ type: 'break' });
    await cluster.eventually(() => failures.length === 1);
    // The activity fails each time, so the instance is active only briefly.
    await cluster.settled(stored.retry());
    await cluster.eventually(() => failures.length === 3);
    expect(failures).toEqual(['journal/k has failed', undefined, 'journal/k has failed']);
    expect([actor.getSnapshot().status, errors]).toEqual(['active', []]);
  });

  it('fails when its instance is removed, and when its client closes', async () => {
    const { cluster, client, logic, stored } = await setUp();
    const [removed, closed] = [observe(logic, {}), observe(client.actor('journal', 'other'))];
    await cluster.eventually(() => removed.actor.getSnapshot().exists);
    await cluster.settled(stored.forget());
    expect(await cluster.eventually(() => removed.errors[0])).toEqual(
      new Error('journal/k was removed'),
    );
    client.close();
    expect(closed.errors).toMatchObject([{ code: 'RAFT_STOPPED' }]);
    await expect(logic.read()).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
  });
});

describe('a web client', () => {
  it('follows many instances with one request, and with none once its actors stop', async () => {
    const { cluster, web, client } = await setUp();
    const all = Array.from({ length: 50 }, (_, key) => observe(client.actor('journal', `${key}`)));
    await cluster.advance(1_000);
    expect([web.requests.length, web.openRequestCount]).toEqual([2, 1]);
    for (const { actor } of all) actor.stop();
    await cluster.advance(100);
    expect([web.openRequestCount, client.getStatus()]).toEqual([0, 'idle']);
  });

  it('costs the cluster one watch for each instance, however many polls there are', async () => {
    const { cluster, stored } = await setUp();
    let idleWatchCount = 0;
    const counting: ActorConnection = {
      execute: (command, options) => cluster.execute(command, options),
      query: (query, options) => cluster.query(query, options),
      watch: (query: { readonly key: string }) =>
        query.key === 'k' ? cluster.watch(query as never) : new Promise(() => idleWatchCount++),
    };
    const web = new VirtualWeb([counting], { ...openRules, clock: cluster.clock });
    const all = [web.client(), web.client()].map((client) => {
      observe(client.actor('journal', 'other'));
      return observe(client.actor('journal', 'k'));
    });
    for (const line of ['a', 'b', 'c']) {
      await cluster.advance(200);
      await cluster.settled(stored.execute(write(line)));
    }
    await cluster.eventually(() => all.every(({ emitted }) => emitted.length === 3));
    expect(idleWatchCount).toBe(1);
  });

  it('applies an event once whose response is lost, and keeps the order', async () => {
    const { cluster, web, logic, lines } = await setUp();
    web.fateOf = (_, host) => (host === 'a' ? 'reset' : 'delivered');
    await cluster.settled(Promise.all(['a', 'b'].map((line) => logic.execute(write(line)))));
    expect(await lines()).toEqual(['a', 'b']);
  });

  it('says that the outcome is unknown after a timeout, and the id can be resent', async () => {
    const { cluster, web, logic, lines } = await setUp();
    web.fateOf = () => 'silent';
    const first = cluster.settled(logic.execute(write('a'), { id: 'x', timeoutMs: 500 }));
    await expect(first).rejects.toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown' });
    web.fateOf = () => 'delivered';
    await cluster.settled(web.client().actor('journal', 'k').execute(write('a'), { id: 'x' }));
    expect(await lines()).toEqual(['a']);
  });

  it('does not say notDone when only the resent request is refused', async () => {
    const { cluster, web, logic } = await setUp({ authorize: async ({ find }) => !(await find()) });
    web.fateOf = (_, host) => (host === 'a' ? 'reset' : 'delivered');
    const executing = cluster.settled(logic.execute(write('a')));
    await expect(executing).rejects.toMatchObject({ code: 'RAFT_FORBIDDEN', outcome: 'unknown' });
  });

  it('reports its status, and continues at the next server when a handler closes', async () => {
    const { cluster, web, client, logic, stored } = await setUp();
    const statuses: string[] = [];
    client.onStatus((status) => void statuses.push(status));
    const { emitted } = observe(logic);
    await cluster.advance(500);
    web.endpoints.get('a')!.close();
    await cluster.settled(stored.execute(write('a')));
    await cluster.eventually(() => emitted.length > 0, 1_000);
    expect(statuses).toEqual(['connecting', 'connected', 'reconnecting', 'connected']);
  });

  it('leaves a server that is cut off from its cluster', async () => {
    const { cluster, stored } = await setUp();
    let isCutOff = false;
    const timeout = new RaftError('RAFT_TIMEOUT', 'notDone', 'no leader');
    const cutOff: ActorConnection = {
      execute: () => Promise.reject(timeout),
      query: (query, options) =>
        isCutOff ? Promise.reject(timeout) : cluster.query(query, options),
      watch: () => new Promise(() => {}),
    };
    const web = new VirtualWeb([cutOff, cluster], { ...openRules, clock: cluster.clock });
    const { emitted } = observe(web.client().actor('journal', 'k'));
    await cluster.advance(500);
    isCutOff = true;
    await cluster.settled(stored.execute(write('a')));
    await cluster.eventually(() => emitted.length > 0, 15_000);
    expect(emitted).toEqual([{ type: 'written', line: 'a' }]);
  });

  it('names a wrong URL, key or timeout', async () => {
    expect(() => createWebClient('/actors')).toThrow('outside a page it must be absolute');
    const fetch = async () => ({ status: 404, text: async () => 'Not Found' });
    const client = createWebClient('http://a/wrong', { fetch });
    expect(() => client.actor('journal', '')).toThrow('key must be a string');
    const logic = client.actor('journal', 'k');
    await expect(logic.read({ timeoutMs: Number.NaN })).rejects.toThrow('timeoutMs: NaN');
    await expect(logic.read()).rejects.toThrow('http://a/wrong responded with status 404');
  });
});
