import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { type Expiring, ExpiryQueue } from './expiryQueue.js';

describe('ExpiryQueue', () => {
  it('keeps the earliest member first after any additions and removals', slow, async () => {
    const step = fc.oneof(
      fc.record({ add: fc.integer({ min: 0, max: 200 }) }),
      fc.record({ remove: fc.nat(50) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
        const queue = new ExpiryQueue<Expiring>();
        const members: Expiring[] = [];
        for (const action of steps) {
          if ('add' in action) {
            const member = { expiresAt: action.add, heapIndex: 0 };
            members.push(member);
            queue.add(member);
          } else if (members.length > 0) {
            for (const removed of members.splice(action.remove % members.length, 1))
              queue.remove(removed);
          }
          expect(queue.length).toBe(members.length);
          const earliest = Math.min(...members.map((member) => member.expiresAt));
          expect(queue.earliest?.expiresAt ?? Number.POSITIVE_INFINITY).toBe(earliest);
        }
        members.sort((a, b) => a.expiresAt - b.expiresAt);
        for (const member of members) {
          expect(queue.earliest?.expiresAt).toBe(member.expiresAt);
          if (queue.earliest !== undefined) queue.remove(queue.earliest);
        }
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  it('replaces a member with another of the same expiry', () => {
    const queue = new ExpiryQueue<Expiring>();
    const members = [5, 3, 9, 3, 7].map((expiresAt) => ({ expiresAt, heapIndex: 0 }));
    for (const member of members) queue.add(member);
    const replacements = members.map((member) => {
      const other = { expiresAt: member.expiresAt, heapIndex: 0 };
      queue.replace(member, other);
      return other;
    });
    for (const other of replacements) queue.remove(other);
    expect(queue.length).toBe(0);
  });
});
