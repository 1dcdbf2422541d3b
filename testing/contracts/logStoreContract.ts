/** The contract suite for `LogStore` implementations, built-in or custom, for any test runner. */
import type {
  LogStore,
  Recovered,
  SnapshotReader,
  SnapshotWriter,
} from '../../actors/store/logStore.js';
import { entryKinds } from '../../machines/entry.js';
import { check, checkAll, codeOf, errorOf, resultOf } from './contractHelpers.js';
import {
  appendDurably,
  bootstrapStore,
  checkRecovered,
  closeStore,
  entriesWrite,
  identity,
  openAndBootstrap,
  openStore,
  textEntry,
  voteWrite,
} from './logStoreHelpers.js';
import { compactionTests, logAfterSnapshotTests, snapshotTests } from './logStoreSnapshots.js';
import type { LogStoreUnderTest } from './logStoreUnderTest.js';
import { type ContractTests, type Runner, registerTests } from './runner.js';

const bootstrapTests: ContractTests<LogStoreUnderTest> = {
  async 'is empty before it is bootstrapped'({ store }) {
    const recovered = await openStore(store);
    check(recovered.identity === undefined, 'no identity');
    checkRecovered(recovered, { identity: undefined });
  },

  async 'is not bootstrapped by being opened'({ store, reopen }) {
    await openStore(store);
    check((await openStore(await reopen())).identity === undefined, 'no identity');
  },

  async 'keeps the identity, term and initial entries'({ store, reopen }) {
    const entries = [textEntry(1, 1, 'first', 'configuration')];
    await openStore(store);
    await bootstrapStore(store, 1, entries);
    checkRecovered(await openStore(await reopen()), { currentTerm: 1, entries });
  },

  async 'may be bootstrapped without entries, and written to later'({ store, reopen }) {
    await openStore(store);
    await bootstrapStore(store, 0, []);
    await appendDurably(store, [entriesWrite(1, [textEntry(1, 1, 'a')])]);
    const recovered = await openStore(await reopen());
    checkRecovered(recovered, { entries: [textEntry(1, 1, 'a')] });
  },

  async 'rejects a second bootstrap'({ store, reopen }) {
    await openAndBootstrap(store);
    const reopened = await reopen();
    await openStore(reopened);
    const other = { ...identity, storeId: 'store-2' };
    const error = await new Promise((resolve) => reopened.found(other, 0, [], resolve));
    check(error !== undefined, 'the second bootstrap is rejected');
    checkRecovered(await openStore(await reopen()));
  },
};

const writeTests: ContractTests<LogStoreUnderTest> = {
  async 'keeps every field of an entry'({ store, reopen }) {
    const all = entryKinds.map((kind, i) => ({
      ...textEntry(i + 1, i + 1, `of kind ${kind}`, kind),
      stampMs: 1_700_000_000_000 + i,
      sessionId: i,
      sequence: 2 ** 40 + i,
      firstUnacknowledged: 2 ** 40,
    }));
    await openAndBootstrap(store);
    await appendDurably(store, [entriesWrite(1, all)]);
    checkRecovered(await openStore(await reopen()), { entries: all });
  },

  async 'keeps payloads unchanged, including empty ones'({ store, reopen }) {
    const all = [
      { ...textEntry(1, 1, ''), bytes: new Uint8Array(0) },
      { ...textEntry(2, 1, ''), bytes: new Uint8Array(3_000) },
      { ...textEntry(3, 1, ''), bytes: new Uint8Array(256).map((_, i) => i) },
    ];
    await openAndBootstrap(store);
    await appendDurably(store, [entriesWrite(1, all)]);
    checkRecovered(await openStore(await reopen()), { entries: all });
  },

  async 'keeps a vote without entries'({ store, reopen }) {
    await openAndBootstrap(store);
    await appendDurably(store, [voteWrite(1, 7, 's2')]);
    checkRecovered(await openStore(await reopen()), { currentTerm: 7, votedFor: 's2' });
  },

  async 'clears the vote in a new term'({ store, reopen }) {
    await openAndBootstrap(store);
    await appendDurably(store, [voteWrite(1, 7, 's2'), voteWrite(2, 8, undefined)]);
    checkRecovered(await openStore(await reopen()), { currentTerm: 8 });
  },

  async 'does not change term or vote on a write of entries'({ store, reopen }) {
    await openAndBootstrap(store);
    await appendDurably(store, [voteWrite(1, 2, 's3'), entriesWrite(2, [textEntry(1, 2, 'a')])]);
    const { currentTerm, votedFor } = await openStore(await reopen());
    check(currentTerm === 2 && votedFor === 's3', 'term and vote are unchanged');
  },

  async 'truncates the log at the first index of a write'({ store, reopen }) {
    await openAndBootstrap(store);
    const old = [1, 2, 3, 4].map((index) => textEntry(index, 1, `old ${index}`));
    const other = [textEntry(2, 2, 'new')];
    await appendDurably(store, [entriesWrite(1, old), entriesWrite(2, other)]);
    checkRecovered(await openStore(await reopen()), { entries: [old[0]!, ...other] });
  },

  async 'continues the log after each reopening'({ store, reopen }) {
    await openAndBootstrap(store);
    await appendDurably(store, [entriesWrite(1, [textEntry(1, 1, 'a')])]);
    const second = await reopen();
    await openStore(second);
    await appendDurably(second, [entriesWrite(1, [textEntry(2, 1, 'b')])]);
    const third = await reopen();
    await openStore(third);
    await appendDurably(third, [voteWrite(1, 5, 's1')]);
    const expected = [textEntry(1, 1, 'a'), textEntry(2, 1, 'b')];
    const votes = { currentTerm: 5, votedFor: 's1' };
    checkRecovered(await openStore(await reopen()), { entries: expected, ...votes });
  },

  async 'remembers the latest store id of each peer'({ store, reopen }) {
    await openAndBootstrap(store);
    store.remember('s2', 'store-2');
    store.remember('__proto__', 'store-3');
    store.remember('s2', 'store-4');
    await appendDurably(store, [voteWrite(1, 1, undefined)]);
    const { knownStores } = await openStore(await reopen());
    const storeIds = JSON.stringify([knownStores.s2, knownStores.__proto__]);
    check(storeIds === '["store-4","store-3"]', `the known stores are ${storeIds}`);
  },
};

const durabilityTests: ContractTests<LogStoreUnderTest> = {
  async 'acknowledges writes in order'({ store }) {
    await openAndBootstrap(store);
    const acknowledged: number[] = [];
    await appendDurably(
      store,
      Array.from({ length: 100 }, (_, i) => entriesWrite(i + 1, [textEntry(i + 1, 1, `${i}`)])),
      acknowledged,
    );
    check(acknowledged.at(-1) === 100, 'the last write is acknowledged');
    checkAll(
      acknowledged,
      (number, i) => i === 0 || number > acknowledged[i - 1]!,
      `in order: ${String(acknowledged)}`,
    );
  },

  async 'keeps the order of the writes that share a sync'({ store, reopen }) {
    await openAndBootstrap(store);
    await appendDurably(store, [
      entriesWrite(1, [textEntry(1, 1, 'a'), textEntry(2, 1, 'b')]),
      voteWrite(2, 2, 's2'),
      entriesWrite(3, [textEntry(2, 2, 'c')]),
      voteWrite(4, 3, undefined),
      entriesWrite(5, [textEntry(3, 3, 'd')]),
    ]);
    const expected = [textEntry(1, 1, 'a'), textEntry(2, 2, 'c'), textEntry(3, 3, 'd')];
    checkRecovered(await openStore(await reopen()), { currentTerm: 3, entries: expected });
  },

  async 'acknowledges no write before it is durable'({ store, reopen }) {
    await openAndBootstrap(store);
    const first = entriesWrite(1, [textEntry(1, 1, 'a')]);
    const reopened = new Promise<LogStore>((resolve, reject) => {
      store.listen({
        persisted: () => void reopen().then(resolve, reject),
        failed: reject,
        room: () => {},
      });
    });
    store.append(first);
    checkRecovered(await openStore(await reopened), { entries: first.entries });
  },

  async 'acknowledges an empty write'({ store }) {
    await openAndBootstrap(store);
    const empty = { ...voteWrite(1, 0, undefined), isVote: false };
    await appendDurably(store, [empty, { ...empty, number: 2 }]);
  },
};

const freeSpaceTests: ContractTests<LogStoreUnderTest> = {
  async 'is reported when available'({ store }) {
    await openAndBootstrap(store);
    const hasRoom = await new Promise<boolean>((resolve, reject) => {
      store.listen({ persisted: () => {}, failed: reject, room: resolve });
      store.findRoom();
    });
    check(hasRoom, 'there is free space');
  },
};

const closingTests: ContractTests<LogStoreUnderTest> = {
  async 'waits until all queued writes are durable'({ store, reopen }) {
    await openAndBootstrap(store);
    const acknowledged: number[] = [];
    const failures: Error[] = [];
    store.listen({
      persisted: (number) => acknowledged.push(number),
      failed: (error) => failures.push(error),
      room: () => {},
    });
    for (let i = 1; i <= 20; i++) store.append(entriesWrite(i, [textEntry(i, 1, `${i}`)]));
    // Checked inside the callback: an acknowledgement after it would be too late.
    const last = await new Promise((resolve) => store.close(() => resolve(acknowledged.at(-1))));
    check(failures.length === 0, `no write fails, but got ${String(failures)}`);
    check(last === 20, `all writes are acknowledged, but got ${String(acknowledged)}`);
    check((await openStore(await reopen())).entries.length === 20, 'all entries are stored');
  },

  async 'is idempotent'({ store }) {
    await openAndBootstrap(store);
    await Promise.all([closeStore(store), closeStore(store)]);
    await closeStore(store);
  },

  async 'releases the lock that keeps a second store from opening'({ store, another }) {
    if (another === undefined) return;
    await openAndBootstrap(store);
    const second = another();
    const error = await errorOf<Recovered>((done) => second.open(done));
    check(codeOf(error) === 'RAFT_STORE_LOCKED', `rejected with ${String(error)}`);
    check(!error!.message.includes('\n'), 'the message is one line');
    await closeStore(second);
    await appendDurably(store, [entriesWrite(1, [textEntry(1, 1, 'a')])]);
    await closeStore(store);
    const third = another();
    check((await openStore(third)).entries.length === 1, 'the first store was not affected');
    await closeStore(third);
  },

  async 'closes open snapshot readers and writers'({ store, reopen }) {
    await openAndBootstrap(store);
    const base = { index: 3, term: 1, stampMs: 0 };
    const writer = await resultOf<SnapshotWriter>((done) => store.createSnapshot(base, done));
    await resultOf((done) => writer.commit(done));
    await resultOf<SnapshotWriter>((done) => store.createSnapshot(base, done));
    await resultOf<SnapshotReader>((done) => store.openSnapshot(base, done));
    await closeStore(store);
    check((await openStore(await reopen())).snapshot?.index === 3, 'the snapshot is kept');
  },

  async 'works on a store that was never opened or bootstrapped'({ store, reopen }) {
    await closeStore(store);
    const other = await reopen();
    await openStore(other);
    await closeStore(other);
  },
};

/**
 * Registers one test with `runner` for each guarantee of a {@link LogStore}. Every test runs on a
 * fresh store from `make`.
 */
export function logStoreContract(make: () => Promise<LogStoreUnderTest>, runner: Runner): void {
  const end = async (subject: LogStoreUnderTest): Promise<void> => subject.close?.();
  registerTests(
    runner,
    { make, end },
    {
      bootstrap: bootstrapTests,
      writes: writeTests,
      durability: durabilityTests,
      snapshots: snapshotTests,
      'the log after a snapshot': logAfterSnapshotTests,
      compaction: compactionTests,
      'free space': freeSpaceTests,
      closing: closingTests,
    },
  );
}
