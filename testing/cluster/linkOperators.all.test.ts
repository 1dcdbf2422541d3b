/** Tests the link operators, alone and as the links of a test cluster. */
import {
  asyncScheduler,
  bufferCount,
  bufferTime,
  delay,
  from,
  map,
  mergeMap,
  type OperatorFunction,
  Subject,
  take,
} from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, it } from 'vitest';
import { fromReducer } from '../../actors/applying/fromReducer.js';
import type { Link } from '../../actors/observing/linkOperators.js';
import { type OutboundRpc, type Rpc, toRpc } from '../../actors/observing/rpcs.js';
import { createTestCluster } from './createTestCluster.js';
import {
  duplicateRpcs,
  isolateServer,
  loseRpcs,
  type Partition,
  partitionRpcs,
  reorderRpcs,
} from './linkOperators.js';

const stateMachine = fromReducer({
  initial: 0,
  apply: (total, amount: number) => ({ state: total + amount, result: total + amount }),
});
const terms = Array.from({ length: 1_000 }, (_, term) => term);

/** Sends a thousand numbered RPCs through an operator, and returns the numbers that arrive. */
function arrivals(operator: OperatorFunction<Rpc, Rpc>, to = 's2') {
  const arrived: number[] = [];
  const rpcs = terms.map((term) =>
    toRpc('outbound', to, { type: 'TimeoutNowRequest', from: 's1', term, atMs: 0 }, 0),
  );
  new TestScheduler(() => {}).run(() => {
    from(rpcs)
      .pipe(operator)
      .subscribe(({ message }) => arrived.push(message.term));
  });
  return arrived;
}

describe('a link operator', () => {
  it('loses the given share, and other RPCs for another seed or link', () => {
    const arrived = arrivals(loseRpcs(0.3));
    expect(arrived.length / 1_000).toBeCloseTo(0.7, 1);
    expect(arrivals(loseRpcs(0.3))).toEqual(arrived);
    expect(arrivals(loseRpcs(0.3, { seed: 1 }))).not.toEqual(arrived);
    expect(arrivals(loseRpcs(0.3), 's3')).not.toEqual(arrived);
    expect([arrivals(loseRpcs(0)), arrivals(loseRpcs(1))]).toEqual([terms, []]);
  });

  it('duplicates the given share, and loses none', () => {
    const arrived = arrivals(duplicateRpcs(0.3));
    expect(arrived.length / 1_000).toBeCloseTo(1.3, 1);
    expect([...new Set(arrived)]).toEqual(terms);
  });

  it('reorders, and loses none', () => {
    const arrived = arrivals(reorderRpcs(50));
    expect(arrived).not.toEqual(terms);
    expect(arrived.toSorted((a, b) => a - b)).toEqual(terms);
  });

  it('partitions, and isolates a server that is in no group', () => {
    const passes = (groups: Partition) => arrivals(partitionRpcs(groups)).length > 0;
    const partitions = [[], [['s1', 's2'], ['s3']], [['s1'], ['s2', 's3']], [['s3']]];
    expect(partitions.map(passes)).toEqual([true, true, false, false]);
  });

  it('works on the outbound stream of a transport', () => {
    const withOutbound = (operator: OperatorFunction<OutboundRpc, OutboundRpc>) =>
      arrivals((rpcs$) =>
        rpcs$.pipe(
          map(({ to, message }) => ({ to, message })),
          operator,
          map(({ to, message }) => toRpc('outbound', to, message, 0)),
        ),
      );
    expect(withOutbound(loseRpcs(0.3))).toEqual(arrivals(loseRpcs(0.3)));
    expect(withOutbound(isolateServer('s1'))).toEqual([]);
    expect(withOutbound(partitionRpcs([['s1', 's2']]))).toEqual(terms);
  });

  it('refuses a percentage and a negative time', () => {
    expect(() => loseRpcs(10)).toThrow('probability: 10 is not a number from 0 to 1');
    expect(() => duplicateRpcs(Number.NaN)).toThrow(RangeError);
    expect(() => reorderRpcs(-1)).toThrow('withinMs: -1');
  });
});

describe('the links of a test cluster', () => {
  it('run time operators in virtual time without being given a scheduler', async () => {
    const { now, schedule } = Object.getOwnPropertyDescriptors(asyncScheduler);
    await using cluster = createTestCluster({ stateMachine, link: delay(40) });
    const rpcs: Rpc[] = [];
    cluster.rpcs$.subscribe((rpc) => rpcs.push(rpc));
    const first = await cluster.eventually(() => rpcs.find((rpc) => rpc.direction === 'inbound'));
    const delayMs = first.atMs - rpcs[0]!.atMs;
    expect(delayMs).toBeGreaterThanOrEqual(41);
    expect(delayMs).toBeLessThan(42);
    expect(Object.getOwnPropertyDescriptor(asyncScheduler, 'now')).toEqual(now);
    expect(Object.getOwnPropertyDescriptor(asyncScheduler, 'schedule')).toEqual(schedule);
  });

  it('give the same run twice, and lose no command, with all faults and a restart', async () => {
    const link: Link = (rpcs$) => rpcs$.pipe(loseRpcs(0.2), duplicateRpcs(0.2), reorderRpcs(30));
    const run = async (options: { link?: Link }) => {
      await using cluster = createTestCluster({ stateMachine, seed: 3, ...options });
      const counts: number[] = [];
      cluster.rpcs$
        .pipe(bufferTime(100, cluster.scheduler))
        .subscribe((rpcs) => counts.push(rpcs.length));
      const leader = await cluster.eventually(() => cluster.leader());
      const sums = Promise.all([1, 1, 1].map((amount) => cluster.execute(amount)));
      cluster.crash(leader);
      cluster.restart(leader);
      const senders = new Set<string>();
      cluster.rpcs$.subscribe((rpc) => rpc.direction === 'outbound' && senders.add(rpc.from));
      expect((await cluster.settled(sums)).toSorted((a, b) => a - b)).toEqual([1, 2, 3]);
      await cluster.eventually(() => senders.has(leader));
      return { digest: cluster.digest, counts };
    };
    const first = await run({ link });
    expect(await run({ link })).toEqual(first);
    expect((await run({})).digest).not.toBe(first.digest);
  });

  it('isolate the leader until it is reconnected', async () => {
    const isolated$ = new Subject<string | undefined>();
    await using cluster = createTestCluster({ stateMachine, link: isolateServer(isolated$) });
    const leader = await cluster.eventually(() => cluster.leader());
    isolated$.next(leader);
    await cluster.eventually(() => ![leader, undefined].includes(cluster.leader()));
    const receivers = new Set<string>();
    cluster.rpcs$.subscribe(({ direction, to }) => direction === 'inbound' && receivers.add(to));
    await cluster.advance(500);
    expect(receivers.has(leader)).toBe(false);
    isolated$.next(undefined);
    await cluster.eventually(() => receivers.has(leader));
  });

  it('lose RPCs by the seed of the cluster, unless the operator has its own', async () => {
    const passedWith = async (seed: number, lose: OperatorFunction<Rpc, Rpc>) => {
      const passed: number[] = [];
      // The link from s1 to s2 repeats its first RPC with numbers, so only the losses can differ.
      const link: Link = (rpcs$, context) => {
        const numbered = (rpc: Rpc) => terms.map((atMs) => ({ ...rpc, atMs }));
        if (context.from === 's1' && context.to === 's2')
          rpcs$.pipe(take(1), mergeMap(numbered), lose).subscribe(({ atMs }) => passed.push(atMs));
        return rpcs$;
      };
      await using cluster = createTestCluster({ stateMachine, servers: 2, seed, link });
      await cluster.eventually(() => passed.length > 0);
      return passed;
    };
    expect(await passedWith(5, loseRpcs(0.5))).toEqual(arrivals(loseRpcs(0.5, { seed: 5 })));
    expect(await passedWith(5, loseRpcs(0.5, { seed: 0 }))).toEqual(arrivals(loseRpcs(0.5)));
  });

  it.each([
    [take(1), 'completed, so no RPC can arrive'],
    [map(({ message }: Rpc) => message), 'emitted a message instead of the RPC'],
    [bufferCount(2), 'emitted an array instead of an RPC'],
    [map(() => undefined), 'emitted a value of type undefined that is not an RPC'],
  ])('fail the test if their output is wrong (%#)', async (link, problem) => {
    await using cluster = createTestCluster({ stateMachine, link: link as Link });
    await expect(cluster.advance(2_000)).rejects.toThrow(problem);
  });

  it('fail the test with their error', async () => {
    const link = map<Rpc, Rpc>(() => {
      throw new Error('broken link');
    });
    await using cluster = createTestCluster({ stateMachine, link });
    await expect(cluster.advance(1_000)).rejects.toThrow('broken link');
  });
});
