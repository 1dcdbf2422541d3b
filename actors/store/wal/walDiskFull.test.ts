import { describe, expect, it } from 'vitest';
import { SectorDisk } from '../../../sim/disks/disk.js';
import { firstSegment, secondSegment, WalHarness } from '../../testSupport/walHarness.fixture.js';
import { identity } from '../../testSupport/walHistory.fixture.js';
import type { Recovered } from '../logStore.js';
import { walStore } from './walStore.js';

const thirdSegment = 'wal-0000000003.log';
const diskError = (code = 'ENOSPC'): Error =>
  Object.assign(new Error('no space is left'), { code });

/** Returns a harness that is filling its second segment and has no space for a third. */
function harnessWithoutSpare(code?: string): WalHarness {
  const harness = new WalHarness();
  harness.append(3_300);
  harness.run();
  harness.fault = (_kind, file) => (file > secondSegment ? diskError(code) : undefined);
  harness.append(1_000);
  harness.run();
  return harness;
}

describe('a disk without space for another segment', () => {
  for (const code of ['ENOSPC', 'EDQUOT', 'EFBIG', 'EMFILE'])
    it(`is reported at once, while term and vote are still writable: ${code}`, () => {
      const harness = harnessWithoutSpare(code);
      expect(harness.events).toEqual([1, 2, 'no room']);
      harness.append(10);
      harness.run();
      expect(harness.events).toEqual([1, 2, 'no room', 3]);
    });

  it('is not retried until findRoom is called', () => {
    const harness = harnessWithoutSpare();
    for (let i = 0; i < 5; i++) harness.append(10);
    harness.run();
    expect(harness.operations.filter((name) => name.endsWith(thirdSegment)).length).toBe(1);
  });

  it('queues the writes that do not fit, in order, until there is space', () => {
    const harness = harnessWithoutSpare();
    for (const length of [3_000, 10, 3_000, 10]) harness.append(length);
    harness.run();
    expect(harness.events).toEqual([1, 2, 'no room']);
    harness.fault = () => undefined;
    harness.store.findRoom();
    harness.run();
    expect(harness.events.slice(3)).toEqual(['room', 4, 6]);
    expect(harness.recoveredIndexes).toEqual([1, 2, 3, 4, 5, 6]);
  });

  it('is reported once for each call of findRoom', () => {
    const harness = harnessWithoutSpare();
    harness.events.length = 0;
    for (let i = 0; i < 2; i++) {
      harness.store.findRoom();
      harness.run();
    }
    expect(harness.events).toEqual(['no room', 'no room']);
    harness.fault = () => undefined;
    for (let i = 0; i < 2; i++) {
      harness.store.findRoom();
      harness.run();
    }
    expect(harness.events).toEqual(['no room', 'no room', 'room', 'room']);
  });

  it('is reported to a listener that is set later', () => {
    const harness = harnessWithoutSpare();
    const reports: boolean[] = [];
    harness.store.listen({
      persisted: () => {},
      failed: () => {},
      room: (hasSpace) => reports.push(hasSpace),
    });
    expect(reports).toEqual([false]);
  });

  it('does not block closing, and keeps the acknowledged writes', () => {
    const harness = harnessWithoutSpare();
    for (let i = 0; i < 3; i++) harness.append(2_000);
    harness.run();
    let isClosed = false;
    harness.store.close(() => {
      isClosed = true;
    });
    harness.run();
    expect([isClosed, harness.events]).toEqual([true, [1, 2, 'no room', 3]]);
    harness.fault = () => undefined;
    expect(harness.recoveredIndexes).toEqual([1, 2, 3]);
  });

  it('is not assumed while the spare is being created: closing waits for queued writes', () => {
    const harness = new WalHarness({ isSpareUnsynced: true });
    for (let i = 0; i < 2; i++) harness.append(2_000);
    harness.store.close(() => harness.events.push('closed'));
    harness.run();
    expect(harness.events).toEqual([1, 2, 'closed']);
  });

  it('is detected when the store is opened', () => {
    const harness = harnessWithoutSpare();
    harness.reopen();
    harness.run();
    expect(harness.events.at(-1)).toBe('no room');
  });

  it('has space again after compaction', () => {
    const harness = harnessWithoutSpare();
    harness.fault = (_kind, file) => (file === thirdSegment ? diskError() : undefined);
    harness.snapshot(2);
    harness.fault = () => undefined;
    harness.store.compact(2);
    harness.run();
    expect(harness.events.at(-1)).toBe('room');
    expect(harness.operations).toContain(`sync ${firstSegment}`);
  });
});

/** Returns a harness on a full copy-on-write file system, where even overwrites fail. */
function harnessOnFullDisk(kind = 'write', code?: string): WalHarness {
  const harness = new WalHarness();
  harness.append(10);
  harness.run();
  harness.fault = (operation) => (operation === kind ? diskError(code) : undefined);
  return harness;
}

describe('a disk that runs out of space in a preallocated segment', () => {
  for (const kind of ['write', 'sync'])
    it(`queues all writes until there is space, after a failed ${kind}`, () => {
      const harness = harnessOnFullDisk(kind);
      for (let i = 0; i < 3; i++) harness.append(10);
      harness.vote(7);
      harness.run();
      for (let i = 0; i < 2; i++) {
        harness.store.findRoom();
        harness.run();
      }
      expect(harness.events).toEqual([1, 'no room', 'no room', 'no room']);
      harness.fault = () => undefined;
      harness.store.findRoom();
      harness.run();
      expect(harness.events.slice(4)).toEqual([2, 'room', 5]);
      const recovered = harness.reopen() as Recovered;
      expect([recovered.currentTerm, recovered.entries.length]).toEqual([7, 4]);
    });

  it('rewrites the data that a failed sync may have dropped', () => {
    const harness = harnessOnFullDisk('sync');
    harness.append(10);
    harness.run();
    harness.fault = () => undefined;
    harness.operations.length = 0;
    harness.store.findRoom();
    harness.run();
    expect(harness.operations).toEqual([`write ${firstSegment}`, `sync ${firstSegment}`]);
  });

  it('is reported as full even if a spare segment was created meanwhile', () => {
    const harness = new WalHarness({ isSpareUnsynced: true });
    harness.fault = (_kind, file) => (file === firstSegment ? diskError() : undefined);
    harness.append(10);
    harness.run();
    expect(harness.events).toEqual(['no room']);
  });

  it('does not block closing, and reopens with the acknowledged writes', () => {
    for (const kind of ['write', 'sync']) {
      const harness = harnessOnFullDisk(kind);
      for (let i = 0; i < 2; i++) harness.append(10);
      harness.run();
      harness.store.close(() => harness.events.push('closed'));
      harness.run();
      expect(harness.events).toEqual([1, 'no room', 'closed']);
      harness.fault = () => undefined;
      harness.crash();
      expect(harness.recoveredIndexes).toEqual([1]);
    }
  });

  it('stops the store if the retry fails with another error', () => {
    const harness = harnessOnFullDisk();
    harness.append(10);
    harness.run();
    harness.fault = () => diskError('EIO');
    harness.store.findRoom();
    harness.run();
    expect(harness.events).toEqual([1, 'no room', 'no space is left']);
  });
});

describe('a disk that fails when a segment is created', () => {
  it('stops the store at once', () => {
    const harness = harnessWithoutSpare('EIO');
    expect(harness.events).toEqual([1, 2, 'no space is left']);
  });

  it('leaves no file behind if there is no space for the header', () => {
    const harness = new WalHarness();
    harness.append(3_300);
    harness.run();
    harness.fault = (kind, file) =>
      kind === 'write' && file > secondSegment ? diskError() : undefined;
    harness.append(1_000);
    harness.run();
    harness.fault = () => undefined;
    harness.store.findRoom();
    harness.append(3_000);
    harness.run();
    expect(harness.events).toEqual([1, 2, 'no room', 'room', 3]);
  });
});

it('replaces a spare that a full disk could neither finish nor delete', () => {
  // The creation succeeds. The write of the header and the removal fail.
  const outcomes = [undefined, diskError(), diskError()];
  const faultOf = (_kind: string, file: string) =>
    file === secondSegment ? outcomes.shift() : undefined;
  const disk = new SectorDisk((_kind, _file, run) => run(), 'disk', faultOf);
  const store = walStore({ disk, segmentBytes: 2_048 });
  const reports: unknown[] = [];
  const report = (value: unknown) => reports.push(value);
  store.open(() => store.found(identity, 1, [], () => {}));
  store.listen({ persisted: report, failed: report, room: report });
  store.findRoom();
  expect(reports).toEqual([false, true]);
});
