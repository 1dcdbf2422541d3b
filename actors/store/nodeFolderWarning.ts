/** Warns the operator about data folders whose file system cannot guarantee locking or fsync. */

/** File systems that other machines may share, by their Linux `statfs` type. */
const sharedFileSystems: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xff534d42, 'SMB'],
  [0xfe534d42, 'SMB'],
  [0x01021997, '9P'],
  [0x00c36400, 'Ceph'],
  [0x0bd00bd0, 'Lustre'],
  [0x47504653, 'GPFS'],
  [0x7461636f, 'OCFS2'],
  [0x01161970, 'GFS2'],
  [0x5346414f, 'AFS'],
  [0x786f4256, 'a VirtualBox shared folder'],
  [0xbacbacbc, 'a VMware shared folder'],
  [0x65735546, 'FUSE'],
]);

/**
 * Returns a one-line warning with a remedy, or undefined if the folder is safe. `fileSystem` is the
 * type number from `statfs` on Linux, and undefined on other platforms.
 */
export function folderWarning(path: string, fileSystem: number | undefined): string | undefined {
  // On 32-bit systems the type number may be negative, so convert it to unsigned.
  const sharedName = fileSystem === undefined ? undefined : sharedFileSystems.get(fileSystem >>> 0);
  if (sharedName === undefined) return undefined;
  const risk = 'a server on another machine could use it unnoticed';
  const remedy = 'make sure that none does, or choose a folder on a local disk with --data';
  return `${path} is on ${sharedName}: ${risk}, and a sync may not reach the disk; ${remedy}`;
}
