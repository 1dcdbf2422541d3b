/** Tests how reads wait for a confirmation round and for their read index. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { ReadQueue } from './readQueue.js';

/** Returns a queue and helpers that record each read's outcome by name: `ok` or a reason. */
function startQueue() {
  const queue = new ReadQueue();
  const outcomes: Record<string, string[]> = {};
  const read = (name: string) => {
    const received: string[] = [];
    outcomes[name] = received;
    queue.add((rejection) => received.push(rejection ?? 'ok'));
  };
  const apply = (lastApplied: number) => {
    for (const callback of queue.takeReady(lastApplied)) callback(undefined);
  };
  return { queue, answers: outcomes, read, apply };
}

describe('reads', () => {
  it('start no round while none is queued', () => {
    const { queue } = startQueue();
    expect(queue.nextBatch()).toBeUndefined();
  });

  it('share a round if they arrive before it starts', () => {
    const { queue, answers: outcomes, read, apply } = startQueue();
    read('a');
    read('b');
    queue.confirm(queue.nextBatch()!, 5);
    apply(5);
    expect(outcomes).toEqual({ a: ['ok'], b: ['ok'] });
  });

  it('share the next round if they arrive during one', () => {
    const { queue, answers: outcomes, read, apply } = startQueue();
    read('a');
    const first = queue.nextBatch()!;
    read('b');
    read('c');
    expect(queue.nextBatch()).toBeUndefined();
    queue.confirm(first, 5);
    apply(9);
    expect(outcomes).toEqual({ a: ['ok'], b: [], c: [] });
    const second = queue.nextBatch()!;
    expect(second).not.toBe(first);
    queue.confirm(second, 5);
    apply(9);
    expect(outcomes).toEqual({ a: ['ok'], b: ['ok'], c: ['ok'] });
  });

  it('wait for their read index after confirmation', () => {
    const { queue, answers: outcomes, read, apply } = startQueue();
    read('a');
    queue.confirm(queue.nextBatch()!, 5);
    read('b');
    queue.confirm(queue.nextBatch()!, 7);
    apply(4);
    expect(outcomes).toEqual({ a: [], b: [] });
    apply(5);
    expect(outcomes).toEqual({ a: ['ok'], b: [] });
    apply(8);
    expect(outcomes).toEqual({ a: ['ok'], b: ['ok'] });
  });

  it('are not confirmed by an abandoned round', () => {
    const { queue, answers: outcomes, read, apply } = startQueue();
    read('a');
    const first = queue.nextBatch()!;
    queue.rejectPending('deposed', 0);
    read('b');
    const second = queue.nextBatch()!;
    queue.confirm(first, 5);
    apply(9);
    expect(outcomes).toEqual({ a: ['deposed'], b: [] });
    queue.confirm(second, 5);
    queue.confirm(second, 5);
    apply(9);
    expect(outcomes).toEqual({ a: ['deposed'], b: ['ok'] });
  });

  it('fail on losing leadership if unconfirmed', () => {
    const { queue, answers: outcomes, read } = startQueue();
    read('a');
    queue.nextBatch();
    read('b');
    queue.rejectPending('deposed', 0);
    expect(outcomes).toEqual({ a: ['deposed'], b: ['deposed'] });
  });

  it('survive losing leadership if confirmed at a committed index', () => {
    const { queue, answers: outcomes, read, apply } = startQueue();
    read('a');
    queue.confirm(queue.nextBatch()!, 5);
    queue.rejectPending('deposed', 5);
    apply(5);
    expect(outcomes).toEqual({ a: ['ok'] });
  });

  it('fail on losing leadership if their read index is uncommitted', () => {
    const { queue, answers: outcomes, read, apply } = startQueue();
    read('a');
    queue.confirm(queue.nextBatch()!, 100); // the no-op of a leader about to be deposed
    queue.rejectPending('deposed', 50);
    expect(outcomes).toEqual({ a: ['deposed'] });
    read('b');
    queue.confirm(queue.nextBatch()!, 60);
    apply(60);
    expect(outcomes).toEqual({ a: ['deposed'], b: ['ok'] });
  });

  it('all fail when the server stops', () => {
    const { queue, answers: outcomes, read, apply } = startQueue();
    read('a');
    queue.confirm(queue.nextBatch()!, 5);
    read('b');
    queue.nextBatch();
    read('c');
    queue.rejectPending('stopped');
    apply(9);
    expect(outcomes).toEqual({ a: ['stopped'], b: ['stopped'], c: ['stopped'] });
  });

  it('may be added from a callback', () => {
    const { queue, answers: outcomes, read } = startQueue();
    queue.add(() => read('next'));
    queue.rejectPending('deposed', 0);
    expect(outcomes).toEqual({ next: [] });
    expect(queue.nextBatch()).toBeDefined();
  });

  it('complete once each, and never before their read index is applied', slow, async () => {
    const action = fc.oneof(
      fc.constant({ type: 'read' } as const),
      fc.constant({ type: 'ask' } as const),
      fc.record({ type: fc.constant('confirm' as const), back: fc.nat(1) }),
      fc.record({ type: fc.constant('apply' as const), more: fc.nat(2) }),
      fc.constant({ type: 'refuse' } as const),
    );
    const property = fc.property(fc.array(action, { maxLength: 60, size: 'max' }), (actions) => {
      const { queue, answers: outcomes, read, apply } = startQueue();
      let commitIndex = 0;
      let lastApplied = 0;
      const batches: number[] = [];
      const readIndexes: number[] = [];
      for (const { type, ...fields } of actions) {
        if (type === 'read') {
          readIndexes.push(commitIndex);
          read(`${readIndexes.length - 1}`);
        } else if (type === 'ask') {
          const batch = queue.nextBatch();
          if (batch !== undefined) batches.push(batch);
        } else if ('back' in fields)
          queue.confirm(batches.at(-1 - fields.back) ?? 0, ++commitIndex);
        else if ('more' in fields) {
          lastApplied = Math.min(commitIndex, lastApplied + fields.more);
          apply(lastApplied);
          const answered = readIndexes.filter((_, n) => outcomes[n]![0] === 'ok');
          expect(Math.max(0, ...answered)).toBeLessThanOrEqual(lastApplied);
        } else queue.rejectPending('deposed', commitIndex);
      }
      queue.rejectPending('stopped');
      for (const answer of Object.values(outcomes)) expect(answer).toHaveLength(1);
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });
});

it('tells the trace of a batch when it is served', () => {
  const { queue, read, apply } = startQueue();
  const served: number[] = [];
  queue.onReady = (batchId) => served.push(batchId);
  read('a');
  queue.confirm(queue.nextBatch()!, 5);
  for (const index of [4, 5, 6]) apply(index);
  expect(served).toEqual([1]);
});
