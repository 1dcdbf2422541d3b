/** Tests that taking a snapshot is incremental, atomic and cancellable. */
import { describe, expect, it } from 'vitest';
import { noConfiguration } from '../../machines/state/configuration.js';
import type { Snapshot } from '../../machines/state/context.js';
import { type FailingCall, WatchedStore } from '../../testSupport/harnesses/watchedStore.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { SnapshotContent } from '../applying/snapshotContent.js';
import { memoryStore } from '../store/memoryStore.js';
import { LocalSnapshots } from './localSnapshot.js';
import { encodeSnapshot } from './snapshotFormat.js';

const sliceBytes = 64 * 1024;

/** Creates a localSnapshots, and a state generator that counts the slices pulled from it. */
function startTaking({ isSynchronous = false, dueBytes = 0 } = {}) {
  const clock = new ManualClock();
  const defer = (run: () => void) => (isSynchronous ? run() : clock.defer(run));
  const store = new WatchedStore(memoryStore({ defer }));
  const taken: [Snapshot, number][] = [];
  const failures: string[] = [];
  const localSnapshots = new LocalSnapshots({
    store,
    clock,
    dueBytes: () => dueBytes,
    onTaken: (snapshot, bytes) => taken.push([snapshot, bytes]),
    onFailed: ({ message }) => failures.push(message),
  });
  const pulled = { slices: 0 };
  const contentOf = (index: number, slices: number, bytes = sliceBytes): SnapshotContent => ({
    base: { index, term: 2, stampMs: 3 },
    configuration: noConfiguration,
    sessions: [],
    state: (function* () {
      for (let i = 0; i < slices; i++) {
        pulled.slices++;
        yield new Uint8Array(bytes).fill(1);
      }
    })(),
  });
  const bytesOf = (index: number) =>
    store.readSnapshot({ index, term: 2, stampMs: 3 }, () => clock.settle());
  return { clock, store, localSnapshots, taken, failures, pulled, contentOf, bytesOf };
}

describe('taking a snapshot', () => {
  it('commits the frozen state and reports its size once', () => {
    const { clock, store, localSnapshots, taken, contentOf, bytesOf } = startTaking();
    localSnapshots.take(contentOf(7, 3, 1_000));
    expect(localSnapshots.isInProgress).toBe(true);
    clock.settle();
    const frames = [...encodeSnapshot(contentOf(7, 3, 1_000))];
    const expected = Uint8Array.from(frames.flatMap((frame) => [...frame]));
    expect(bytesOf(7)).toEqual(expected);
    const base = { index: 7, term: 2, stampMs: 3 };
    expect(taken).toEqual([[{ base, configuration: noConfiguration }, expected.length]]);
    expect([localSnapshots.isInProgress, store.openSnapshots]).toEqual([false, 0]);
  });

  it('pulls at most one slice of the state per tick, however fast the disk is', () => {
    for (const isSynchronous of [false, true]) {
      const { clock, localSnapshots, taken, pulled, contentOf } = startTaking({
        isSynchronous,
      });
      localSnapshots.take(contentOf(7, 20));
      let turns = 0;
      for (; taken.length === 0 && turns < 1_000; turns++) {
        const before = pulled.slices;
        clock.turn();
        expect(pulled.slices - before).toBeLessThanOrEqual(1);
      }
      expect(pulled.slices).toBe(20);
      expect(turns).toBeGreaterThanOrEqual(20);
    }
  });

  it('catches up with a growing log in parts of at most 2 MiB, and writes the same bytes', () => {
    const options = { isSynchronous: true, dueBytes: 40 * sliceBytes };
    const { clock, localSnapshots, pulled, contentOf, bytesOf } = startTaking(options);
    localSnapshots.take(contentOf(7, 43));
    const counts = [pulled.slices];
    for (let turn = 0; turn < 3; turn++) {
      clock.turn();
      counts.push(pulled.slices);
    }
    expect(counts).toEqual([32, 40, 41, 42]);
    clock.settle();
    expect(Buffer.concat([...encodeSnapshot(contentOf(7, 43))]).equals(bytesOf(7)!)).toBe(true);
  });

  const failing: readonly FailingCall[] = ['createSnapshot', 'write', 'commit'];
  it.each(failing)('keeps the previous snapshot if %s fails, and can be retried', (call) => {
    const { clock, store, localSnapshots, taken, failures, contentOf, bytesOf } = startTaking();
    localSnapshots.take(contentOf(7, 1, 1_000));
    clock.settle();
    const before = bytesOf(7);
    store.failing.add(call);
    localSnapshots.take(contentOf(7, 2, 1_000));
    clock.settle();
    expect(failures).toEqual([`${call} failed`]);
    expect([localSnapshots.isInProgress, taken.length, store.openSnapshots]).toEqual([false, 1, 0]);
    expect(bytesOf(7)).toEqual(before);
    store.failing.clear();
    localSnapshots.take(contentOf(8, 1, 1_000));
    clock.settle();
    expect(taken.map(([{ base }]) => base.index)).toEqual([7, 8]);
  });

  it('discards the partial snapshot if a later write fails', () => {
    const { clock, store, localSnapshots, taken, failures, contentOf, bytesOf } = startTaking();
    localSnapshots.take(contentOf(7, 9));
    while (store.chunkCount < 4) clock.turn();
    store.failing.add('write');
    clock.settle();
    expect(failures).toEqual(['write failed']);
    expect([taken.length, store.openSnapshots]).toEqual([0, 0]);
    expect(bytesOf(7)).toBeUndefined();
  });

  it('fails and is abandoned if the state machine throws', () => {
    const { clock, store, localSnapshots, failures, contentOf, bytesOf } = startTaking();
    const state = (function* () {
      yield new Uint8Array(sliceBytes);
      throw new Error('the view is broken');
    })();
    localSnapshots.take({ ...contentOf(7, 0), state });
    clock.settle();
    expect(failures).toEqual(['the view is broken']);
    expect([localSnapshots.isInProgress, store.openSnapshots]).toEqual([false, 0]);
    expect(bytesOf(7)).toBeUndefined();
  });

  it('can be stopped at any tick, without further writes, open files or notifications', () => {
    for (let turns = 0; turns < 14; turns++) {
      const { clock, store, localSnapshots, taken, failures, contentOf } = startTaking();
      localSnapshots.take(contentOf(7, 3));
      for (let turn = 0; turn < turns; turn++) clock.turn();
      const before = [taken.length, store.chunkCount, 0, 0];
      localSnapshots.stop();
      clock.settle();
      expect([taken.length, store.chunkCount, failures.length, store.openSnapshots]).toEqual(
        before,
      );
      expect(clock.timers).toBe(0);
    }
  });
});

describe('a snapshot in progress', () => {
  it('counts as failing only after 30 s without progress', () => {
    const { clock, localSnapshots, contentOf } = startTaking();
    clock.stall(30_000);
    localSnapshots.take(contentOf(7, 1));
    clock.stall(29_999);
    expect(localSnapshots.isFailing).toBe(false);
    clock.stall(1);
    expect(localSnapshots.isFailing).toBe(true);
    clock.turn();
    expect(localSnapshots.isFailing).toBe(false);
  });

  it('releases its view if it fails, and counts as failing until one succeeds', () => {
    const { clock, store, localSnapshots, contentOf, pulled } = startTaking();
    const content = contentOf(7, 9);
    localSnapshots.take(content);
    while (pulled.slices === 0) clock.turn();
    store.failing.add('write');
    clock.settle();
    expect([[...content.state].length, localSnapshots.isFailing]).toEqual([0, true]);
    store.failing.clear();
    localSnapshots.take(contentOf(8, 0));
    clock.settle();
    expect(localSnapshots.isFailing).toBe(false);
  });

  it('ends a part after 10 ms, however far behind it is', () => {
    const options = { isSynchronous: true, dueBytes: Infinity };
    const { clock, localSnapshots, contentOf, pulled } = startTaking(options);
    clock.monotonicMs = () => 5 * pulled.slices;
    localSnapshots.take(contentOf(7, 9));
    expect(pulled.slices).toBe(2);
  });

  it('hurries only if it is more than a frame behind, and only until it has caught up', () => {
    const frames = [...encodeSnapshot(startTaking().contentOf(7, 2))];
    const counts = [sliceBytes, Buffer.concat(frames.slice(0, -1)).length].map((dueBytes) => {
      const { localSnapshots, contentOf, pulled } = startTaking({ isSynchronous: true, dueBytes });
      localSnapshots.take(contentOf(7, 9));
      return pulled.slices;
    });
    expect(counts).toEqual([0, 2]);
  });
});
