import { describe, expect, it } from 'vitest';
import {
  type DiskFile,
  type GrowingFile,
  type ReadableFile,
  type Release,
  StoreLocked,
} from '../../actors/store/disk.js';
import { diskContract } from '../../testing/contracts/diskContract.js';
import { SectorDisk } from './disk.js';

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes).replaceAll('\0', '.');
const bytes = (value: string) => new TextEncoder().encode(value);

/** Returns a disk whose operations complete synchronously. */
function eagerDisk(): SectorDisk {
  return new SectorDisk((_kind, _file, run) => run());
}

/** Returns a disk whose operations complete when the test calls `flush`. */
function manualDisk() {
  const pending: { kind: string; run: () => void }[] = [];
  const disk = new SectorDisk((kind, _file, run) => pending.push({ kind, run }));
  return { disk, held: pending, go: () => pending.splice(0).forEach(({ run }) => run()) };
}

function create(disk: SectorDisk, name: string, size: number): DiskFile {
  let created: DiskFile | undefined;
  disk.create(name, size, (_error, file) => {
    created = file;
  });
  return created!;
}

function content(disk: SectorDisk, name: string): Uint8Array {
  let results: Uint8Array | undefined;
  disk.read(name, (_error, result) => {
    results = result;
  });
  return results!;
}

const ignore = () => {};
const runner = { describe, it };

describe('the sector disk', () => {
  diskContract(async () => {
    const disk = new SectorDisk((_kind, _file, run) => queueMicrotask(run));
    const prepare = (): Promise<Release> =>
      new Promise((resolve, reject) => {
        disk.prepare((error, release) => (error === undefined ? resolve(release) : reject(error)));
      });
    return {
      disk,
      release: await prepare(),
      async reopen() {
        disk.crash(() => false);
        await prepare();
        return disk;
      },
    };
  }, runner);

  it('loses unsynced writes in a crash', () => {
    const disk = eagerDisk();
    const file = create(disk, 'log', 1024);
    file.write(0, bytes('kept'), ignore);
    file.sync(ignore);
    file.write(2, bytes('lost'), ignore);
    expect(text(content(disk, 'log').subarray(0, 6))).toBe('kelost');
    disk.crash(() => false);
    expect(text(content(disk, 'log').subarray(0, 6))).toBe('kept..');
  });

  it('tears a write sector by sector, as keepSector decides', () => {
    const disk = eagerDisk();
    const file = create(disk, 'log', 4096);
    file.write(500, new Uint8Array(1_500).fill(1), ignore);
    const sectors: number[] = [];
    disk.crash((_file, sector) => {
      sectors.push(sector);
      return sector === 1 || sector === 3;
    });
    expect(sectors).toEqual([0, 1, 2, 3]);
    const kept = [...content(disk, 'log').entries()].filter(([, byte]) => byte === 1);
    expect(kept.map(([at]) => at)).toEqual([
      ...Array.from({ length: 512 }, (_, i) => 512 + i),
      ...Array.from({ length: 2_000 - 1_536 }, (_, i) => 1_536 + i),
    ]);
  });

  it('keeps earlier writes to a sector that survives', () => {
    const disk = eagerDisk();
    const file = create(disk, 'log', 512);
    file.write(0, bytes('first'), ignore);
    file.write(5, bytes('second'), ignore);
    disk.crash((_file, _sector, write) => write === 3);
    expect(text(content(disk, 'log').subarray(0, 11))).toBe('firstsecond');
  });

  it('syncs only the writes that had completed when the sync was called', () => {
    const { disk, held: pending, go: flush } = manualDisk();
    let file: DiskFile | undefined;
    disk.create('log', 100, (_error, created) => {
      file = created;
    });
    flush();
    file!.write(0, bytes('a'), ignore);
    flush();
    file!.write(1, bytes('b'), ignore);
    file!.sync(ignore);
    expect(pending.map(({ kind }) => kind)).toEqual(['write', 'sync']);
    flush();
    disk.crash(() => false);
    disk.read('log', (_error, results) => expect(text(results.subarray(0, 2))).toBe('a.'));
    flush();
    expect.assertions(2);
  });

  it('completes no operation from before a crash', () => {
    const { disk, go: flush } = manualDisk();
    const completions: string[] = [];
    let file: DiskFile | undefined;
    disk.create('log', 100, (_error, created) => {
      file = created;
    });
    flush();
    file!.write(0, bytes('a'), () => completions.push('written'));
    disk.list(() => completions.push('listed'));
    disk.create('other', 100, () => completions.push('created'));
    disk.crash(() => false);
    file!.sync(() => completions.push('synced'));
    file!.close(() => completions.push('closed'));
    file!.write(0, bytes('b'), () => completions.push('written later'));
    flush();
    expect(completions).toEqual([]);
    disk.list((_error, names) => completions.push(...names));
    flush();
    expect(completions).toEqual(['log']);
  });

  it('applies a pending file operation in a crash either fully or not at all', () => {
    for (const survives of [true, false]) {
      const { disk, go: flush } = manualDisk();
      disk.replace('identity', bytes('old'), ignore);
      flush();
      disk.replace('identity', bytes('new'), ignore);
      disk.create('log', 10, ignore);
      disk.crash(() => survives);
      const results: string[] = [];
      disk.read('identity', (_error, read) => results.push(text(read)));
      disk.list((_error, names) => results.push(...names));
      flush();
      expect(results).toEqual(survives ? ['new', 'identity', 'log'] : ['old', 'identity']);
    }
  });

  it('keeps completed writes when the process dies, until the machine crashes', () => {
    const { disk, go: flush } = manualDisk();
    let file: DiskFile | undefined;
    disk.create('log', 100, (_error, created) => {
      file = created;
    });
    flush();
    file!.write(0, bytes('answered'), ignore);
    flush();
    file!.write(8, bytes('pending'), ignore);
    disk.kill();
    const results: string[] = [];
    const read = () => {
      disk.read('log', (_error, contents) => results.push(text(contents.subarray(0, 15))));
      flush();
    };
    read();
    disk.crash(() => false);
    read();
    expect(results).toEqual(['answered.......', '...............']);
  });

  it('fails operations on request, without any effect', () => {
    const broken = new Set(['write']);
    const disk = new SectorDisk(
      (_kind, _file, run) => run(),
      'broken',
      (kind) => (broken.has(kind) ? new Error(`no ${kind}`) : undefined),
    );
    const file = create(disk, 'log', 10);
    const errors: (string | undefined)[] = [];
    file.write(0, bytes('a'), (error) => errors.push(error?.message));
    broken.add('sync');
    file.sync((error) => errors.push(error?.message));
    disk.create('other', 10, (error) => errors.push(error?.message));
    disk.list((_error, names) => errors.push(...names));
    expect(errors).toEqual(['no write', 'no sync', 'no sync', 'log']);
    expect(text(content(disk, 'log').subarray(0, 1))).toBe('.');
  });

  it('either commits a growing file in a crash, or leaves it under its temporary name', () => {
    for (const survives of [true, false]) {
      const { disk, go: flush } = manualDisk();
      let file: GrowingFile | undefined;
      disk.grow('part', (_error, grown) => {
        file = grown;
      });
      flush();
      file!.write(bytes('text'), ignore);
      flush();
      file!.commit('whole', ignore);
      disk.crash(() => survives);
      const results: string[] = [];
      disk.list((_error, names) => {
        for (const name of names)
          disk.read(name, (_failure, contents) => results.push(`${name}: ${text(contents)}`));
      });
      flush();
      flush();
      expect(results).toEqual([survives ? 'whole: text' : 'part: ']);
    }
  });

  it('completes no operation on files that were opened before the process died', () => {
    const { disk, go: flush } = manualDisk();
    const completions: string[] = [];
    let growing: GrowingFile | undefined;
    let reading: ReadableFile | undefined;
    disk.replace('text', bytes('text'), ignore);
    flush();
    disk.grow('part', (_error, file) => {
      growing = file;
    });
    disk.openToRead('text', (_error, file) => {
      reading = file;
    });
    flush();
    disk.kill();
    growing!.write(bytes('a'), () => completions.push('written'));
    growing!.commit('whole', () => completions.push('put in place'));
    growing!.abandon(() => completions.push('abandoned'));
    reading!.read(0, 4, () => completions.push('read'));
    reading!.close(() => completions.push('closed'));
    flush();
    expect(completions).toEqual([]);
  });

  it('releases the lock of a dead process, and ignores its late release', () => {
    for (const end of ['kill', 'crash'] as const) {
      const disk = eagerDisk();
      const releases: Release[] = [];
      const prepare = (): Error | undefined => {
        let result: Error | undefined;
        disk.prepare((error, release) => {
          result = error;
          releases.push(release);
        });
        return result;
      };
      prepare();
      disk[end](() => false);
      expect(prepare()).toBeUndefined();
      releases[0]!(ignore);
      expect(prepare()).toBeInstanceOf(StoreLocked);
    }
  });

  it('fails with ENOSPC at its capacity, until a file is removed', () => {
    const disk = eagerDisk();
    disk.capacityBytes = 1_000;
    const codes: unknown[] = [];
    const recordCode = (error: Error | undefined): void => {
      codes.push((error as { code?: string } | undefined)?.code);
    };
    const log = create(disk, 'log', 600);
    disk.create('other', 600, recordCode);
    log.write(0, bytes('in its place'), recordCode);
    log.write(500, new Uint8Array(600), recordCode);
    disk.replace('identity', new Uint8Array(500), recordCode);
    disk.grow('part', (_error, file) => {
      for (const length of [300, 200]) file.write(new Uint8Array(length), recordCode);
    });
    disk.remove('log', recordCode);
    disk.create('other', 600, recordCode);
    const full = 'ENOSPC';
    expect(codes).toEqual([full, undefined, full, full, undefined, full, undefined, undefined]);
  });

  it('reads zeros from the unwritten part of a file far larger than memory', () => {
    const disk = eagerDisk();
    const file = create(disk, 'log', 2 ** 40);
    file.write(0, bytes('a'), ignore);
    file.sync(ignore);
    const results: (number | string)[] = [];
    disk.openToRead('log', (_error, readable) => {
      results.push(readable.length);
      for (const offset of [0, 2 ** 40 - 2])
        readable.read(offset, 4, (_failure, read) => results.push(text(read)));
    });
    expect(results).toEqual([2 ** 40, 'a...', '..']);
  });
});
