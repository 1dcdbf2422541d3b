import { describe, expect, it } from 'vitest';
import type { LogStore, SnapshotWriter } from '../../actors/store/logStore.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { type ContractFault, failureOf, faulty } from '../testSupport/faultInjection.fixture.js';
import { logStoreContract } from './logStoreContract.js';

const faults: readonly ContractFault<LogStore>[] = [
  [
    'forgets votes',
    'keeps a vote without entries',
    (original) => ({ append: (write) => original.append({ ...write, isVote: false }) }),
  ],
  [
    'forgets the sessions of entries',
    'keeps every field of an entry',
    (original) => ({
      append: (write) =>
        original.append({ ...write, entries: write.entries.map((e) => ({ ...e, sessionId: 0 })) }),
    }),
  ],
  [
    'forgets the stores of peers',
    'remembers the latest store id of each peer',
    () => ({ remember: () => {} }),
  ],
  [
    'accepts a second bootstrap',
    'rejects a second bootstrap',
    (original) => ({
      found: (identity, term, entries, done) =>
        original.found(identity, term, entries, () => done(undefined)),
    }),
  ],
  [
    'acknowledges writes before they are durable',
    'acknowledges no write before it is durable',
    (original) => {
      let acknowledge: (number: number) => void = () => {};
      return {
        listen(listener) {
          acknowledge = (number) => listener.persisted(number);
          original.listen(listener);
        },
        append: (write) => acknowledge(write.number),
      };
    },
  ],
  [
    'acknowledges earlier writes again',
    'acknowledges writes in order',
    (original) => ({
      listen: (listener) =>
        original.listen({
          ...listener,
          persisted(number) {
            listener.persisted(number - 1);
            listener.persisted(number - 1);
            listener.persisted(number);
          },
        }),
    }),
  ],
  [
    'closes before all writes are durable',
    'waits until all queued writes are durable',
    (original) => ({
      close(done) {
        original.close(() => {});
        done();
      },
    }),
  ],
  [
    'commits abandoned snapshots',
    'leave nothing behind when they are abandoned',
    (original) => ({
      createSnapshot: (base, done) =>
        original.createSnapshot(base, (error, writer) => {
          const abandon = (): void => writer.commit(() => {});
          done(error, faulty<SnapshotWriter>(writer, { abandon }));
        }),
    }),
  ],
];

describe('the contract fails for a log store that', () => {
  it.each(faults)('%s', async (_, title, fault) => {
    const make = async () => {
      const original = memoryStore({ defer: queueMicrotask });
      const store = faulty(original, fault(original));
      return { store, reopen: async () => store };
    };
    const failure = await failureOf(title, (runner) => logStoreContract(make, runner));
    expect(failure).toMatch(/^does not hold: /u);
  });
});
