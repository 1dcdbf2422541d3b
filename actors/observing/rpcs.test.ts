/** Marble tests of the RPC streams: real servers on an in-memory network with 8 ms links. */
import { delay, filter, map, type Observable, Subject, takeUntil, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, it } from 'vitest';
import { fromReducer } from '../applying/fromReducer.js';
import { createCluster } from '../cluster.js';
import { bootstrapServer, createServer } from '../server.js';
import { memoryStore } from '../store/memoryStore.js';
import type { Clock } from '../time/clock.js';
import { memoryNetwork } from '../transport/memoryTransport.js';
import type { Transport } from '../transport/transport.js';
import { clockScheduler } from './clockScheduler.js';
import { ClusterRpcs, type Rpc, RpcStreams } from './rpcs.js';

const counter = fromReducer({
  initial: 0,
  apply: (total, amount: number) => ({ state: total + amount, result: total + amount }),
});
const settings = { electionTimeoutMinMs: 200, electionTimeoutMaxMs: 400, heartbeatMs: 90 };

/** Returns three servers on the scheduler's clock. `s1` has the shortest election timeout. */
async function marbleCluster(wrap = (transport: Transport) => transport) {
  const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected));
  let isVirtual = false;
  const clock: Clock = {
    monotonicMs: () => scheduler.now(),
    wallMs: () => scheduler.now(),
    schedule: (ms, run) => {
      const action = scheduler.schedule(run, ms);
      return () => action.unsubscribe();
    },
    defer: (run) => {
      if (isVirtual) scheduler.schedule(run);
      else setImmediate(run);
    },
  };
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({
    defer,
    clock,
    link: (rpcs$, context) => rpcs$.pipe(delay(8, context.scheduler)),
  });
  const addresses = { s1: 's1', s2: 's2', s3: 's3' };
  const servers = await Promise.all(
    Object.keys(addresses).map(async (id) => {
      const options = { id, cluster: 'marbles', servers: addresses, store: memoryStore({ defer }) };
      await bootstrapServer(options);
      const random = { integer: (below: number) => (id === 's1' ? 0 : below - 1) };
      const transport = wrap(network.transport(id));
      return createServer({
        ...options,
        stateMachine: counter,
        transport,
        clock,
        random,
        settings,
      });
    }),
  );
  isVirtual = true;
  const runFor = (ms: number) => {
    for (const server of servers) void server.start();
    clock.schedule(ms, () => servers.forEach((server) => void server.stop()));
  };
  return { scheduler, servers, runFor };
}

/** Describes the RPCs that a server exchanges with `s2`. */
function withS2(rpcs$: Observable<Rpc>) {
  return rpcs$.pipe(
    filter(({ from, to }) => from === 's2' || to === 's2'),
    map((rpc) => {
      const name = `${rpc.direction} ${rpc.type}`;
      if (rpc.type === 'AppendEntriesResponse') return `${name} match ${rpc.message.matchIndex}`;
      if (rpc.type !== 'AppendEntriesRequest') return name;
      const { entries, leaderCommit } = rpc.message;
      return `${name} [${entries.map(({ index }) => index).join()}] commit ${leaderCommit}`;
    }),
  );
}

describe('the RPC streams of a server', () => {
  it('show an election: pre-vote, vote, and the first entry of the new leader', async () => {
    const { scheduler, servers, runFor } = await marbleCluster();
    scheduler.run(({ expectObservable }) => {
      runFor(240);
      expectObservable(withS2(servers[0]!.rpcs$)).toBe('200ms a 15ms (bc) 12ms (de) 4ms |', {
        a: 'outbound PreVoteRequest',
        b: 'inbound PreVoteResponse',
        c: 'outbound RequestVoteRequest',
        d: 'inbound RequestVoteResponse',
        e: 'outbound AppendEntriesRequest [2] commit 0',
      });
    });
  });

  it('show a replication round: entry, acknowledgement and new commit index', async () => {
    const { scheduler, servers, runFor } = await marbleCluster();
    scheduler.run(({ expectObservable }) => {
      runFor(320);
      scheduler.schedule(() => servers[0]!.propose(1), 290);
      expectObservable(withS2(servers[0]!.rpcs$), '289ms ^').toBe('290ms a 15ms b 9ms c 3ms |', {
        a: 'outbound AppendEntriesRequest [3] commit 2',
        b: 'inbound AppendEntriesResponse match 3',
        c: 'outbound AppendEntriesRequest [] commit 3',
      });
    });
  });

  it('give each RPC the time at which it was sent or received', async () => {
    const { scheduler, servers, runFor } = await marbleCluster();
    scheduler.run(({ expectObservable }) => {
      runFor(213);
      const times$ = servers[1]!.rpcs$.pipe(map(({ from, to, atMs }) => `${from} ${to} ${atMs}`));
      expectObservable(times$).toBe('208ms (ab) 1ms |', { a: 's1 s2 208', b: 's2 s1 208' });
    });
  });

  it('feed a transport that subscribes to them, and then do not call its `send`', async () => {
    const { scheduler, servers, runFor } = await marbleCluster((transport) => {
      const send = transport.send.bind(transport);
      transport.send = () => expect.unreachable();
      transport.subscribeTo = (outbound$) =>
        outbound$.pipe(delay(5)).subscribe(({ to, message }) => send(to, 0, message));
      return transport;
    });
    scheduler.run(({ expectObservable }) => {
      runFor(218);
      const types$ = servers[1]!.rpcs$.pipe(map(({ type }) => type));
      expectObservable(types$).toBe('213ms (ab) 1ms |', {
        a: 'PreVoteRequest',
        b: 'PreVoteResponse',
      });
    });
  });

  it('stop the server if the `send` of its transport throws', async () => {
    const { scheduler, servers, runFor } = await marbleCluster((transport) =>
      Object.assign(transport, {
        send: () => {
          throw new Error('no route');
        },
      }),
    );
    const errors: string[] = [];
    servers[0]!.events$.subscribe((event) => {
      if (event.type === 'failed') errors.push(event.error.message);
    });
    scheduler.run(() => runFor(210));
    expect(errors).toEqual(['no route']);
  });
});

describe('the RPC stream of an in-memory cluster', () => {
  it('includes servers that join later, passes the link, and completes on stop', async () => {
    const cluster = await createCluster({
      servers: 1,
      stateMachine: counter,
      link: (rpcs$, { to }) => rpcs$.pipe(delay(to === 's2' ? 2 : 1)),
    });
    const seen = new Set<string>();
    cluster.rpcs$.subscribe({
      next: ({ direction, from, to }) => seen.add(`${direction} ${from} ${to}`),
      complete: () => seen.add('complete'),
    });
    await cluster.changeMembers({ add: ['s2'] });
    await cluster.stop();
    const expected = ['inbound s1 s2', 'inbound s2 s1', 'outbound s1 s2', 'outbound s2 s1'];
    expect([...seen].sort()).toEqual(['complete', ...expected]);
  });

  it('names a link that returns no Observable', async () => {
    const link = (() => {}) as never;
    await expect(createCluster({ servers: 2, stateMachine: counter, link })).rejects.toThrow(
      'link: the function returned no Observable',
    );
  });
});

describe('a scheduler on a clock', () => {
  it('repeats periodic work on that clock, and cancels its timer on unsubscribe', () => {
    const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected));
    const onClock = clockScheduler({
      monotonicMs: () => scheduler.now(),
      schedule: (ms, run) => {
        const action = scheduler.schedule(run, ms);
        return () => action.unsubscribe();
      },
    });
    scheduler.run(({ expectObservable }) => {
      const ticks$ = timer(2, 3, onClock).pipe(takeUntil(timer(9, onClock)));
      expectObservable(ticks$).toBe('--a--b--c|', { a: 0, b: 1, c: 2 });
    });
    expect(scheduler.now()).toBe(9);
  });
});

it('a cluster’s stream follows a restarted server, and releases it at the end', () => {
  const [rpcs, before, after] = [new ClusterRpcs(), new Subject<Rpc>(), new Subject<Rpc>()];
  rpcs.set('s1', before);
  const subscription = rpcs.rpcs$.subscribe();
  rpcs.set('s1', after);
  expect([before.observed, after.observed]).toEqual([false, true]);
  rpcs.complete();
  expect([subscription.closed, after.observed]).toEqual([true, false]);
});

it('the stream for the transport ends with the server', () => {
  const streams = new RpcStreams('s1', () => 0);
  const subscription = streams.outbound$.subscribe();
  streams.complete();
  expect(subscription.closed).toBe(true);
});
