import { describe, expect, it } from 'vitest';
import { type OrderedRead, ReadOrder } from './readOrder.js';

interface Read extends OrderedRead<Read> {
  readonly name: string;
}

/** Submits three reads. The first sees index 10 of `main`, and the second must be repeated. */
function threeReads() {
  const submitted: string[] = [];
  const accepted: string[] = [];
  const order = new ReadOrder<Read>({
    submit: ({ name }) => submitted.push(name),
    accept: ({ name }) => accepted.push(name),
    onHeldBytes() {},
  });
  const reads = ['first', 'second', 'third'].map((name) => ({
    name,
    submittedAt: 0,
    completedAt: 0,
    retryCount: 0,
    heldOutcome: undefined,
    nextRead: undefined,
  }));
  const complete = (n: number, logName: string, index: number) =>
    order.complete(reads[n]!, { type: 'done', index, logName, value: Uint8Array.of(0) });
  for (const read of reads) order.add(read);
  complete(2, 'main', 12);
  complete(1, 'main', 9);
  complete(0, 'main', 10);
  expect(submitted.splice(0)).toEqual(['first', 'second', 'third', 'second']);
  return { submitted, accepted, complete };
}

describe('a read behind a repeated read', () => {
  it('is repeated if the earlier read went to another group, where its slot may have moved', () => {
    const { submitted, accepted, complete } = threeReads();
    complete(1, 'main/2', 3);
    expect({ submitted, accepted }).toEqual({
      submitted: ['third'],
      accepted: ['first', 'second'],
    });
    complete(2, 'main/2', 3);
    expect(accepted).toEqual(['first', 'second', 'third']);
  });

  it('is accepted if it saw a later state of the same group', () => {
    const { submitted, accepted, complete } = threeReads();
    complete(1, 'main', 11);
    expect({ submitted, accepted }).toEqual({
      submitted: [],
      accepted: ['first', 'second', 'third'],
    });
  });
});
