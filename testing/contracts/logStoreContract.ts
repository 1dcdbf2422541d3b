/** The contract tests that any `LogStore` implementation must pass, in any test runner. */
import type {
  LogStore,
  Recovered,
  SnapshotReader,
  SnapshotWriter,
  Write,
} from '../../actors/store/logStore.js';
import { entryKinds } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';
import {
  check,
  checkAll,
  codeOf,
  decodeUtf8,
  encodeUtf8,
  errorOf,
  resultOf,
} from './contractHelpers.js';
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
import type { LogStoreUnderTest } from './logStoreUnderTest.js';
import { type ContractTests, type Runner, registerTests } from './runner.js';

/** Wraps tests so that each starts with a store that is open and bootstrapped without entries. */
function onBootstrappedStore(tests: ContractTests<LogStoreUnderTest>) {
  const wrapped: Record<string, (subject: LogStoreUnderTest) => Promise<void>> = {};
  for (const [title, test] of Object.entries(tests)) {
    wrapped[title] = (subject) => openAndBootstrap(subject.store).then(() => test(subject));
  }
  return wrapped;
}

const snapshotTests = onBootstrappedStore({
  async 'are kept as they were written'({ store, reopen }) {
    await appendDurably(store, entryWrites(1, 5));
    await writeSnapshot(store, baseAt(3), 'one ', '', 'two');
    const reopened = await reopen();
    checkSnapshotAndLog(await openStore(reopened), 3, 5);
    check((await readSnapshot(reopened, baseAt(3))) === 'one two', 'the snapshot is complete');
  },

  async 'can be read in chunks'({ store }) {
    await writeSnapshot(store, baseAt(3), '0123456789');
    const reader = await openSnapshot(store, baseAt(3));
    check(reader.length === 10, 'the length is known');
    const parts = [
      await readPart(reader, 0, 3),
      await readPart(reader, 3, 5),
      await readPart(reader, 8, 9),
    ];
    check(String(parts) === '012,34567,89', `not ${String(parts)}`);
    reader.close();
  },

  async 'are not visible before they are committed'({ store, reopen }) {
    await appendDurably(store, entryWrites(1, 5));
    await writeSnapshot(store, baseAt(2), 'whole');
    const writer = await beginSnapshot(store, baseAt(4));
    await resultOf((done) => writer.write(encodeUtf8('part'), done));
    const error = await errorOf((done) => store.openSnapshot(baseAt(4), done));
    check(error !== undefined, 'not visible');
    const reopened = await reopen();
    checkSnapshotAndLog(await openStore(reopened), 2, 5);
    check((await readSnapshot(reopened, baseAt(2))) === 'whole', 'the previous snapshot is intact');
  },

  async 'leave nothing behind when they are abandoned'({ store, reopen }) {
    const writer = await beginSnapshot(store, baseAt(4));
    await resultOf((done) => writer.write(encodeUtf8('part'), done));
    writer.abandon();
    writer.abandon();
    const error = await errorOf((done) => writer.commit(done));
    check(error !== undefined, 'an abandoned snapshot cannot be committed');
    await closeStore(store);
    checkRecovered(await openStore(await reopen()));
  },

  async 'are kept if they are abandoned after the commit'({ store }) {
    const writer = await beginSnapshot(store, baseAt(4));
    await resultOf((done) => writer.write(encodeUtf8('whole'), done));
    await resultOf((done) => writer.commit(done));
    writer.abandon();
    check((await readSnapshot(store, baseAt(4))) === 'whole', 'the snapshot is kept');
  },

  async 'can be written concurrently, even for the same index'({ store, reopen }) {
    const bases = [baseAt(5), baseAt(7), baseAt(5)];
    const writers = await Promise.all(bases.map((base) => beginSnapshot(store, base)));
    for (const text of ['a', 'b'])
      for (const writer of writers) await resultOf((done) => writer.write(encodeUtf8(text), done));
    for (const position of [0, 2, 1]) await resultOf((done) => writers[position]!.commit(done));
    const reopened = await reopen();
    check((await openStore(reopened)).snapshot?.index === 7, 'the newest wins');
    check((await readSnapshot(reopened, baseAt(7))) === 'ab', 'the newest is complete');
  },

  async 'may be committed after a newer one'({ store, reopen }) {
    const olderWriter = await beginSnapshot(store, baseAt(5));
    await writeSnapshot(store, baseAt(7), 'newer');
    await resultOf((done) => olderWriter.commit(done));
    const reopened = await reopen();
    check((await openStore(reopened)).snapshot?.index === 7, 'the newest wins');
  },

  async 'fail to open with a one-line error if they do not exist'({ store }) {
    await writeSnapshot(store, baseAt(5), 'a');
    for (const base of [baseAt(4), baseAt(5, 2)]) {
      const error = await errorOf((done) => store.openSnapshot(base, done));
      check(error !== undefined && !error.message.includes('\n'), `rejected: ${String(error)}`);
    }
  },

  async 'stay readable while they are open'({ store }) {
    await appendDurably(store, entryWrites(1, 9));
    await writeSnapshot(store, baseAt(5), 'older');
    const reader = await openSnapshot(store, baseAt(5));
    await writeSnapshot(store, baseAt(8), 'newer');
    store.compact(8);
    await appendDurably(store, entryWrites(10, 11));
    check((await readPart(reader, 0, 5)) === 'older', 'the older snapshot is still readable');
    reader.close();
    check((await readSnapshot(store, baseAt(8))) === 'newer', 'the newer snapshot exists');
  },
});

const logAfterSnapshotTests = onBootstrappedStore({
  async 'restarts after a snapshot from the leader'({ store, reopen }) {
    await appendDurably(store, entryWrites(1, 5));
    await writeSnapshot(store, baseAt(20, 2), 'from the leader');
    await appendDurably(store, [{ ...voteWrite(6, 2, undefined), base: baseAt(20, 2) }]);
    const reopened = await reopen();
    const expected = { currentTerm: 2 };
    checkRecovered(await openStore(reopened), {
      ...expected,
      snapshot: baseAt(20, 2),
      base: baseAt(20, 2),
    });
    await appendDurably(reopened, entryWrites(21, 22, { term: 2, number: 1 }));
    const third = await openStore(await reopen());
    check(checkSnapshotAndLog(third, 20, 22).term === 2, 'the log continues after the snapshot');
  },

  async 'can restart and append in one write'({ store, reopen }) {
    await appendDurably(store, entryWrites(1, 5));
    await writeSnapshot(store, baseAt(3, 2), 'another 3');
    const newEntries = [textEntry(4, 2, 'four'), textEntry(5, 2, 'five')];
    await appendDurably(store, [{ ...entriesWrite(6, newEntries), base: baseAt(3, 2) }]);
    const recovered = await openStore(await reopen());
    checkRecovered(recovered, {
      currentTerm: 2,
      snapshot: baseAt(3, 2),
      base: baseAt(3, 2),
      entries: newEntries,
    });
  },

  async 'keeps the entries after a snapshot that matches the log'({ store, reopen }) {
    await appendDurably(store, entryWrites(1, 6));
    await writeSnapshot(store, baseAt(4), 'agrees');
    const reopened = await reopen();
    checkSnapshotAndLog(await openStore(reopened), 4, 6);
    await appendDurably(reopened, entryWrites(7, 8, { number: 1 }));
    checkSnapshotAndLog(await openStore(await reopen()), 4, 8);
  },

  'is empty after a snapshot that is ahead of it': (subject) =>
    testLogIsDiscarded(baseAt(9, 1), subject),

  'is empty after a snapshot of another term': (subject) =>
    testLogIsDiscarded(baseAt(4, 2), subject),
});

/**
 * Tests that committing a snapshot discards the log if the log lacks the snapshot's last entry,
 * `base`. The log has six entries of term 1.
 */
async function testLogIsDiscarded(base: LogBase, { store, reopen }: LogStoreUnderTest) {
  await appendDurably(store, entryWrites(1, 6));
  await writeSnapshot(store, base, 'another');
  const reopened = await reopen();
  const recovered = await openStore(reopened);
  const isDiscarded = recovered.entries.length === 0 && recovered.base.index === base.index;
  check(isDiscarded, 'the log is discarded');
  check(recovered.base.term === base.term, 'the base has the term of the snapshot');
  check(recovered.currentTerm >= base.term, 'the current term is at least that of the snapshot');
  const { index, term } = base;
  await appendDurably(reopened, entryWrites(index + 1, index + 2, { term, number: 1 }));
  const third = await openStore(await reopen());
  check(checkSnapshotAndLog(third, index, index + 2).term === term, 'later entries are kept');
}

const compactionTests = onBootstrappedStore({
  async 'drops only entries that a snapshot covers'({ store, reopen }) {
    await appendDurably(store, entryWrites(1, 30));
    store.compact(30);
    await writeSnapshot(store, baseAt(12), 'twelve');
    store.compact(30);
    await appendDurably(store, entryWrites(31, 32));
    await closeStore(store);
    checkSnapshotAndLog(await openStore(await reopen()), 12, 32);
  },

  async 'drops no entry after the given index'({ store, reopen }) {
    await appendDurably(store, entryWrites(1, 30));
    await writeSnapshot(store, baseAt(28), 'many');
    store.compact(15);
    await closeStore(store);
    const base = checkSnapshotAndLog(await openStore(await reopen()), 28, 30);
    check(base.index <= 15, `entries up to ${base.index} are gone`);
  },

  async 'keeps term, vote and known stores'({ store, reopen }) {
    store.remember('s2', 'store-2');
    await appendDurably(store, [
      voteWrite(1, 3, 's2'),
      ...entryWrites(1, 30, { number: 2, term: 3 }),
    ]);
    await writeSnapshot(store, baseAt(30, 3), 'all');
    store.compact(30);
    await closeStore(store);
    const recovered = await openStore(await reopen());
    checkSnapshotAndLog(recovered, 30, 30);
    const { currentTerm, votedFor, knownStores } = recovered;
    check(currentTerm === 3 && votedFor === 's2', `term ${currentTerm}, vote ${votedFor}`);
    check(knownStores.s2 === 'store-2', 'the known store is kept');
  },

  async 'keeps entries that replaced others'({ store, reopen }) {
    await appendDurably(store, entryWrites(1, 20));
    await appendDurably(store, entryWrites(12, 30, { number: 21, term: 2 }));
    await writeSnapshot(store, baseAt(20, 2), 'twenty');
    store.compact(20);
    await closeStore(store);
    const recovered = await openStore(await reopen());
    checkSnapshotAndLog(recovered, 20, 30);
    const haveExpectedTerms = recovered.entries.every(
      ({ index, term }) => term === (index < 12 ? 1 : 2),
    );
    check(haveExpectedTerms, 'the new entries are kept');
  },

  async 'works repeatedly across restarts'({ store, reopen }) {
    let currentStore = store;
    for (let last = 10; last <= 50; last += 10) {
      await appendDurably(currentStore, entryWrites(last - 9, last, { number: 1 }));
      await writeSnapshot(currentStore, baseAt(last - 2), `up to ${last - 2}`);
      currentStore.compact(last - 4);
      await closeStore(currentStore);
      currentStore = await reopen();
      checkSnapshotAndLog(await openStore(currentStore), last - 2, last);
      const text = await readSnapshot(currentStore, baseAt(last - 2));
      check(text === `up to ${last - 2}`, 'the snapshot is read');
    }
  },
});

/** Returns the position of the last entry that a snapshot covers. */
function baseAt(index: number, term = 1): LogBase {
  return { index, term, stampMs: 0 };
}

function beginSnapshot(store: LogStore, base: LogBase): Promise<SnapshotWriter> {
  return resultOf((done) => store.createSnapshot(base, done));
}

/** Writes a snapshot with one chunk for each text, and commits it. */
async function writeSnapshot(store: LogStore, base: LogBase, ...texts: string[]): Promise<void> {
  const writer = await beginSnapshot(store, base);
  for (const text of texts) await resultOf((done) => writer.write(encodeUtf8(text), done));
  await resultOf((done) => writer.commit(done));
}

function openSnapshot(store: LogStore, base: LogBase): Promise<SnapshotReader> {
  return resultOf((done) => store.openSnapshot(base, done));
}

async function readPart(reader: SnapshotReader, offset: number, length: number): Promise<string> {
  return decodeUtf8(await resultOf<Uint8Array>((done) => reader.read(offset, length, done)));
}

async function readSnapshot(store: LogStore, base: LogBase): Promise<string> {
  const reader = await openSnapshot(store, base);
  const text = await readPart(reader, 0, reader.length);
  reader.close();
  return text;
}

/** Returns one write for each log index from `from` to `to`. Writes are numbered from `number`. */
function entryWrites(from: number, to: number, { term = 1, number = from } = {}): Write[] {
  return Array.from({ length: to - from + 1 }, (_, i) =>
    entriesWrite(number + i, [textEntry(from + i, term, `${from + i}`.padStart(400, '.'))]),
  );
}

/**
 * Asserts that recovery found a snapshot up to `snapshotIndex` and a gapless log up to `last`.
 * Returns the position after which the log starts.
 */
function checkSnapshotAndLog(recovered: Recovered, snapshotIndex: number, last: number): LogBase {
  const { base, entries: keptEntries } = recovered;
  check(recovered.snapshot?.index === snapshotIndex, `snapshot ${recovered.snapshot?.index}`);
  check(
    base.index <= snapshotIndex,
    `the log starts after ${base.index}, the snapshot is at ${snapshotIndex}`,
  );
  const indexes = keptEntries.map(({ index }) => index);
  const expectedIndexes = Array.from({ length: last - base.index }, (_, i) => base.index + 1 + i);
  check(
    String(indexes) === String(expectedIndexes),
    `entries ${String(indexes)} after ${base.index}`,
  );
  return base;
}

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

const writeTests = onBootstrappedStore({
  async 'keeps every field of an entry'({ store, reopen }) {
    const writtenEntries = entryKinds.map((kind, i) => ({
      ...textEntry(i + 1, i + 1, `of kind ${kind}`, kind),
      stampMs: 1_700_000_000_000 + i,
      sessionId: i,
      sequence: 2 ** 40 + i,
      firstUnacknowledged: 2 ** 40,
    }));
    await appendDurably(store, [entriesWrite(1, writtenEntries)]);
    checkRecovered(await openStore(await reopen()), { entries: writtenEntries });
  },

  async 'keeps payloads unchanged, including empty ones'({ store, reopen }) {
    const writtenEntries = [
      { ...textEntry(1, 1, ''), bytes: new Uint8Array(0) },
      { ...textEntry(2, 1, ''), bytes: new Uint8Array(3_000) },
      { ...textEntry(3, 1, ''), bytes: new Uint8Array(256).map((_, i) => i) },
    ];
    await appendDurably(store, [entriesWrite(1, writtenEntries)]);
    checkRecovered(await openStore(await reopen()), { entries: writtenEntries });
  },

  async 'keeps a vote without entries'({ store, reopen }) {
    await appendDurably(store, [voteWrite(1, 7, 's2')]);
    checkRecovered(await openStore(await reopen()), { currentTerm: 7, votedFor: 's2' });
  },

  async 'clears the vote in a new term'({ store, reopen }) {
    await appendDurably(store, [voteWrite(1, 7, 's2'), voteWrite(2, 8, undefined)]);
    checkRecovered(await openStore(await reopen()), { currentTerm: 8 });
  },

  async 'does not change term or vote on a write of entries'({ store, reopen }) {
    await appendDurably(store, [voteWrite(1, 2, 's3'), entriesWrite(2, [textEntry(1, 2, 'a')])]);
    const { currentTerm, votedFor } = await openStore(await reopen());
    check(currentTerm === 2 && votedFor === 's3', 'term and vote are unchanged');
  },

  async 'truncates the log at the first index of a write'({ store, reopen }) {
    const oldEntries = [1, 2, 3, 4].map((index) => textEntry(index, 1, `old ${index}`));
    const other = [textEntry(2, 2, 'new')];
    await appendDurably(store, [entriesWrite(1, oldEntries), entriesWrite(2, other)]);
    checkRecovered(await openStore(await reopen()), { entries: [oldEntries[0]!, ...other] });
  },

  async 'continues the log after each reopening'({ store, reopen }) {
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
    store.remember('s2', 'store-2');
    store.remember('__proto__', 'store-3');
    store.remember('s2', 'store-4');
    await appendDurably(store, [voteWrite(1, 1, undefined)]);
    const { knownStores } = await openStore(await reopen());
    const storeIds = JSON.stringify([knownStores.s2, knownStores.__proto__]);
    check(storeIds === '["store-4","store-3"]', `the known stores are ${storeIds}`);
  },
});

const durabilityTests = onBootstrappedStore({
  async 'acknowledges writes in order'({ store }) {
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
    const emptyWrite = { ...voteWrite(1, 0, undefined), isVote: false };
    await appendDurably(store, [emptyWrite, { ...emptyWrite, number: 2 }]);
  },
});

const freeSpaceTests = onBootstrappedStore({
  async 'is reported when available'({ store }) {
    const hasFreeSpace = await new Promise<boolean>((resolve, reject) => {
      store.listen({ persisted: () => {}, failed: reject, room: resolve });
      store.findRoom();
    });
    check(hasFreeSpace, 'there is free space');
  },
});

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
    // Read the last acknowledgement inside the `close` callback, because all writes must be
    // acknowledged by then.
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
    await writeSnapshot(store, baseAt(3));
    await beginSnapshot(store, baseAt(3));
    await openSnapshot(store, baseAt(3));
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
 *
 * @example
 * ```ts
 * import { describe, it } from 'node:test';
 * import type { LogStore } from 'raftchart';
 * import { logStoreContract } from 'raftchart/testing';
 *
 * // Registers the tests of a store. `open` returns a new store on the storage with this name.
 * export function testStore(open: (name: string) => LogStore) {
 *   const make = async () => {
 *     const name = crypto.randomUUID();
 *     return { store: open(name), reopen: async () => open(name) };
 *   };
 *   logStoreContract(make, { describe, it });
 * }
 * ```
 */
export function logStoreContract(make: () => Promise<LogStoreUnderTest>, runner: Runner): void {
  const end = async (subject: LogStoreUnderTest): Promise<void> => subject.close?.();
  const groups = {
    bootstrap: bootstrapTests,
    writes: writeTests,
    durability: durabilityTests,
    snapshots: snapshotTests,
    'the log after a snapshot': logAfterSnapshotTests,
    compaction: compactionTests,
    'free space': freeSpaceTests,
    closing: closingTests,
  };
  registerTests(runner, { make, end }, groups);
}
