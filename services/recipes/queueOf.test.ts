import { describe, expect, it } from 'vitest';
import type { FaultWindow } from '../../sim/faults/fault.js';
import { type Queue, queue } from './queue.js';
import { queueOf } from './queueOf.js';
import { type Program, SimulatedFronts } from './simulatedFronts.fixture.js';

describe('a queue', () => {
  const world = new SimulatedFronts({ queue });
  const [producer, one, other] = [world.program(), world.program(), world.program()];
  const queueAt = (program: typeof one, key: string) =>
    queueOf<string>(program.logic<Queue>('queue', key));
  const options = (program: typeof one) => ({ clock: program.clock, leaseMs: 600 });
  const run = async <T>(what: Promise<T>, ms = 400): Promise<T> => {
    what.catch(() => {});
    await world.runUntil(world.nowMs + ms);
    return what;
  };

  it('delivers items in push order', async () => {
    await world.runUntil(600);
    const at = queueAt(producer, 'a');
    expect(await run(Promise.all([at.push('x'), at.push('y')]))).toEqual([1, 2]);
    const first = await run(queueAt(one, 'a').take(options(one)));
    const second = await run(queueAt(other, 'a').take(options(other)));
    expect([first.value, second.value]).toEqual(['x', 'y']);
    expect(second.token).toBeGreaterThan(first.token);
    await run(Promise.all([first.acknowledge(), second.acknowledge()]));
    expect(await run(queueAt(one, 'a').size())).toEqual({ ready: 0, taken: 0 });
  });

  it('lets a consumer wait for an item', async () => {
    const taking = queueAt(one, 'b').take(options(one));
    await world.runUntil(world.nowMs + 2_000);
    await run(queueAt(producer, 'b').push('late'));
    const { value } = await run(taking);
    expect(value).toBe('late');
  });

  it('leaves an item with a live consumer, and redelivers it when that consumer stalls', async () => {
    await run(queueAt(producer, 'c').push('job'));
    const item = await run(queueAt(one, 'c').take(options(one)));
    const again = queueAt(other, 'c').take(options(other));
    await world.runUntil(world.nowMs + 3_000);
    expect(item.signal.aborted).toBe(false);
    one.stand();
    await world.runUntil(world.nowMs + 1_500);
    const second = await run(again);
    expect([second.value, second.attempts]).toEqual(['job', 1]);
    one.goOn();
    await world.runUntil(world.nowMs + 400);
    expect(item.signal.aborted).toBe(true);
    await expect(run(item.acknowledge())).rejects.toThrow(`under token ${item.token}`);
    await run(second.acknowledge());
  });

  it('requeues a released item immediately, and lets a waiting consumer abort', async () => {
    await run(queueAt(producer, 'd').push('job'));
    const item = await run(queueAt(one, 'd').take(options(one)));
    await run(item.release());
    expect((await run(queueAt(one, 'd').take(options(one)))).attempts).toBe(1);
    const told = new AbortController();
    const waiting = { ...options(other), signal: told.signal };
    const left = expect(queueAt(other, 'd').take(waiting)).rejects.toThrow('enough');
    await world.runUntil(world.nowMs + 200);
    told.abort(new Error('enough'));
    await left;
  });

  it('requeues an item immediately if take is aborted while in flight', async () => {
    await run(queueAt(one, 'e').push('job'), 1_000);
    const told = new AbortController();
    const long = { clock: one.clock, leaseMs: 60_000, signal: told.signal };
    const left = expect(queueAt(one, 'e').take(long)).rejects.toThrow('enough');
    // By then the command is in the log, but its response has not arrived.
    await world.runUntil(world.nowMs + 3);
    told.abort(new Error('enough'));
    await left;
    const { value } = await run(queueAt(other, 'e').take(options(other)), 500);
    expect(value).toBe('job');
  });

  it('gets each item acknowledged exactly once despite crashes and pauses', async () => {
    const cut: FaultWindow = { at: 1_500, dur: 500, fault: { kind: 'crash', server: 'leader' } };
    const trouble = new SimulatedFronts({ queue }, { windows: [cut] });
    const at = queueOf<number>(trouble.program().logic<Queue>('queue'));
    const items = [1, 2, 3, 4, 5, 6, 7, 8];
    for (const item of items) void at.push(item);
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
    const consumers = [trouble.program(), trouble.program(), trouble.program()];
    for (const consumer of consumers) void work(consumer);
    await trouble.runUntil(900);
    consumers[0]!.die();
    consumers[1]!.stand();
    await trouble.runUntil(2_500);
    consumers[1]!.goOn();
    await trouble.runUntil(6_000);
    expect(done.toSorted((one, other) => one - other)).toEqual(items);
  });
});
