import { describe, expect, it } from 'vitest';
import { PendingRequests } from './pendingRequests.js';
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
