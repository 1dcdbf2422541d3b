/** Contract tests for the snapshots of a log store, and for log compaction. */
import type { LogBase } from '../../machines/log.js';
import { ask, refusal } from './ask.js';
import { bytesOf } from './bytesOf.js';
import { check } from './check.js';
import {
  at,
  beginSnapshot,
  content,
  follows,
  openSnapshot,
  part,
  run,
  snapshot,
} from './logStoreSnapshotSteps.js';
import {
  begin,
  closeStore,
  entries,
  entry,
  identity,
  nothing,
  openStore,
  same,
  vote,
  written,
} from './logStoreSteps.js';
import type { LogStoreUnderTest } from './logStoreUnderTest.js';
import type { Facts } from './runner.js';

export const snapshotFacts: Facts<LogStoreUnderTest> = {
  async 'are kept as they were written'({ store, reopen }) {
    await begin(store);
    await written(store, run(1, 5));
    await snapshot(store, at(3), 'one ', '', 'two');
    const again = await reopen();
    follows(await openStore(again), 3, 5);
    check((await content(again, at(3))) === 'one two', 'the snapshot is complete');
  },

  async 'can be read in chunks'({ store }) {
    await begin(store);
    await snapshot(store, at(3), '0123456789');
    const reader = await openSnapshot(store, at(3));
    check(reader.length === 10, 'the length is known');
    const parts = [await part(reader, 0, 3), await part(reader, 3, 5), await part(reader, 8, 9)];
    check(String(parts) === '012,34567,89', `not ${String(parts)}`);
    reader.close();
  },

  async 'are not visible before they are committed'({ store, reopen }) {
    await begin(store);
    await written(store, run(1, 5));
    await snapshot(store, at(2), 'whole');
    const writer = await beginSnapshot(store, at(4));
    await ask((done) => writer.write(bytesOf('part'), done));
    check((await refusal((done) => store.openSnapshot(at(4), done))) !== undefined, 'not visible');
    const again = await reopen();
    follows(await openStore(again), 2, 5);
    check((await content(again, at(2))) === 'whole', 'the previous snapshot is intact');
  },

  async 'leave nothing behind when they are abandoned'({ store, reopen }) {
    await begin(store);
    const writer = await beginSnapshot(store, at(4));
    await ask((done) => writer.write(bytesOf('part'), done));
    writer.abandon();
    writer.abandon();
    const error = await refusal((done) => writer.commit(done));
    check(error !== undefined, 'an abandoned snapshot cannot be committed');
    await closeStore(store);
    same(await openStore(await reopen()), { ...nothing, identity });
  },

  async 'are kept if they are abandoned after the commit'({ store }) {
    await begin(store);
    const writer = await beginSnapshot(store, at(4));
    await ask((done) => writer.write(bytesOf('whole'), done));
    await ask((done) => writer.commit(done));
    writer.abandon();
    check((await content(store, at(4))) === 'whole', 'the snapshot is kept');
  },

  async 'can be written concurrently, even for the same index'({ store, reopen }) {
    await begin(store);
    const bases = [at(5), at(7), at(5)];
    const writers = await Promise.all(bases.map((base) => beginSnapshot(store, base)));
    for (const text of ['a', 'b'])
      for (const writer of writers) await ask((done) => writer.write(bytesOf(text), done));
    for (const position of [0, 2, 1]) await ask((done) => writers[position]!.commit(done));
    const again = await reopen();
    check((await openStore(again)).snapshot?.index === 7, 'the newest wins');
    check((await content(again, at(7))) === 'ab', 'the newest is complete');
  },

  async 'may be committed after a newer one'({ store, reopen }) {
    await begin(store);
    const late = await beginSnapshot(store, at(5));
    await snapshot(store, at(7), 'newer');
    await ask((done) => late.commit(done));
    const again = await reopen();
    check((await openStore(again)).snapshot?.index === 7, 'the newest wins');
  },

  async 'fail to open with a one-line error if they do not exist'({ store }) {
    await begin(store);
    await snapshot(store, at(5), 'a');
    for (const base of [at(4), at(5, 2)]) {
      const error = await refusal((done) => store.openSnapshot(base, done));
      check(error !== undefined && !error.message.includes('\n'), `rejected: ${String(error)}`);
    }
  },

  async 'stay readable while they are open'({ store }) {
    await begin(store);
    await written(store, run(1, 9));
    await snapshot(store, at(5), 'older');
    const reader = await openSnapshot(store, at(5));
    await snapshot(store, at(8), 'newer');
    store.compact(8);
    await written(store, run(10, 11));
    check((await part(reader, 0, 5)) === 'older', 'the older snapshot is still readable');
    reader.close();
    check((await content(store, at(8))) === 'newer', 'the newer snapshot exists');
  },
};

export const beginningFacts: Facts<LogStoreUnderTest> = {
  async 'restarts after a snapshot from the leader'({ store, reopen }) {
    await begin(store);
    await written(store, run(1, 5));
    await snapshot(store, at(20, 2), 'from the leader');
    await written(store, [{ ...vote(6, 2, undefined), base: at(20, 2) }]);
    const again = await reopen();
    const expected = { ...nothing, identity, currentTerm: 2 };
    same(await openStore(again), { ...expected, snapshot: at(20, 2), base: at(20, 2) });
    await written(again, run(21, 22, { term: 2, number: 1 }));
    const third = await openStore(await reopen());
    check(follows(third, 20, 22).term === 2, 'the log continues after the snapshot');
  },

  async 'can restart and append in one write'({ store, reopen }) {
    await begin(store);
    await written(store, run(1, 5));
    await snapshot(store, at(3, 2), 'another 3');
    const news = [entry(4, 2, 'four'), entry(5, 2, 'five')];
    await written(store, [{ ...entries(6, news), base: at(3, 2) }]);
    const found = await openStore(await reopen());
    same(found, {
      ...nothing,
      identity,
      currentTerm: 2,
      snapshot: at(3, 2),
      base: at(3, 2),
      entries: news,
    });
  },

  async 'keeps the entries after a snapshot that matches the log'({ store, reopen }) {
    await begin(store);
    await written(store, run(1, 6));
    await snapshot(store, at(4), 'agrees');
    const again = await reopen();
    follows(await openStore(again), 4, 6);
    await written(again, run(7, 8, { number: 1 }));
    follows(await openStore(await reopen()), 4, 8);
  },

  'is empty after a snapshot that is ahead of it': (under) => emptyBehind(at(9, 1), under),

  'is empty after a snapshot of another term': (under) => emptyBehind(at(4, 2), under),
};

/** A log of six entries of term 1 is discarded for a snapshot that does not match it. */
async function emptyBehind(base: LogBase, { store, reopen }: LogStoreUnderTest): Promise<void> {
  await begin(store);
  await written(store, run(1, 6));
  await snapshot(store, base, 'another');
  const again = await reopen();
  const found = await openStore(again);
  check(found.entries.length === 0 && found.base.index === base.index, 'the log is discarded');
  check(found.base.term === base.term, 'the base has the term of the snapshot');
  check(found.currentTerm >= base.term, 'the current term is at least that of the snapshot');
  const { index, term } = base;
  await written(again, run(index + 1, index + 2, { term, number: 1 }));
  const third = await openStore(await reopen());
  check(follows(third, index, index + 2).term === term, 'later entries are kept');
}

export const compactionFacts: Facts<LogStoreUnderTest> = {
  async 'drops only entries that a snapshot covers'({ store, reopen }) {
    await begin(store);
    await written(store, run(1, 30));
    store.compact(30);
    await snapshot(store, at(12), 'twelve');
    store.compact(30);
    await written(store, run(31, 32));
    await closeStore(store);
    follows(await openStore(await reopen()), 12, 32);
  },

  async 'drops no entry after the given index'({ store, reopen }) {
    await begin(store);
    await written(store, run(1, 30));
    await snapshot(store, at(28), 'many');
    store.compact(15);
    await closeStore(store);
    const base = follows(await openStore(await reopen()), 28, 30);
    check(base.index <= 15, `entries up to ${base.index} are gone`);
  },

  async 'keeps term, vote and known stores'({ store, reopen }) {
    await begin(store);
    store.remember('s2', 'store-2');
    await written(store, [vote(1, 3, 's2'), ...run(1, 30, { number: 2, term: 3 })]);
    await snapshot(store, at(30, 3), 'all');
    store.compact(30);
    await closeStore(store);
    const found = await openStore(await reopen());
    follows(found, 30, 30);
    const { currentTerm, votedFor, knownStores } = found;
    check(currentTerm === 3 && votedFor === 's2', `term ${currentTerm}, vote ${votedFor}`);
    check(knownStores.s2 === 'store-2', 'the known store is kept');
  },

  async 'keeps entries that replaced others'({ store, reopen }) {
    await begin(store);
    await written(store, run(1, 20));
    await written(store, run(12, 30, { number: 21, term: 2 }));
    await snapshot(store, at(20, 2), 'twenty');
    store.compact(20);
    await closeStore(store);
    const found = await openStore(await reopen());
    follows(found, 20, 30);
    check(
      found.entries.every(({ index, term }) => term === (index < 12 ? 1 : 2)),
      'the new entries are kept',
    );
  },

  async 'works repeatedly across restarts'({ store, reopen }) {
    await begin(store);
    let current = store;
    for (let last = 10; last <= 50; last += 10) {
      await written(current, run(last - 9, last, { number: 1 }));
      await snapshot(current, at(last - 2), `up to ${last - 2}`);
      current.compact(last - 4);
      await closeStore(current);
      current = await reopen();
      follows(await openStore(current), last - 2, last);
      check((await content(current, at(last - 2))) === `up to ${last - 2}`, 'the snapshot is read');
    }
  },
};
