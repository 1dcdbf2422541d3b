/** Tests that the sender serves the latest chunk request and leaves no reader open. */
import { describe, expect, it, vi } from 'vitest';
import { noConfiguration } from '../../machines/state/configuration.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';
import type { InstallSnapshotRequest } from '../../machines/state/messages.js';
import { WatchedStore } from '../../testSupport/harnesses/watchedStore.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { slow } from '../../testSupport/sampling.js';
import { memoryStore } from '../store/memoryStore.js';
import { encodeSnapshot } from './snapshotFormat.js';
import { SnapshotSender } from './snapshotTransfer.js';

const base7: LogBase = { index: 7, term: 2, stampMs: 3 };
const base9: LogBase = { index: 9, term: 2, stampMs: 3 };

/** The statechart's request for the chunk of `base` at `offset`. */
function request(base: LogBase, offset: number): InstallSnapshotRequest {
  const type = 'InstallSnapshotRequest';
  const bytes = new Uint8Array(0);
  return { type, from: 'S1', atMs: 0, term: 4, base, offset, bytes, isLast: false, sentMs: 5 };
}

/** Returns a snapshot of exactly `length` bytes. */
function snapshotOf(base: LogBase, length: number): number[] {
  const encode = (stateBytes: number) => {
    const state = [new Uint8Array(stateBytes).fill(base.index)];
    const content = { base, configuration: noConfiguration, sessions: [], state };
    return [...encodeSnapshot(content)].flatMap((frame) => [...frame]);
  };
  return encode(1 + length - encode(1).length);
}

const bytes7 = snapshotOf(base7, 1_000);
const bytes9 = snapshotOf(base9, 500);

/** Stores snapshots at index 7 and 9. Chunks are 400 bytes. */
function startSending({ isSynchronous = false, stored7 = bytes7 } = {}) {
  const clock = new ManualClock();
  const defer = (run: () => void) => (isSynchronous ? run() : clock.defer(run));
  const store = new WatchedStore(memoryStore({ defer }));
  const settle = () => clock.settle();
  store.putSnapshot(base7, [Uint8Array.from(stored7)], settle);
  store.putSnapshot(base9, [Uint8Array.from(bytes9)], settle);
  const sent: [ServerId, number, number[], boolean][] = [];
  const failures: string[] = [];
  const sender = new SnapshotSender({
    store,
    chunkBytesMax: 400,
    send: (to, { offset, bytes, isLast }) => sent.push([to, offset, [...bytes], isLast]),
    onFailed: ({ message }) => failures.push(message),
  });
  const requestChunk = (to: ServerId, base: LogBase, offset: number) =>
    sender.send({ type: 'sendChunk', to, message: request(base, offset) });
  return { clock, store, sender, sent, failures, requestChunk };
}

describe('sending a snapshot', () => {
  it('sends the bytes at the requested offset, and marks the last chunk', () => {
    for (const isSynchronous of [false, true]) {
      const { clock, store, sent, requestChunk } = startSending({ isSynchronous });
      for (const offset of [0, 400, 800]) {
        requestChunk('S2', base7, offset);
        clock.settle();
      }
      expect(sent).toEqual([
        ['S2', 0, bytes7.slice(0, 400), false],
        ['S2', 400, bytes7.slice(400, 800), false],
        ['S2', 800, bytes7.slice(800), true],
      ]);
      expect(store.openSnapshots).toBe(1);
    }
  });

  it('marks a full chunk as the last if it ends the snapshot', () => {
    const { clock, sent, requestChunk } = startSending();
    requestChunk('S2', base9, 100);
    clock.settle();
    expect(sent).toEqual([['S2', 100, bytes9.slice(100), true]]);
  });

  it('sends only the latest of several overlapping requests', () => {
    const { clock, sent, requestChunk } = startSending();
    requestChunk('S2', base7, 0);
    requestChunk('S2', base7, 400);
    clock.settle();
    expect(sent).toEqual([['S2', 400, bytes7.slice(400, 800), false]]);
    requestChunk('S2', base7, 800);
    requestChunk('S2', base7, 400); // the follower asked for an earlier offset
    clock.settle();
    expect(sent.slice(1)).toEqual([['S2', 400, bytes7.slice(400, 800), false]]);
  });

  it('starts again for a follower that has lost its chunks', () => {
    const { clock, sent, failures, requestChunk } = startSending();
    const offsets = [0, 400, 0, 400, 800];
    for (const offset of offsets) {
      requestChunk('S2', base7, offset);
      clock.settle();
    }
    expect([sent.map(([, offset]) => offset), failures]).toEqual([offsets, []]);
  });

  it('serves each follower independently', () => {
    const { clock, store, sent, requestChunk, sender } = startSending();
    requestChunk('S2', base7, 0);
    requestChunk('S3', base9, 400);
    clock.settle();
    expect(sent).toEqual([
      ['S2', 0, bytes7.slice(0, 400), false],
      ['S3', 400, bytes9.slice(400), true],
    ]);
    expect(store.openSnapshots).toBe(2);
    sender.end('S2');
    expect(store.openSnapshots).toBe(1);
  });

  it('keeps reading an open snapshot after the store has deleted it', () => {
    const { clock, store, sent, requestChunk } = startSending();
    requestChunk('S2', base7, 0);
    clock.settle();
    store.compact(9);
    requestChunk('S2', base7, 400);
    clock.settle();
    expect(sent).toHaveLength(2);
  });

  it('closes the previous snapshot when another is requested', () => {
    const { clock, store, sent, requestChunk } = startSending();
    requestChunk('S2', base7, 0);
    clock.settle();
    requestChunk('S2', base9, 0);
    clock.settle();
    expect(sent.at(-1)).toEqual(['S2', 0, bytes9.slice(0, 400), false]);
    expect(store.openSnapshots).toBe(1);
  });

  it('can be ended at any tick, without further messages, open files or errors', () => {
    for (const end of ['end', 'stop'] as const) {
      for (let turns = 0; turns < 6; turns++) {
        const { clock, store, sender, sent, failures, requestChunk } = startSending();
        requestChunk('S2', base7, 0);
        for (let turn = 0; turn < turns; turn++) clock.turn();
        const before = sent.length;
        sender[end]('S2');
        clock.settle();
        expect([sent.length, failures.length, store.openSnapshots]).toEqual([before, 0, 0]);
      }
    }
  });

  it('reports a failed open or read, closes the reader, and can be retried', () => {
    for (const call of ['openSnapshot', 'read'] as const) {
      const { clock, store, sent, failures, requestChunk } = startSending();
      store.failing.add(call);
      requestChunk('S2', base7, 0);
      clock.settle();
      expect(failures).toEqual([`${call} failed`]);
      expect([sent.length, store.openSnapshots]).toEqual([0, 0]);
      store.failing.clear();
      requestChunk('S2', base7, 0);
      clock.settle();
      expect(sent).toHaveLength(1);
    }
  });

  it('reports damage anywhere instead of sending the last chunk, wherever it resumes', slow, () => {
    const damaged = [
      ...bytes7.map((byte, offset) => bytes7.with(offset, byte ^ 1)),
      ...bytes7.map((_, length) => bytes7.slice(0, length)),
      [...bytes7, 0],
      bytes9,
    ];
    for (const stored7 of damaged) {
      for (const offsets of [[0, 400, 800], [800]]) {
        const { clock, store, sent, failures, requestChunk } = startSending({ stored7 });
        for (const offset of offsets) {
          requestChunk('S2', base7, offset);
          clock.settle();
        }
        expect(failures[0]).toContain('the snapshot is damaged');
        expect([sent.some(([, , , isLast]) => isLast), store.openSnapshots]).toEqual([false, 0]);
      }
    }
  });

  it('reports a missing snapshot', () => {
    const { clock, sent, failures, requestChunk } = startSending();
    requestChunk('S2', { index: 8, term: 2, stampMs: 3 }, 0);
    clock.settle();
    expect(sent).toEqual([]);
    expect(failures).toHaveLength(1);
  });

  it('does not report a failure after the transfer has ended', () => {
    for (const call of ['openSnapshot', 'read'] as const) {
      const { clock, store, sender, failures, requestChunk } = startSending();
      store.failing.add(call);
      requestChunk('S2', base7, 0);
      if (call === 'read') clock.turn();
      sender.end('S2');
      clock.settle();
      expect([failures, store.openSnapshots]).toEqual([[], 0]);
    }
  });
});

it('sends nothing of a file that is truncated while it is open', () => {
  const { store, sent, failures, requestChunk } = startSending();
  store.openSnapshot = (_, onOpened) =>
    onOpened(undefined, {
      length: 1_000,
      read: (_offset, _length, done) => done(undefined, new Uint8Array()),
      close() {},
    });
  requestChunk('S2', base7, 0);
  expect([sent, failures]).toEqual([[], [expect.stringContaining('truncated')]]);
});

it('opens the file once, and verifies it anew when the transfer restarts', () => {
  const { store, sent, failures, requestChunk } = startSending();
  const file = Uint8Array.from(bytes7);
  const open = vi.spyOn(store, 'openSnapshot').mockImplementation((_, onOpened) =>
    onOpened(undefined, {
      length: file.length,
      read: (offset, length, done) => done(undefined, file.slice(offset, offset + length)),
      close() {},
    }),
  );
  for (const offset of [0, 400, 0, 400, 800, 1_000]) requestChunk('S2', base7, offset);
  expect([sent.at(-1), failures, open.mock.calls.length]).toEqual([['S2', 1_000, [], true], [], 1]);
  file[20]! ^= 1;
  requestChunk('S2', base7, 0);
  expect(failures).toEqual([expect.stringContaining('damaged')]);
});
