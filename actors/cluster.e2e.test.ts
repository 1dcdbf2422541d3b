/** Tests an in-process cluster through its public API, in real time. */
import { describe, expect, it } from 'vitest';
import { hangTimeoutMs } from '../testSupport/eventually.js';
import { slow } from '../testSupport/sampling.js';
import { fromReducer } from './applying/fromReducer.js';
import { type Cluster, createCluster } from './cluster.js';
import type { RaftEvent } from './server.js';
import type { Applied } from './serverActor.js';

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

/** A counter that throws on negative increments. */
const upwardCounter = fromReducer({
  initial: 0,
  apply(total, add: number) {
    if (add < 0) throw new RangeError(`${add} is negative`);
    return { state: total + add, result: total + add };
  },
});

/** Longer than the default timeout of five seconds, for busy machines. */
const longTimeout = { timeoutMs: hangTimeoutMs };

type Counter = Cluster<number, number, void, number>;

function startCounter(servers = 3): Promise<Counter> {
  return createCluster({ servers, stateMachine: counter });
}

describe('a replicated counter', () => {
  it('keeps counting after the leader stops', async () => {
    const cluster = await startCounter();
    try {
      expect(await cluster.execute(41, longTimeout)).toBe(41);
      const leader = cluster.leader()!;
      await leader.stop();
      expect(await cluster.execute(1, longTimeout)).toBe(42);
      expect(await cluster.query(undefined, longTimeout)).toBe(42);
      expect(cluster.leader()).not.toBe(leader);
    } finally {
      await cluster.stop();
    }
  });
});

describe('a cluster', () => {
  it('applies each command once, even if the leader stops meanwhile', slow, async () => {
    await using cluster = await startCounter();
    const results: number[] = [];
    const executions = Array.from({ length: 100 }, async () => {
      results.push(await cluster.execute(1, longTimeout));
    });
    await cluster.leader()!.stop();
    await Promise.all(executions);
    expect(results.toSorted((a, b) => a - b)).toEqual(executions.map((_, n) => n + 1));
    expect(await cluster.query(undefined, longTimeout)).toBe(100);
  });

  it('stops at the end of an `await using` block', async () => {
    let outside: Counter;
    {
      await using cluster = await startCounter(1);
      outside = cluster;
      expect(await cluster.execute(1, longTimeout)).toBe(1);
    }
    const roles = [...outside.servers.values()].map((server) => server.status().role);
    expect(roles).toEqual(['stopped']);
    expect(outside.leader()).toBeUndefined();
    await expect(outside.execute(1, longTimeout)).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
    await outside.stop();
  });

  it('accepts commands and queries at every server', async () => {
    await using cluster = await startCounter();
    for (const server of cluster.servers.values()) await server.execute(1, longTimeout);
    for (const server of cluster.servers.values())
      expect(await server.query(undefined, longTimeout)).toBe(3);
  });

  it('applies concurrent commands once each, in submission order', async () => {
    await using cluster = await startCounter();
    const counts = Array.from({ length: 200 }, () => 1);
    const [first] = cluster.servers.values();
    const totals = await Promise.all(
      counts.map((increment) => first!.execute(increment, longTimeout)),
    );
    expect(totals).toEqual(counts.map((_, i) => i + 1));
  });

  it('rejects with the state machine’s error, and keeps running', async () => {
    await using cluster = await createCluster({ servers: 3, stateMachine: upwardCounter });
    for (const server of cluster.servers.values()) {
      await expect(server.execute(-1, longTimeout)).rejects.toMatchObject({
        code: 'RAFT_APPLY_THREW',
        message: '-1 is negative',
      });
    }
    expect(await cluster.execute(1, longTimeout)).toBe(1);
  });

  it('moves a watch to another server when one stops, until all have stopped', async () => {
    const watchers = new Map<string, (total: number) => void>();
    let watchCalls = 0;
    const cluster = await createCluster<number, number, void, number>({
      servers: 3,
      stateMachine: (id) => ({
        ...counter(id),
        watch(_query, answer) {
          watchCalls++;
          watchers.set(id, answer);
          return () => watchers.delete(id);
        },
      }),
    });
    const watched = cluster.watch();
    const [first] = watchers.keys();
    await cluster.servers.get(first!)!.stop();
    while (watchers.size === 0) await new Promise((resolve) => setImmediate(resolve));
    const [[second, notify]] = [...watchers.entries()] as [[string, (total: number) => void]];
    notify(42);
    expect([await watched, second !== first, watchCalls]).toEqual([42, true, 2]);
    const last = cluster.watch();
    await Promise.all([
      expect(last).rejects.toMatchObject({ code: 'RAFT_STOPPED', outcome: 'notDone' }),
      cluster.stop(),
    ]);
    expect(watchers.size).toBe(0);
  });

  it('rejects an oversized command', slow, async () => {
    const texts = fromReducer({
      initial: 0,
      apply: (total, text: string) => ({ state: total + text.length, result: text.length }),
    });
    await using cluster = await createCluster({ servers: 1, stateMachine: texts });
    const text = 'x'.repeat(8 * 1024 * 1024);
    await expect(cluster.execute(text, longTimeout)).rejects.toMatchObject({
      code: 'RAFT_TOO_LARGE',
      outcome: 'notDone',
    });
    expect(await cluster.execute(text.slice(2), longTimeout)).toBe(text.length - 2);
  });

  it('emits events until it stops', slow, async () => {
    const cluster = await startCounter();
    const first = cluster.leader()!.id;
    const leaders = new Set<string>();
    const seen: RaftEvent[] = [];
    const collecting = (async () => {
      for await (const event of cluster.events$) {
        seen.push(event);
        if (event.type === 'changed' && event.status.role === 'leader')
          leaders.add(event.status.id);
      }
    })();
    await cluster.leader()!.stop();
    await cluster.execute(1, longTimeout);
    await cluster.stop();
    await collecting;
    expect(leaders.size).toBeGreaterThan(0);
    expect(leaders).not.toContain(first);
    expect(seen.filter(({ type }) => type === 'failed')).toEqual([]);
  });

  it('emits applied entries, and fails the iterator of a slow consumer', slow, async () => {
    await using cluster = await startCounter(1);
    const [server] = cluster.servers.values();
    const slowConsumer = server!.applied$[Symbol.asyncIterator]();
    const quick: Applied[] = [];
    const subscription = server!.applied$.subscribe((applied) => quick.push(applied));
    await Promise.all(Array.from({ length: 1_100 }, () => cluster.execute(1, longTimeout)));
    subscription.unsubscribe();
    expect(quick.filter(({ entry }) => entry.kind === 'command')).toHaveLength(1_100);
    for (let kept = 0; kept < 1_024; kept++)
      expect(await slowConsumer.next()).toMatchObject({ done: false });
    await expect(slowConsumer.next()).rejects.toMatchObject({ code: 'RAFT_SLOW_CONSUMER' });
  });

  it('gives each server its own state, even if the reducer mutates it', async () => {
    const list = fromReducer({
      initial: { items: [] as number[] },
      apply(state, item: number) {
        state.items.push(item);
        return { state, result: state.items.length };
      },
    });
    await using cluster = await createCluster({ servers: 3, stateMachine: list });
    for (const count of [1, 2, 3]) expect(await cluster.execute(0, longTimeout)).toBe(count);
  });

  it('rejects a factory that returns the same state machine twice', async () => {
    const machine = counter('s1');
    const options = { servers: 3, stateMachine: () => machine };
    await expect(createCluster(options)).rejects.toThrow('make a new one each time');
  });

  it('accepts one to seven servers', async () => {
    for (const servers of [0, 8, 1.5, Number.NaN]) {
      await expect(startCounter(servers)).rejects.toThrow('from 1 to 7');
    }
    await using seven = await startCounter(7);
    expect(await seven.execute(1, longTimeout)).toBe(1);
  });
});

describe('a cluster’s members', () => {
  it('can all be replaced, one by one, while commands continue', slow, async () => {
    await using cluster = await startCounter();
    let isChanging = true;
    let count = 0;
    const counting = (async () => {
      while (isChanging) expect(await cluster.execute(1, longTimeout)).toBe(++count);
    })();
    for (const number of [1, 2, 3])
      await cluster.changeMembers({ add: [`s${number + 3}`], remove: [`s${number}`] });
    isChanging = false;
    await counting;
    expect([...cluster.servers.keys()]).toEqual(['s4', 's5', 's6']);
    expect(await cluster.query(undefined, longTimeout)).toBe(count);
    for (const server of cluster.servers.values())
      expect(await server.query(undefined, longTimeout)).toBe(count);
  });

  it('are unchanged after a rejected change, and its new servers are discarded', async () => {
    await using cluster = await startCounter();
    const rejection = { code: 'RAFT_CHANGE_REFUSED', outcome: 'notDone' };
    for (const change of [{ add: ['s4'], remove: ['s9'] }, { add: ['s1'] }, {}])
      await expect(cluster.changeMembers(change)).rejects.toMatchObject(rejection);
    expect([...cluster.servers.keys()]).toEqual(['s1', 's2', 's3']);
    await cluster.changeMembers({ add: ['s4'] });
    await cluster.changeMembers({ remove: ['s4'] });
    await expect(cluster.changeMembers({ add: ['s4'] })).rejects.toThrow('ids cannot be reused');
    expect([...cluster.servers.keys()]).toEqual(['s1', 's2', 's3']);
  });
});
