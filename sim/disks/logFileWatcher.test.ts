/** Tests of segment change reports, and of recovery from a copy of the folder. */
import { describe, expect, it } from 'vitest';
import type { DiskFile } from '../../actors/store/disk.js';
import { allLaws } from '../../properties/laws/allLaws.js';
import { load, stateMachine } from '../../testSupport/runs/busyRun.js';
import { slow } from '../../testSupport/sampling.js';
import type { Law } from '../law.js';
import { benign } from '../schedule.js';
import { simulate } from '../simulation.js';
import { SectorDisk } from './disk.js';
import { recoverCopy, watchSegmentChanges, watchTornTails } from './logFileWatcher.js';

const ignore = () => {};
const name = 'wal-0000000007.log';

describe('a log segment', () => {
  it('is reported when it is created, before its first batch, and when it is deleted', () => {
    const disk = new SectorDisk((_kind, _file, run) => run());
    const reported: string[] = [];
    watchSegmentChanges(disk, (trigger) => reported.push(trigger ?? 'created'));
    disk.create('other', 2_048, (_error, file) => file.write(512, new Uint8Array(1), ignore));
    disk.create(name, 2_048, (_error, file) => {
      file.write(0, new Uint8Array(512), ignore);
      expect(reported).toEqual(['created']);
      file.write(512, new Uint8Array(1), () => expect(reported).toEqual(['created', 'turner']));
    });
    disk.remove('other', ignore);
    disk.remove(name, ignore);
    expect(reported).toEqual(['created', 'turner', 'remover']);
  });
});

describe('the copy of a folder that is recovered at each segment change', () => {
  const schedule = {
    ...benign(3, 1_500),
    load,
    segmentBytes: 2_048,
    segmentRecordsMax: 5,
    settings: { snapshotAfterEntries: 4, trailingEntriesMax: 0 },
  };

  it('contains the durable entries', slow, () => {
    const lastIndices: number[] = [];
    const recordingLaw: Law = {
      name: 'Looking',
      sentence: 'Looks at copies.',
      watch: () => ({
        sometimes: {},
        folderCopied: (_server, { base, entries }) => {
          lastIndices.push(base.index + entries.length);
          return undefined;
        },
      }),
    };
    expect(
      simulate({ schedule, stateMachine, laws: [...allLaws, recordingLaw] }).violations,
    ).toEqual([]);
    expect(Math.max(...lastIndices)).toBeGreaterThan(10);
  });

  it('has no identity before the bootstrap, and fails to recover if corrupt', () => {
    const disk = new SectorDisk((_kind, _file, run) => run());
    expect(recoverCopy(disk).identity).toBeUndefined();
    disk.create(name, 2_048, ignore);
    disk.replace('identity', new Uint8Array(9), ignore);
    expect(() => recoverCopy(disk)).toThrow(/a copy of simulated disk/u);
  });
});

/** Returns a disk with one reopened file of four bytes. */
function reopenedFile() {
  const disk = new SectorDisk((_kind, _file, run) => run());
  const reported: number[] = [];
  watchTornTails(disk, (bytes) => reported.push(bytes));
  disk.replace('log', Uint8Array.of(1, 2, 3, 4), () => {});
  let file: DiskFile | undefined;
  disk.open('log', (_error, opened) => {
    file = opened;
  });
  const write = (offset: number, ...bytes: number[]) =>
    file!.write(offset, Uint8Array.from(bytes), () => {});
  return { disk, write, cut: reported };
}

describe('a torn tail', () => {
  it('is reported as the number of bytes that the first write changes', () => {
    const { write, cut: reported } = reopenedFile();
    write(1, 2, 3, 0);
    expect(reported).toEqual([1]);
  });

  it('is not reported if the first write changes nothing, or for later writes', () => {
    const { write, cut: reported } = reopenedFile();
    write(1, 2, 3, 4);
    write(0, 9, 9, 9);
    expect(reported).toEqual([]);
  });

  it('is not reported for a missing file', () => {
    const { disk, cut: reported } = reopenedFile();
    const errors: unknown[] = [];
    disk.open('other', (error) => errors.push(error));
    expect(errors[0]).toBeInstanceOf(Error);
    expect(reported).toEqual([]);
  });
});
