/** Tests the link operators, alone and as the links of a test cluster. */
import { asyncScheduler, bufferTime, delay, from, map, type OperatorFunction, Subject } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, it } from 'vitest';
import { fromReducer } from '../actors/applying/fromReducer.js';
import type { Link } from '../actors/observing/linkOperators.js';
import { type Rpc, toRpc } from '../actors/observing/rpcs.js';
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

  it('fail the test with their error', async () => {
    const link = map<Rpc, Rpc>(() => {
      throw new Error('broken link');
    });
    await using cluster = createTestCluster({ stateMachine, link });
    await expect(cluster.advance(1_000)).rejects.toThrow('broken link');
  });
});
