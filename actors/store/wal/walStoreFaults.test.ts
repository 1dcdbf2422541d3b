import { describe, expect, it, vi } from 'vitest';
import { WalHarness } from '../../testSupport/walHarness.fixture.js';

describe('a disk that fails', () => {
  for (const kind of ['write', 'sync'] as const) {
    it(`stops the store permanently when a ${kind} fails`, () => {
      const harness = new WalHarness();
      harness.append(10);
      harness.run();
      harness.operations.length = 0;
      harness.fault = (operation) =>
        operation === kind ? new Error('the disk failed') : undefined;
      harness.append(10);
      harness.append(10);
      harness.run();
      harness.fault = () => undefined;
      harness.append(10);
      harness.store.remember('s2', 'store-2');
      harness.run();
      expect(harness.events).toEqual([1, 'the disk failed']);
      expect(harness.operations.filter((name) => name.startsWith(kind)).length).toBe(1);
    });
  }

  it('is reported to a listener that is set later', () => {
    const harness = new WalHarness();
    harness.fault = () => new Error('the disk failed');
    harness.append(10);
    harness.run();
    const errors: string[] = [];
    const failed = (error: Error): number => errors.push(error.message);
    harness.store.listen({ persisted: () => {}, failed, room: () => {} });
    expect(errors).toEqual(['the disk failed']);
  });

  it('does not block closing', () => {
    const harness = new WalHarness();
    harness.fault = () => new Error('the disk failed');
    harness.append(10);
    harness.append(10);
    let isClosed = false;
    harness.store.close(() => {
      isClosed = true;
    });
    harness.run();
    expect(isClosed).toBe(true);
  });
});

describe('an entry that cannot be encoded', () => {
  it('stops the store before any of its bytes are written', () => {
    const harness = new WalHarness();
    harness.append(10);
    harness.run();
    harness.append(10);
    harness.appendUnencodable();
    harness.append(10);
    harness.run();
    expect(harness.events).toEqual([1, expect.stringContaining('0.5')]);
    expect(harness.recoveredIndexes).toEqual([1, 2]);
  });

  it('is reported once, even if the disk fails afterwards', () => {
    const harness = new WalHarness();
    harness.append(10);
    harness.appendUnencodable();
    harness.fault = () => new Error('the disk failed');
    harness.run();
    expect(harness.events).toEqual([expect.stringContaining('0.5')]);
  });
});

it.each(['createSnapshot', 'openSnapshot'] as const)('`%s` fails on a closed store', (method) => {
  const [harness, done] = [new WalHarness(), vi.fn()];
  harness.store.close(() => {});
  harness.run();
  harness.store[method]({ index: 1, term: 1, stampMs: 0 }, done);
  expect(done.mock.calls).toEqual([[new Error('bench: the store is not open'), undefined]]);
});

it('reports the space of its disk, if the disk knows it', () => {
  const [{ store, disk }, done] = [new WalHarness(), vi.fn()];
  store.space!(done);
  Object.assign(disk, { space: (report: typeof done) => report({ freeBytes: 1 }) });
  store.space!(done);
  expect(done.mock.calls).toEqual([[undefined], [{ freeBytes: 1 }]]);
});

it('fails once when its folder is lost, and stops watching when it closes', () => {
  const [harness, stopWatching] = [new WalHarness(), vi.fn()];
  const whenLost = vi.fn((_onLost: (error: Error) => void) => stopWatching);
  Object.assign(harness.disk, { whenLost });
  harness.reopen();
  harness.append(10);
  for (const message of ['lost', 'lost again']) whenLost.mock.lastCall![0](new Error(message));
  harness.store.close(() => harness.events.push('closed'));
  harness.run();
  expect([harness.events, stopWatching.mock.calls]).toEqual([['lost', 'closed'], [[]]]);
});
