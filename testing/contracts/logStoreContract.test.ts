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
    'forgets whom it met',
    'remembers the stores it met, the latest of each server',
    () => ({ remember: () => {} }),
  ],
  [
    'may be founded twice',
    'refuses to be founded twice',
    (honest) => ({
      found: (of, term, entries, done) => honest.found(of, term, entries, () => done(undefined)),
    }),
  ],
  [
    'tells of writes before they are durable',
    'tells of no write before it is durable',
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
    'tells of earlier writes again',
    'tells of every write, in order',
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
    'says that it is closed before all is durable',
    'closes when what was queued is durable',
    (honest) => ({
      close(done) {
        honest.close(() => {});
        done();
      },
    }),
  ],
  [
    'puts abandoned snapshots in place',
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

describe('a log store breaks its contract that', () => {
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
