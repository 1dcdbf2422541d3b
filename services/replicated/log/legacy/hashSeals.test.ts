import { expect, it } from 'vitest';
import { createSeal, keyOf, stateHashOf } from './hashSeals.js';

const entry = { index: 1, term: 2, stampMs: 1_000 };
const calls = { commands: [{}, undefined] };

// Logs hold these hashes. The values come from the code of release 0.5.0.
it('a state and an entry have the hashes of earlier releases', () => {
  const counters = {
    revision: 4,
    semanticsLevel: 5,
    lastNumber: 6,
    upgradedFrom: 7,
    machinesVersion: 8,
  };
  const outbox = { length: 9, lastNumber: 10, hash: 11 };
  const store = { digest: { low: 1, high: 2 }, servedHash: 3, outbox, ...counters };
  const hash = stateHashOf(store as never);
  expect([hash, keyOf(hash, entry, calls)]).toEqual([-862210613, '0ghb0t2']);
});

it('a seal takes no further entry once it has 32 KiB', () => {
  const hashes = { hashBefore: 0, hashAfter: 0, hashesAfter: Array(505).fill(0) };
  const record = { entry, calls, isComplete: true, ...hashes } as never;
  const { entries } = createSeal(Array.from({ length: 40 }, () => record));
  expect(entries.map(({ length }) => length)).toEqual(Array(32).fill(1_024));
});
