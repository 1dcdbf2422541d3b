import { describe, expect, it } from 'vitest';
import type { LogBase } from '../../../machines/state/log.js';
import { firstSegment, secondSegment, WalHarness } from '../../testSupport/walHarness.fixture.js';
import { nonZeroBytes } from '../../testSupport/walHistory.fixture.js';
import type { SnapshotWriter } from '../logStore.js';
import { StoreDamaged } from '../logStore.js';
import { segmentName } from './walFormat.js';
import { snapshotFileName } from './walSnapshotName.js';

const baseAt = (index: number, term = 1): LogBase => ({ index, term, stampMs: 0 });
const diskError = (code: string): Error => Object.assign(new Error(code), { code });

/** Returns a harness with `count` entries, two per segment. */
function harnessWithEntries(count: number): WalHarness {
  const harness = new WalHarness();
  for (let i = 0; i < count; i++) {
    harness.append(1_500);
    harness.run();
  }
  harness.events.length = 0;
  harness.operations.length = 0;
  return harness;
}

function filesOf(harness: WalHarness): string[] {
  let files: readonly string[] = [];
  harness.disk.list((_error, names) => {
    files = names;
  });
  harness.run();
  return files.filter((name) => name !== 'identity');
}

const removals = (harness: WalHarness): string[] =>
  harness.operations.filter((name) => name.startsWith('sync'));

describe('compaction', () => {
  it('deletes the oldest segments one at a time', () => {
    const harness = harnessWithEntries(8);
    expect(filesOf(harness).length).toBe(5);
    harness.snapshot(6);
    harness.operations.length = 0;
    harness.store.compact(6);
    for (const number of [1, 2, 3]) {
      expect(removals(harness).length).toBe(number);
      expect(removals(harness).at(-1)).toBe(`sync ${segmentName(number)}`);
      harness.step();
    }
    harness.run();
    expect(filesOf(harness)).toEqual([snapshotFileName(baseAt(6)), segmentName(4), segmentName(5)]);
    harness.crash();
    expect(harness.recoveredIndexes).toEqual([7, 8]);
  });

  it('keeps a segment with an entry that is not covered', () => {
    const harness = harnessWithEntries(8);
    harness.snapshot(7);
    for (const index of [0, 1, 3]) harness.store.compact(index);
    harness.run();
    expect(filesOf(harness)).not.toContain(firstSegment);
    expect(filesOf(harness)).toContain(secondSegment);
    harness.crash();
    expect(harness.recoveredIndexes).toEqual([4, 5, 6, 7, 8]);
  });

  it('deletes older snapshots although the whole log is kept', () => {
    const harness = harnessWithEntries(4);
    const segments = filesOf(harness);
    for (const index of [2, 4]) harness.snapshot(index);
    harness.store.compact(0);
    harness.run();
    expect(filesOf(harness)).toEqual([snapshotFileName(baseAt(4)), ...segments]);
  });

  it('deletes only what a committed snapshot covers', () => {
    const harness = harnessWithEntries(8);
    harness.store.compact(8);
    harness.run();
    harness.snapshot(3);
    harness.store.compact(8);
    harness.run();
    expect(filesOf(harness)).toContain(secondSegment);
    expect(filesOf(harness)).not.toContain(firstSegment);
  });

  it('waits until the next segment begins with a durable checkpoint', () => {
    const harness = harnessWithEntries(2);
    harness.snapshot(2);
    harness.append(1_500);
    // The first segment is closed; the batch is written to the second but not yet synced.
    for (let i = 0; i < 2; i++) harness.step();
    harness.store.compact(2);
    expect(harness.operations).not.toContain(`sync ${firstSegment}`);
    harness.run();
    expect(filesOf(harness)).not.toContain(firstSegment);
    expect(harness.recoveredIndexes).toEqual([3]);
  });

  it('removes older snapshots', () => {
    const harness = harnessWithEntries(6);
    for (const index of [2, 3, 5]) harness.snapshot(index);
    expect(filesOf(harness).filter((name) => name.startsWith('snapshot')).length).toBe(3);
    harness.store.compact(2);
    harness.run();
    const remaining = filesOf(harness).filter((name) => name.startsWith('snapshot'));
    expect(remaining).toEqual([snapshotFileName(baseAt(5))]);
  });

  it('is retried after a deletion fails for lack of space', () => {
    const harness = harnessWithEntries(6);
    harness.snapshot(4);
    harness.fault = (_kind, file) => (file === firstSegment ? diskError('ENOSPC') : undefined);
    harness.store.compact(4);
    harness.run();
    expect(filesOf(harness)).toContain(firstSegment);
    harness.fault = () => undefined;
    harness.store.compact(4);
    harness.run();
    expect([filesOf(harness).includes(firstSegment), harness.events]).toEqual([
      false,
      ['snapshot 4'],
    ]);
  });

  it('stops the store on a disk error', () => {
    const harness = harnessWithEntries(6);
    harness.snapshot(4);
    harness.fault = (_kind, file) => (file === firstSegment ? diskError('EIO') : undefined);
    harness.store.compact(4);
    harness.run();
    expect(harness.events).toEqual(['snapshot 4', 'EIO']);
    expect(filesOf(harness)).toContain(secondSegment);
  });

  it('stops when the store is closed', () => {
    const harness = harnessWithEntries(6);
    harness.snapshot(4);
    harness.store.compact(4);
    let isClosed = false;
    harness.store.close(() => {
      isClosed = true;
    });
    expect(isClosed).toBe(false);
    harness.run();
    expect(isClosed).toBe(true);
    expect(filesOf(harness)).toContain(secondSegment);
  });
});

describe('a snapshot that cannot be written', () => {
  /** Tries to write a snapshot, and returns the error message (or undefined) of each step. */
  function trySnapshot(harness: WalHarness, length = 300): (string | undefined)[] {
    const errors: (string | undefined)[] = [];
    const recordError = (error: Error | undefined): void => {
      errors.push(error?.message);
    };
    harness.store.createSnapshot(baseAt(3), (error, writer: SnapshotWriter | undefined) => {
      recordError(error);
      writer?.write(nonZeroBytes(length), (writeError) => {
        recordError(writeError);
        writer.commit(recordError);
      });
    });
    harness.run();
    return errors;
  }

  for (const kind of ['write', 'sync'] as const)
    it(`leaves no file and does not affect the log when a ${kind} fails`, () => {
      const harness = harnessWithEntries(3);
      const filesBefore = filesOf(harness);
      harness.fault = (operation, file) =>
        operation === kind && file.endsWith('part') ? diskError('EIO') : undefined;
      expect(trySnapshot(harness)).toContain('EIO');
      expect(filesOf(harness)).toEqual(filesBefore);
      harness.append(10);
      harness.run();
      expect(harness.events).toEqual([4]);
      harness.fault = () => undefined;
      expect(trySnapshot(harness)).toEqual([undefined, undefined, undefined]);
    });

  it('reports a lack of space', () => {
    const harness = harnessWithEntries(3);
    const filesBefore = filesOf(harness);
    harness.disk.capacityBytes = harness.fileSizes().reduce((sum, size) => sum + size, 100);
    expect(trySnapshot(harness)[1]).toContain('no space is left');
    expect(filesOf(harness)).toEqual(filesBefore);
    expect(trySnapshot(harness, 100)).toEqual([undefined, undefined, undefined]);
  });

  it('is removed when the store is opened again', () => {
    const harness = harnessWithEntries(3);
    harness.store.createSnapshot(baseAt(3), (_error, writer) =>
      writer.write(nonZeroBytes(300), () => {}),
    );
    harness.run();
    expect(filesOf(harness).filter((name) => name.endsWith('.part')).length).toBe(1);
    harness.reopen();
    expect(filesOf(harness).filter((name) => name.endsWith('.part'))).toEqual([]);
  });
});

describe('a folder with missing files', () => {
  /** Returns a harness whose first segments were deleted by compaction. */
  function compactedHarness(): WalHarness {
    const harness = harnessWithEntries(8);
    harness.snapshot(6);
    harness.store.compact(6);
    harness.run();
    return harness;
  }

  function openErrorWithout(harness: WalHarness, ...missing: string[]): string {
    for (const name of missing) harness.disk.remove(name, () => {});
    harness.run();
    const filesBefore = filesOf(harness);
    const error = harness.reopen();
    expect(error).toBeInstanceOf(StoreDamaged);
    expect(filesOf(harness)).toEqual(filesBefore);
    return (error as Error).message;
  }

  it('is rejected without the snapshot', () => {
    const message = openErrorWithout(compactedHarness(), snapshotFileName(baseAt(6)));
    const file = `bench/${segmentName(3)}, byte 0: the file is missing`;
    expect(message).toContain(
      `${file}, and no snapshot covers its entries (there is none). Keep a copy`,
    );
  });

  it('is rejected if the remaining snapshot is too old', () => {
    const harness = harnessWithEntries(8);
    for (const index of [3, 6]) harness.snapshot(index);
    expect(
      openErrorWithout(
        harness,
        firstSegment,
        secondSegment,
        segmentName(3),
        snapshotFileName(baseAt(6)),
      ),
    ).toContain(
      `${segmentName(3)}, byte 0: the file is missing, and no snapshot covers its entries ` +
        '(the newest ends at 3)',
    );
  });

  it('is rejected without a middle segment, or without any segment', () => {
    const harness = harnessWithEntries(8);
    harness.snapshot(8);
    expect(openErrorWithout(harness, segmentName(3))).toContain(
      `${segmentName(3)}, byte 0: the file is`,
    );
    const withoutSegments = compactedHarness();
    const segments = filesOf(withoutSegments).filter((name) => name.startsWith('wal'));
    expect(openErrorWithout(withoutSegments, ...segments)).toContain(
      'the bootstrap batch is missing',
    );
    const onlySpare = compactedHarness();
    expect(openErrorWithout(onlySpare, segmentName(4))).toContain(
      'the checkpoint batch is missing',
    );
  });

  it('is rejected without its identity, even if only a snapshot is left', () => {
    const harness = compactedHarness();
    const segments = filesOf(harness).filter((name) => name.startsWith('wal'));
    expect(openErrorWithout(harness, 'identity', ...segments)).toContain(
      'although there is a snapshot',
    );
  });

  it('is rejected without the snapshot that its log starts after', () => {
    const harness = harnessWithEntries(1);
    harness.snapshot(9, 2);
    const write = { currentTerm: 2, votedFor: undefined, isVote: true, entries: [] };
    harness.store.append({ number: 2, ...write, base: baseAt(9, 2) });
    harness.run();
    expect(openErrorWithout(harness, snapshotFileName(baseAt(9, 2)))).toContain(
      `${snapshotFileName(baseAt(9, 2))}, byte 0: the file is missing, and no snapshot`,
    );
  });
});
