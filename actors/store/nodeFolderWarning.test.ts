import { describe, expect, it } from 'vitest';
import { folderWarning } from './nodeFolderWarning.js';

const warningFor = (fileSystem: number | undefined) => folderWarning('data/s1', fileSystem);

describe('folderWarning', () => {
  it('does not warn about local or unknown file systems', () => {
    const types = { ext4: 0xef53, xfs: 0x58465342, btrfs: 0x9123683e, zfs: 0x2fc12fc1 };
    for (const type of [...Object.values(types), undefined])
      expect(warningFor(type)).toBe(undefined);
  });

  it('warns about a file system that other machines may share', () => {
    expect(warningFor(0x6969)).toBe(
      'data/s1 is on NFS: a server on another machine could use it unnoticed, and a sync ' +
        'may not reach the disk; make sure that none does, or choose a folder on a local ' +
        'disk with --data',
    );
    expect(warningFor(0x65735546)).toContain('is on FUSE:');
  });

  it('recognizes the negative type numbers of 32-bit systems', () => {
    expect(warningFor(0xff534d42 | 0)).toContain('is on SMB:');
  });
});
