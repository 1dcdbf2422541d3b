import { describe, expect, it } from 'vitest';
import type { LogStore, SnapshotWriter } from '../../actors/store/logStore.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { breach, type Fault, faulty } from './breaks.fixture.js';
import { logStoreContract } from './logStoreContract.js';

const faults: readonly Fault<LogStore>[] = [
  [
    'forgets votes',
    'keeps a vote without entries',
    (honest) => ({ append: (write) => honest.append({ ...write, isVote: false }) }),
  ],
  [
    'forgets the sessions of entries',
    'keeps every field of an entry',
    (honest) => ({
      append: (write) =>
        honest.append({ ...write, entries: write.entries.map((e) => ({ ...e, sessionId: 0 })) }),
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
    (honest) => ({
      found: (of, term, entries, done) => honest.found(of, term, entries, () => done(undefined)),
    }),
  ],
  [
    'acknowledges writes before they are durable',
    'acknowledges no write before it is durable',
    (honest) => {
      let tell: (number: number) => void = () => {};
      return {
        listen(listener) {
          tell = (number) => listener.persisted(number);
          honest.listen(listener);
        },
        append: (write) => tell(write.number),
      };
    },
  ],
  [
    'acknowledges earlier writes again',
    'acknowledges writes in order',
    (honest) => ({
      listen: (listener) =>
        honest.listen({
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
    (honest) => ({
      close(done) {
        honest.close(() => {});
        done();
      },
    }),
  ],
  [
    'commits abandoned snapshots',
    'leave nothing behind when they are abandoned',
    (honest) => ({
      createSnapshot: (base, done) =>
        honest.createSnapshot(base, (error, writer) => {
          const abandon = (): void => writer.commit(() => {});
          done(error, faulty<SnapshotWriter>(writer, { abandon }));
        }),
    }),
  ],
];

describe('the contract fails for a log store that', () => {
  it.each(faults)('%s', async (_, promise, fault) => {
    const make = async () => {
      const honest = memoryStore({ defer: queueMicrotask });
      const store = faulty(honest, fault(honest));
      return { store, reopen: async () => store };
    };
    const why = await breach(promise, (runner) => logStoreContract(make, runner));
    expect(why).toMatch(/^does not hold: /u);
  });
});
