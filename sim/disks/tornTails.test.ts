import { describe, expect, it } from 'vitest';
import type { DiskFile } from '../../actors/store/disk.js';
import { SectorDisk } from './disk.js';
import { watchTornTails } from './tornTails.js';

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
