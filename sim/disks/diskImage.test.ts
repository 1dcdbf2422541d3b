/** Tests of copying and restoring the whole contents of a simulated disk. */
import { describe, expect, it } from 'vitest';
import type { DiskFile } from '../../actors/store/disk.js';
import { SectorDisk } from './disk.js';

const bytes = (value: string) => new TextEncoder().encode(value);
const ignore = () => {};

/** Returns a synchronous disk with one file of eight bytes. */
function diskWithLog(): { disk: SectorDisk; log: DiskFile } {
  const disk = new SectorDisk((_kind, _file, run) => run());
  let log: DiskFile | undefined;
  disk.create('log', 8, (_error, file) => {
    log = file;
  });
  return { disk, log: log! };
}

/** Returns the files of a disk as text, with dots for zeros. */
function folder(disk: SectorDisk): Record<string, string> {
  const text = (content: Uint8Array) => new TextDecoder().decode(content).replaceAll('\0', '.');
  return Object.fromEntries([...disk.image()].map(([name, content]) => [name, text(content)]));
}

describe('a disk image', () => {
  it('contains completed writes, synced or not, but no pending ones', () => {
    const pending: (() => void)[] = [];
    const disk = new SectorDisk((_kind, _file, run) => pending.push(run));
    const flush = () => pending.splice(0).forEach((run) => run());
    let log: DiskFile | undefined;
    disk.create('log', 8, (_error, file) => {
      log = file;
    });
    expect(folder(disk)).toEqual({});
    flush();
    log!.write(0, bytes('here'), ignore);
    flush();
    log!.write(4, bytes('late'), ignore);
    expect(folder(disk)).toEqual({ log: 'here....' });
  });

  it('is unaffected by later changes to the disk', () => {
    const { disk, log } = diskWithLog();
    log.write(0, bytes('old'), ignore);
    const image = disk.image();
    log.write(0, bytes('new'), ignore);
    disk.replace('identity', bytes('mine'), ignore);
    expect(new TextDecoder().decode(image.get('log')!.subarray(0, 3))).toBe('old');
    expect([...image.keys()]).toEqual(['log']);
    expect(folder(disk)).toEqual({ log: 'new.....', identity: 'mine' });
  });

  it('can be restored repeatedly, and is then durable', () => {
    const { disk, log } = diskWithLog();
    log.write(0, bytes('old'), ignore);
    const image = disk.image();
    for (const later of ['one', 'two']) {
      disk.restoreImage(image);
      expect(folder(disk)).toEqual({ log: 'old.....' });
      disk.open('log', (_error, file) => {
        file.write(0, bytes(later), ignore);
        file.sync(ignore);
      });
      disk.crash(() => false);
      expect(folder(disk)).toEqual({ log: `${later}.....` });
    }
    disk.restoreImage(image);
    disk.crash(() => false);
    expect(folder(disk)).toEqual({ log: 'old.....' });
  });

  it('kills the process and releases its lock when restored', () => {
    const { disk, log } = diskWithLog();
    disk.prepare(ignore);
    disk.restoreImage(new Map());
    log.write(0, bytes('lost'), () => expect.unreachable());
    expect(folder(disk)).toEqual({});
    const errors: unknown[] = [];
    disk.prepare((error) => errors.push(error));
    expect(errors).toEqual([undefined]);
  });

  it('can be restored on another disk', () => {
    const { disk, log } = diskWithLog();
    log.write(0, bytes('mine'), ignore);
    const other = new SectorDisk((_kind, _file, run) => run());
    other.restoreImage(disk.image());
    expect(folder(other)).toEqual(folder(disk));
  });
});
