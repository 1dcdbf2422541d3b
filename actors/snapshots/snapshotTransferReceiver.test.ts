/** Tests that a received snapshot is committed only if it is complete and valid. */
import { describe, expect, it, vi } from 'vitest';
import { noConfiguration } from '../../machines/state/configuration.js';
import type { Snapshot } from '../../machines/state/context.js';
import type { LogBase } from '../../machines/state/log.js';
import { type FailingCall, WatchedStore } from '../../testSupport/harnesses/watchedStore.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { memoryStore } from '../store/memoryStore.js';
import { SnapshotDamaged } from './snapshotDecoder.js';
import { encodeSnapshot } from './snapshotFormat.js';
import { SnapshotReceiver } from './snapshotTransfer.js';

const base7: LogBase = { index: 7, term: 2, stampMs: 3 };
const base9: LogBase = { index: 9, term: 2, stampMs: 4 };

/** Encodes a snapshot at `base` with 1,000 bytes of state. */
function bytesOf(base: LogBase, fill = 1): Uint8Array {
  const state = [new Uint8Array(1_000).fill(fill)];
  const content = { base, configuration: noConfiguration, sessions: [], state };
  return Uint8Array.from([...encodeSnapshot(content)].flatMap((chunk) => [...chunk]));
}

function startReceiving({ isSynchronous = false } = {}) {
  const clock = new ManualClock();
  const defer = (run: () => void) => (isSynchronous ? run() : clock.defer(run));
  const store = new WatchedStore(memoryStore({ defer }));
  const stored: [number, number][] = [];
  const installed: Snapshot[] = [];
  const failures: [number, Error][] = [];
  const receiver = new SnapshotReceiver({
    store,
    onChunkStored: ({ index }, offset) => stored.push([index, offset]),
    onSnapshotStored: (snapshot) => void installed.push(snapshot),
    onFailed: ({ index }, error) => failures.push([index, error]),
  });
  /** Delivers the bytes from `from` to `to`, and runs all resulting callbacks. */
  const deliver = (base: LogBase, encoded: Uint8Array, from: number, to: number) => {
    const isLast = to >= encoded.length;
    const bytes = encoded.slice(from, to);
    receiver.store({ type: 'storeChunk', base, offset: from, bytes, isLast });
    clock.settle();
  };
  /** Delivers the whole snapshot in chunks of `size` bytes. */
  const deliverAll = (base: LogBase, encoded: Uint8Array, size: number) => {
    for (let from = 0; from < encoded.length; from += size)
      deliver(base, encoded, from, from + size);
  };
  const readCommitted = (base: LogBase) => store.readSnapshot(base, () => clock.settle());
  return {
    clock,
    store,
    receiver,
    stored,
    installed,
    failures,
    deliver,
    deliverAll,
    readCommitted,
  };
}

describe('receiving a snapshot', () => {
  it('reports the next offset after each chunk, and commits after the last', () => {
    const { store, stored, installed, failures, deliver, readCommitted } = startReceiving();
    const encoded = bytesOf(base7);
    deliver(base7, encoded, 0, 400);
    expect(stored).toEqual([[7, 400]]);
    expect(readCommitted(base7)).toBeUndefined();
    deliver(base7, encoded, 400, 800);
    deliver(base7, encoded, 800, encoded.length);
    expect(stored).toEqual([
      [7, 400],
      [7, 800],
    ]);
    expect(installed).toEqual([{ base: base7, configuration: noConfiguration }]);
    expect(readCommitted(base7)).toEqual(encoded);
    expect([failures.length, store.openSnapshots]).toEqual([0, 0]);
  });

  it('accepts any chunk size', () => {
    const encoded = bytesOf(base7);
    for (const size of [1, 2, 7, 8, 9, 500, encoded.length]) {
      const isSynchronous = size % 2 === 0;
      const { installed, deliverAll, readCommitted } = startReceiving({
        isSynchronous,
      });
      deliverAll(base7, encoded, size);
      expect(installed).toHaveLength(1);
      expect(readCommitted(base7)).toEqual(encoded);
    }
  });

  it('rejects corruption at any offset, and commits nothing', () => {
    const encoded = bytesOf(base7);
    for (const offset of [0, 5, 12, 40, 200, encoded.length - 1]) {
      const { store, installed, failures, deliverAll, readCommitted } = startReceiving();
      deliverAll(base7, encoded.with(offset, encoded[offset]! ^ 0x40), 300);
      expect(failures.map(([index]) => index)).toEqual([7]);
      expect(failures[0]![1]).toBeInstanceOf(SnapshotDamaged);
      expect([installed.length, store.openSnapshots]).toEqual([0, 0]);
      expect(readCommitted(base7)).toBeUndefined();
    }
  });

  it('rejects a truncated snapshot that is marked as complete', () => {
    const { installed, failures, deliver, readCommitted } = startReceiving();
    const truncated = bytesOf(base7).subarray(0, -1);
    deliver(base7, truncated, 0, truncated.length);
    expect([installed.length, failures.length]).toEqual([0, 1]);
    expect(readCommitted(base7)).toBeUndefined();
  });

  it('rejects trailing bytes', () => {
    const { installed, failures, deliver } = startReceiving();
    const longer = Uint8Array.of(...bytesOf(base7), 0);
    deliver(base7, longer, 0, longer.length);
    expect([installed.length, failures.length]).toEqual([0, 1]);
  });

  it('rejects a snapshot whose base differs from the announced one', () => {
    for (const otherBase of [base9, { ...base7, term: 3 }]) {
      const { store, installed, failures, deliverAll, readCommitted } = startReceiving();
      deliverAll(base7, bytesOf(otherBase), 300);
      expect([installed.length, failures.length, store.openSnapshots]).toEqual([0, 1, 0]);
      expect(failures[0]![1]).toBeInstanceOf(SnapshotDamaged);
      expect(readCommitted(base7)).toBeUndefined();
    }
  });

  it('restarts at offset 0, and abandons the previous transfer', () => {
    const { store, installed, failures, deliver, deliverAll, readCommitted } = startReceiving();
    deliver(base7, bytesOf(base7, 1), 0, 400);
    deliverAll(base9, bytesOf(base9, 2), 400);
    expect(installed.map(({ base }) => base.index)).toEqual([9]);
    expect(readCommitted(base9)).toEqual(bytesOf(base9, 2));
    expect([failures.length, store.openSnapshots]).toEqual([0, 0]);
    deliver(base9, bytesOf(base9), 0, 400);
    deliverAll(base9, bytesOf(base9, 3), 300);
    expect(readCommitted(base9)).toEqual(bytesOf(base9, 3));
  });

  it('restarts even while the first chunk of the previous transfer is in flight', () => {
    const { clock, store, receiver, stored, installed, deliver } = startReceiving();
    const type = 'storeChunk';
    const bytes = bytesOf(base7).slice(0, 100);
    receiver.store({ type, base: base7, offset: 0, bytes, isLast: false });
    clock.turn();
    const encoded = bytesOf(base9);
    deliver(base9, encoded, 0, encoded.length);
    expect([stored, installed.length, store.openSnapshots]).toEqual([[], 1, 0]);
  });

  const failing: readonly FailingCall[] = ['createSnapshot', 'write', 'commit'];
  it.each(failing)('reports a failed %s once, cleans up, and can restart', (call) => {
    const { store, installed, failures, deliver, readCommitted } = startReceiving();
    const encoded = bytesOf(base7);
    store.failing.add(call);
    deliver(base7, encoded, 0, encoded.length);
    expect(failures).toEqual([[7, new Error(`${call} failed`)]]);
    expect([installed.length, store.openSnapshots]).toEqual([0, 0]);
    expect(readCommitted(base7)).toBeUndefined();
    store.failing.clear();
    deliver(base7, encoded, 0, encoded.length);
    expect(installed).toHaveLength(1);
  });

  it('ignores further chunks of a failed transfer', () => {
    const { store, installed, failures, deliver } = startReceiving();
    const encoded = bytesOf(base7);
    deliver(base7, encoded.with(0, 0), 0, 400);
    deliver(base7, encoded, 400, encoded.length);
    expect([installed.length, failures.length, store.openSnapshots]).toEqual([0, 1, 0]);
  });

  it('can be stopped at any tick, without open files or notifications', () => {
    const encoded = bytesOf(base7);
    for (let turns = 0; turns < 6; turns++) {
      const { clock, store, receiver, installed, failures } = startReceiving();
      const type = 'storeChunk';
      receiver.store({ type, base: base7, offset: 0, bytes: encoded, isLast: true });
      for (let turn = 0; turn < turns; turn++) clock.turn();
      const before = installed.length;
      receiver.stop();
      clock.settle();
      expect([installed.length, failures.length, store.openSnapshots]).toEqual([before, 0, 0]);
    }
  });
});

it.each(['creation', 'write', 'commit'])(
  'a transfer that ends at its %s ignores late results and chunks',
  (stage) => {
    const { store, receiver, stored, failures, deliver } = startReceiving();
    const create = vi.spyOn(store, 'createSnapshot').mockImplementation(() => {});
    const writer = { write: vi.fn(), commit: vi.fn(), abandon() {} };
    const encoded = bytesOf(base7);
    deliver(base7, encoded, 0, stage === 'commit' ? encoded.length : 400);
    if (stage === 'creation') receiver.stop();
    create.mock.lastCall![1](stage === 'creation' ? new Error('late') : undefined, writer);
    if (stage === 'write') receiver.stop();
    writer.write.mock.lastCall?.[1]();
    writer.commit.mock.lastCall?.[0]();
    writer.write.mockClear();
    deliver(base7, encoded, 400, 800);
    expect([stored, failures, writer.write.mock.calls]).toEqual([[], [], []]);
  },
);

it('a commit that ends after its transfer was replaced does not disturb the new transfer', () => {
  const { store, installed, deliver } = startReceiving();
  const writer = { write: vi.fn(), commit: vi.fn(), abandon() {} };
  vi.spyOn(store, 'createSnapshot').mockImplementationOnce((_, done) => done(undefined, writer));
  deliver(base7, bytesOf(base7), 0, Infinity);
  writer.write.mock.lastCall![1]();
  deliver(base9, bytesOf(base9), 0, 400);
  writer.commit.mock.lastCall![0]();
  deliver(base9, bytesOf(base9), 400, Infinity);
  expect(installed).toMatchObject([{ base: base9 }]);
});
