/** Tests all recipes together, on an in-process cluster in real time. */
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createActor, waitFor } from 'xstate';
import { type Cluster, createCluster } from '../../../actors/cluster.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { replicate } from '../replicate.js';
import { acquire, holdersOf, tryAcquire } from './acquire.js';
import { counter, counterOf } from './counter.js';
import { cron } from './cron.js';
import { election, lead, leaderOf } from './leaderElection.js';
import { map, mapOf } from './map.js';
import { queue } from './queue.js';
import { queueOf } from './queueClient.js';
import { every, runCron, runnerOf } from './runCron.js';
import { lock, semaphore } from './semaphore.js';

const machines = replicate({ lock, pool: semaphore(2), election, cron, map, counter, queue });
let cluster: Cluster<any, any, any, any>;
beforeAll(async () => {
  cluster = await createCluster({ servers: 3, stateMachine: machines });
});
afterAll(() => cluster.stop());

describe('on one cluster', () => {
  it('a lock is handed over, a semaphore is shared, and a watcher sees the holder', async () => {
    const printer = machines.actor(cluster, 'lock', 'printer');
    const ann = await acquire(printer, { holder: 'ann' });
    const watching = createActor(printer).start();
    const next = acquire(printer, { holder: 'bob' });
    expect(await tryAcquire(printer)).toBeUndefined();
    await ann.release();
    await using bob = await next;
    expect(bob.token).toBeGreaterThan(ann.token);
    await waitFor(watching, (snapshot) => holdersOf(snapshot)[0]?.holder === 'bob');
    watching.stop();

    const pool = machines.actor(cluster, 'pool', 'p');
    const grants = await Promise.all([acquire(pool), acquire(pool)]);
    expect(await tryAcquire(pool)).toBeUndefined();
    await Promise.all(grants.map((grant) => grant.release()));
  });

  it('a leader works, and a job runs at its ticks', async () => {
    const leaderElection = machines.actor(cluster, 'election', 'primary');
    const job = machines.actor(cluster, 'cron', 'job');
    const ticks: number[] = [];
    const abortController = new AbortController();
    const token = await lead(leaderElection, async (term) => {
      const run = async ({ tickMs }: { readonly tickMs: number }) => {
        ticks.push(tickMs);
        expect(runnerOf(await job.read())?.tickMs).toBe(tickMs);
        if (ticks.length === 3) abortController.abort(new Error('enough'));
      };
      const signal = AbortSignal.any([term.signal, abortController.signal]);
      await runCron(job, run, { schedule: every(50), signal });
      return term.token;
    });
    expect(token).toBeGreaterThan(0);
    expect(ticks.every((tick) => tick % 50 === 0)).toBe(true);
    expect(new Set(ticks).size).toBe(3);
  });

  it('a lock or an item whose lease has ended is lost at its next renewal', async () => {
    const clock = new ManualClock();
    const printer = machines.actor(cluster, 'lock', 'late');
    const grant = await acquire(printer, { clock });
    await printer.execute({ type: 'release', claim: holdersOf(await printer.read())[0]!.claim });
    const jobs = machines.actor(cluster, 'queue', 'late');
    await queueOf(jobs).push('fold');
    const item = await queueOf(jobs).take({ clock });
    await jobs.execute({ type: 'giveBack', token: item.token });
    const losses = [grant, item].map(({ signal }) => once(signal, 'abort'));
    clock.advance(4_000);
    await Promise.all(losses);
    for (const { signal } of [grant, item])
      expect(signal.reason.message).toContain('it expired before the renewal');
  });

  it('a watcher shows no holder, leader or runner before its first state', () => {
    const first = createActor(machines.actor(cluster, 'election', 'new')).getSnapshot();
    expect([holdersOf(first), leaderOf(first)]).toEqual([[], undefined]);
    const job = createActor(machines.actor(cluster, 'cron', 'new')).getSnapshot();
    expect(runnerOf(job)).toBeUndefined();
  });

  it('a queue, a map and a counter store their values', async () => {
    const jobs = queueOf<string>(machines.actor(cluster, 'queue', 'jobs'));
    const taking = jobs.take();
    await jobs.push('fold');
    const job = await taking;
    expect(job.value).toBe('fold');
    await job.acknowledge();
    expect(await jobs.size()).toEqual({ ready: 0, taken: 0 });
    const results = mapOf<number>(machines.actor(cluster, 'map', 'results'));
    await results.set('fold', 1);
    expect(await results.update('fold', (times = 0) => times + 1)).toBe(2);
    expect(await counterOf(machines.actor(cluster, 'counter', 'c')).add(3)).toBe(3);
  });
});
