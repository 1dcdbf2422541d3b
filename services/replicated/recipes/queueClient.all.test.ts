import { describe, expect, it } from 'vitest';
import type { FaultWindow } from '../../../sim/faults/fault.js';
import { type Program, SimulatedClients } from '../testSupport/simulatedClients.fixture.js';
import { type Queue, queue } from './queue.js';
import { queueOf } from './queueClient.js';

describe('a queue', () => {
  const cluster = new SimulatedClients({ queue });
  const [producer, alice, bob] = [cluster.program(), cluster.program(), cluster.program()];
  const queueAt = (program: typeof alice, key: string) =>
    queueOf<string>(program.logic<Queue>('queue', key));
  const options = (program: typeof alice) => ({ clock: program.clock, leaseMs: 600 });
  const run = async <T>(promise: Promise<T>, ms = 400): Promise<T> => {
    promise.catch(() => {});
    await cluster.runUntil(cluster.nowMs + ms);
    return promise;
  };

  it('delivers items in push order', async () => {
    await cluster.runUntil(600);
    const client = queueAt(producer, 'a');
    expect(await run(Promise.all([client.push('x'), client.push('y')]))).toEqual([1, 2]);
    const first = await run(queueAt(alice, 'a').take(options(alice)));
    const second = await run(queueAt(bob, 'a').take(options(bob)));
    expect([first.value, second.value]).toEqual(['x', 'y']);
    expect(second.token).toBeGreaterThan(first.token);
    await run(Promise.all([first.acknowledge(), second.acknowledge()]));
    expect(await run(queueAt(alice, 'a').size())).toEqual({ ready: 0, taken: 0 });
  });

  it('lets a consumer wait for an item', async () => {
    const taking = queueAt(alice, 'b').take(options(alice));
    await cluster.runUntil(cluster.nowMs + 2_000);
    await run(queueAt(producer, 'b').push('late'));
    const { value } = await run(taking);
    expect(value).toBe('late');
  });

  it('leaves an item with a live consumer, and redelivers it after a stall', async () => {
    await run(queueAt(producer, 'c').push('job'));
    const item = await run(queueAt(alice, 'c').take(options(alice)));
    const redelivery = queueAt(bob, 'c').take(options(bob));
    await cluster.runUntil(cluster.nowMs + 3_000);
    expect(item.signal.aborted).toBe(false);
    alice.pause();
    await cluster.runUntil(cluster.nowMs + 1_500);
    const second = await run(redelivery);
    expect([second.value, second.attempts]).toEqual(['job', 1]);
    alice.resume();
    await cluster.runUntil(cluster.nowMs + 400);
    expect(item.signal.aborted).toBe(true);
    await expect(run(item.acknowledge())).rejects.toThrow(`under token ${item.token}`);
    await run(second.acknowledge());
  });

  it('requeues a released item immediately, and lets a waiting consumer abort', async () => {
    await run(queueAt(producer, 'd').push('job'));
    const item = await run(queueAt(alice, 'd').take(options(alice)));
    await run(item.release());
    expect((await run(queueAt(alice, 'd').take(options(alice)))).attempts).toBe(1);
    const abortController = new AbortController();
    const waiting = { ...options(bob), signal: abortController.signal };
    const aborted = expect(queueAt(bob, 'd').take(waiting)).rejects.toThrow('enough');
    await cluster.runUntil(cluster.nowMs + 200);
    abortController.abort(new Error('enough'));
    await aborted;
  });

  it('requeues an item immediately if take is aborted while in flight', async () => {
    await run(queueAt(alice, 'e').push('job'), 1_000);
    const abortController = new AbortController();
    const long = { clock: alice.clock, leaseMs: 60_000, signal: abortController.signal };
    const aborted = expect(queueAt(alice, 'e').take(long)).rejects.toThrow('enough');
    // By then the command is in the log, but its response has not arrived.
    await cluster.runUntil(cluster.nowMs + 3);
    abortController.abort(new Error('enough'));
    await aborted;
    const { value } = await run(queueAt(bob, 'e').take(options(bob)), 500);
    expect(value).toBe('job');
  });

  it('gets each item acknowledged exactly once despite crashes and pauses', async () => {
    const crash: FaultWindow = { at: 1_500, dur: 500, fault: { kind: 'crash', server: 'leader' } };
    const faultyCluster = new SimulatedClients({ queue }, { windows: [crash] });
    const client = queueOf<number>(faultyCluster.program().logic<Queue>('queue'));
    const items = [1, 2, 3, 4, 5, 6, 7, 8];
    for (const item of items) void client.push(item);
    const done: number[] = [];
    const work = async (program: Program): Promise<void> => {
      for (;;) {
        const taken = await queueOf<number>(program.logic<Queue>('queue')).take(options(program));
        await new Promise<void>((resolve) => program.clock.schedule(250, resolve));
        const isDone = taken.acknowledge().then(
          () => true,
          () => false,
        );
        if (await isDone) done.push(taken.value);
      }
    };
    const consumers = [faultyCluster.program(), faultyCluster.program(), faultyCluster.program()];
    for (const consumer of consumers) void work(consumer);
    await faultyCluster.runUntil(900);
    consumers[0]!.kill();
    consumers[1]!.pause();
    await faultyCluster.runUntil(2_500);
    consumers[1]!.resume();
    await faultyCluster.runUntil(6_000);
    expect(done.toSorted((a, b) => a - b)).toEqual(items);
  });
});
