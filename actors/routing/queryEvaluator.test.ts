import { describe, expect, it } from 'vitest';
import type { Forwarded } from '../transport/transport.js';
import { backpressureOf } from './queryEvaluator.js';

const query: Forwarded = {
  kind: 'query',
  bytes: new Uint8Array(),
  sessionId: 0,
  sequence: 0,
  firstUnacknowledged: 0,
  term: undefined,
  answer: () => {},
  whenGone: () => {},
};

describe('the backpressure of a forwarded query', () => {
  it.each(['whenWritable', 'whenRoom'])('is what a transport implements as %s', (name) => {
    const request = {
      ...query,
      waiting: [] as (() => void)[],
      [name](this: { waiting: (() => void)[] }, run: () => void) {
        this.waiting.push(run);
      },
    };
    const evaluate = () => expect.unreachable('the requester is not writable');
    backpressureOf(request)(evaluate);
    expect(request.waiting).toEqual([evaluate]);
  });

  it('is the deprecated method of a wrapper that inherits the other one', () => {
    const calls: string[] = [];
    const inner: Forwarded = { ...query, whenWritable: () => calls.push('inner') };
    backpressureOf({ ...inner, whenRoom: () => calls.push('wrapper') })(() => {});
    expect(calls).toEqual(['wrapper']);
  });

  it('is absent if a transport implements neither', () => {
    let evaluations = 0;
    backpressureOf(query)(() => evaluations++);
    expect(evaluations).toBe(1);
  });
});
