import { describe, expect, it, vi } from 'vitest';
import { firstSegment, secondSegment, WalHarness } from '../../testSupport/walHarness.fixture.js';
import { walStore } from './walStore.js';

describe('opening', () => {
  it('makes an unsynced last batch durable before it calls back', () => {
    const harness = new WalHarness();
    harness.append(10);
    harness.run();
    harness.append(700);
    harness.step();
    harness.disk.kill();
    expect(harness.recoveredIndexes).toEqual([1, 2]);
    harness.crash();
    expect(harness.recoveredIndexes).toEqual([1, 2]);
  });

  it('makes the unsynced header of the spare durable before using it', () => {
    const harness = new WalHarness({ isSpareUnsynced: true });
    harness.disk.kill();
    expect(harness.recoveredIndexes).toEqual([]);
    harness.append(3_500);
    harness.run();
    harness.append(1_500);
    for (let i = 0; i < 2; i++) harness.step();
    harness.disk.crash((file, sector) => file !== secondSegment || sector > 0);
    expect(harness.recoveredIndexes).toEqual([1, 2]);
  });

  it('zeroes a torn batch in the current or the spare segment', () => {
    for (const length of [3_000, 3_500]) {
      const harness = new WalHarness();
      harness.append(700);
      harness.run();
      harness.append(length);
      harness.run();
      harness.append(1_500);
      harness.step();
      harness.disk.crash((_file, sector) => sector % 2 === 0);
      expect(harness.recoveredIndexes).toEqual([1, 2]);
      harness.append(10);
      harness.run();
      harness.crash();
      expect(harness.recoveredIndexes).toEqual([1, 2, 3]);
    }
  });

  it('reports a failed rewrite, and leaves no file open', () => {
    for (const name of [firstSegment, secondSegment]) {
      const harness = new WalHarness();
      harness.append(10);
      harness.run();
      harness.fault = (kind, file) =>
        kind === 'write' && file === name ? new Error('the disk failed') : undefined;
      harness.operations.length = 0;
      expect(harness.reopen()).toEqual(new Error('the disk failed'));
      // Both segments are read; each open and close is also recorded as a read.
      const opened = name === firstSegment ? [firstSegment] : [firstSegment, secondSegment];
      const reads = harness.operations.filter((operation) => operation.startsWith('read wal'));
      expect(reads.length).toBe(2 + 2 * opened.length);
    }
  });

  it('modifies nothing if the log is damaged', () => {
    const harness = new WalHarness();
    harness.append(10);
    harness.append(10);
    harness.run();
    harness.disk.read(firstSegment, (_error, bytes) => {
      harness.disk.replace(firstSegment, bytes.with(700, 1), () => {});
    });
    harness.run();
    harness.operations.length = 0;
    expect(harness.reopen()).toBeInstanceOf(Error);
    expect(harness.operations.filter((name) => !name.startsWith('read'))).toEqual([]);
  });

  it('rejects invalid segment sizes', () => {
    const { disk } = new WalHarness();
    for (const bytes of [0, -1, 2_047, 4_096.5, Number.NaN])
      expect(() => walStore({ disk, segmentBytes: bytes })).toThrow(RangeError);
  });
});

it.each(['list', 'read', 'remove', 'open'] as const)(
  'opening fails if the disk cannot %s, and the next attempt finds the log',
  (method) => {
    const [harness, error] = [new WalHarness(), new Error('EIO')];
    harness.append(10);
    harness.store.createSnapshot({ index: 1, term: 1, stampMs: 0 }, () => {});
    harness.run();
    vi.spyOn(harness.disk, method).mockImplementationOnce((...args: any[]) => args.at(-1)(error));
    expect(harness.reopen()).toBe(error);
    expect(harness.recoveredIndexes).toEqual([1]);
  },
);
