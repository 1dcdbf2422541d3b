import { describe, expect, it } from 'vitest';
import { overloadRefusal } from '../../machines/state/outcome.js';
import { PendingRequests, suggestsFailover, transportResponses } from './pendingRequests.js';
import { RejectionLatch } from './rejectionLatch.js';
import type { ForwardAnswer } from './transport.js';

const notDone: ForwardAnswer = { type: 'notDone', reason: 'no' };
const unknown: ForwardAnswer = { type: 'unknown', reason: 'lost' };

describe('PendingRequests', () => {
  it('settles each request once, and rejects unknown ids', () => {
    const pending = new PendingRequests();
    const received: ForwardAnswer[] = [];
    const id = pending.add((response) => received.push(response));
    expect(pending.settle(id + 1, notDone)).toBe(false);
    expect(pending.settle(id, notDone)).toBe(true);
    expect(pending.settle(id, unknown)).toBe(false);
    pending.settleAll(unknown);
    expect(received).toEqual([notDone]);
  });

  it('settles all pending requests in order, except those added meanwhile', () => {
    const pending = new PendingRequests();
    const received: string[] = [];
    pending.add(() => {
      received.push('first');
      pending.add(() => received.push('added meanwhile'));
    });
    pending.add(() => received.push('second'));
    pending.settleAll(unknown);
    expect(received).toEqual(['first', 'second']);
    expect(pending.size).toBe(1);
  });
});

it.each([
  [notDone, 0, true, true],
  [unknown, 0, false, false],
  [unknown, 7, true, false],
  [overloadRefusal, 0, false, false],
  [transportResponses.overloaded, 0, false, true],
])(
  '%j in session %i means failover (%s) or blocks a stream (%s)',
  (response, sessionId, ...expected) => {
    const [request, latch] = [{ kind: 'command', sessionId } as never, new RejectionLatch(false)];
    latch.record(request, response);
    expect([suggestsFailover(request, response), latch.rejectionOf(request) === response]).toEqual(
      expected,
    );
  },
);
