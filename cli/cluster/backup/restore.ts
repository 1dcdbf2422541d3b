/**
 * `raftchart restore`: bootstraps one server of a new cluster from a backup.
 *
 * The data is written to a staging folder and then moved into place. The first group's identity
 * file is moved last, so a server cannot start from the partial data of an interrupted restore.
 */
import { createWriteStream } from 'node:fs';
import { mkdir, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { systemRandom } from '../../../actors/basics/random.js';
import { directoryStore } from '../../../actors/store/nodeDirectoryStore.js';
import { identityName } from '../../../actors/store/wal/walIdentity.js';
import { groupFolder } from '../../../services/platform/host/nodeDataFolder.js';
import {
  inspectBackup,
  writeRestored,
} from '../../../services/platform/operations/backup/backup.js';
import type { BackupHeader } from '../../../services/platform/operations/backup/backupFormat.js';
import { syncFolder } from '../../../services/platform/operations/backup/nodeBackupFile.js';
import { groupName, groupNumber } from '../../../services/platform/sharding/admin/groupName.js';
import { writeMachinesMarker } from '../../../services/replicated/server/nodeMachinesFolder.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { groupAddresses } from '../client/groupPorts.js';
import type { InitOptions } from '../serve/init.js';
import { describeBackup } from './backup.js';
import { decompress } from './decompress.js';
import { isPipe, openInput, Progress, runInterruptible } from './streams.js';

type Servers = InitOptions['servers'];

export interface RestoreOptions extends Omit<InitOptions, 'groups'> {
  /** Per-group overrides of `servers`, keyed by the group's name in the new cluster. */
  readonly place?: Readonly<Record<string, Servers>>;
}

/** A group of the new cluster. */
interface RestoredGroup {
  readonly oldName: string;
  readonly name: string;
  readonly servers: Servers;
}

interface BackupFile {
  readonly path: string;
  /** The name of the backup in messages. */
  readonly label: string;
  readonly signal: AbortSignal;
}

const stagingName = 'restore.part';

/** Restores a backup. On failure, rejects with a {@link CliError} and changes nothing. */
export async function restore(file: string, options: RestoreOptions): Promise<void> {
  await assertEmpty(options.data);
  const lines = await runInterruptible((signal) =>
    createAtomically(options.data, async (staging) => {
      const source = { path: file, label: file, signal };
      if (!(await isPipe(file))) return restoreFile(source, staging, options);
      // Copy the pipe to a file, since the backup is read twice: to verify it, and to restore it.
      // In a container, the data folder may be the only one that is writable.
      const copy = join(staging, 'backup');
      await pipeline(openInput(file), createWriteStream(copy), { signal });
      const report = await restoreFile({ ...source, path: copy }, staging, options);
      await rm(copy);
      return report;
    }),
  ).catch(throwAsCliError);
  for (const line of lines) console.log(line);
}

async function assertEmpty(folder: string): Promise<void> {
  const names: readonly string[] = await readdir(folder).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? [] : throwAsCliError(error),
  );
  if (names.includes(stagingName)) {
    const staging = join(folder, stagingName);
    throw new CliError(`${staging} belongs to another restore; if that one has died, remove it`);
  }
  if (names.some((name) => name !== 'lost+found' && !name.startsWith('.')))
    throw new CliError(`${folder} is not empty; choose a new folder with --data`);
}

/** Writes the server into `staging`. Returns the lines to print once it is in place. */
async function restoreFile(
  { path, label, signal }: BackupFile,
  staging: string,
  options: RestoreOptions,
): Promise<readonly string[]> {
  const { id, cluster, data } = options;
  const backupReader = (verb: string) => () => decompress(readWithProgress(path, verb, signal));
  const backup = await inspectBackup(backupReader('verified')).catch((error: Error) => {
    throw new CliError(`${label}: ${error.message}; nothing was written`);
  });
  const { hasMachines } = backup.header;
  const groups = assignGroupServers(backup.header, options);
  const hostedGroups = groups.filter(({ servers }) => Object.hasOwn(servers, id));
  if (hostedGroups.length === 0) throw new CliError(`no group is placed on server ${id}`);
  if (hasMachines) await writeMachinesMarker(staging);
  await writeRestored(backupReader('restored'), {
    backup,
    targets: hostedGroups.map(({ oldName, name, servers }, position) => {
      const store = directoryStore(groupFolder(staging, position === 0 ? 1 : groupNumber(name)));
      return { group: oldName, id, cluster: name, servers, store };
    }),
    random: systemRandom(),
    nameOf: (oldName) => groupName(cluster, groupNumber(oldName)),
    addressesOf: (name) =>
      Object.values(groups.find(({ oldName }) => oldName === name)?.servers ?? {}).sort(),
  });
  const names = hostedGroups.map(({ name }) => name);
  const clusterOption = names[0] === 'main' ? '' : ` --cluster ${names[0]}`;
  const flags = `${clusterOption}${hasMachines ? ' --machines MODULE' : ''}`;
  return [
    `${label} holds ${describeBackup(backup.header)}`,
    `restored server ${id} of cluster ${names.join(', ')} in ${data}`,
    `start it with: raftchart serve --id ${id} --data ${data}${flags}`,
  ];
}

async function* readWithProgress(
  path: string,
  verb: string,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { size } = await stat(path);
  const progress = new Progress();
  let bytes = 0;
  try {
    for await (const chunk of openInput(path)) {
      signal.throwIfAborted();
      yield chunk;
      bytes += chunk.length;
      if (bytes < size) progress.update(() => `${verb} ${Math.floor((100 * bytes) / size)}%`);
    }
  } finally {
    progress.clear();
  }
}

/**
 * Assigns each group of the backup its new name and servers, in order of group number. Groups keep
 * their numbers, and get the same ports as with `init`.
 */
function assignGroupServers(
  header: BackupHeader,
  options: RestoreOptions,
): readonly RestoredGroup[] {
  const { cluster, servers, place = {} } = options;
  if (header.service !== 'kv' && !header.hasMachines)
    throw new CliError("this is the backup of a program's state machine; use restoreServer");
  const groups = header.groups
    .toSorted((a, b) => groupNumber(a.name) - groupNumber(b.name))
    .map(({ name: oldName }, position): RestoredGroup => {
      const name = groupName(cluster, groupNumber(oldName));
      if (Object.hasOwn(place, name)) return { oldName, name, servers: place[name]! };
      const portOrdinal = position === 0 ? 1 : groupNumber(name);
      return { oldName, name, servers: groupAddresses(servers, portOrdinal) };
    });
  const names = groups.map(({ name }) => name);
  const unknownGroup = Object.keys(place).find((name) => !names.includes(name));
  if (unknownGroup !== undefined)
    throw new CliError(`--place: there is no group ${unknownGroup}, only ${names.join(', ')}`);
  assertDistinctAddresses(groups);
  return groups;
}

function assertDistinctAddresses(groups: readonly RestoredGroup[]): void {
  const owners = new Map<string, string>();
  for (const { name, servers } of groups) {
    for (const [id, address] of Object.entries(servers)) {
      const [owner, otherOwner] = [`${id} in ${name}`, owners.get(address.toLowerCase())];
      if (otherOwner !== undefined)
        throw new CliError(`${address} would be the address of ${otherOwner} and of ${owner}`);
      owners.set(address.toLowerCase(), owner);
    }
  }
}

/** Lets `write` fill a subfolder of `data`, and then moves that content into `data` itself. */
async function createAtomically<T>(
  data: string,
  write: (staging: string) => Promise<T>,
): Promise<T> {
  const staging = join(data, stagingName);
  const firstCreated = await mkdir(data, { recursive: true, mode: 0o700 });
  await mkdir(staging, { mode: 0o700 });
  const result = await write(staging).catch(async (error: unknown) => {
    await rm(staging, { recursive: true, force: true });
    if (firstCreated !== undefined) await removeEmptyFolders(resolve(data), resolve(firstCreated));
    throw error;
  });
  const moveIntoPlace = (name: string) => rename(join(staging, name), join(data, name));
  for (const name of await readdir(staging)) if (name !== identityName) await moveIntoPlace(name);
  await syncFolder(data);
  await moveIntoPlace(identityName);
  await rmdir(staging);
  await syncFolder(data);
  if (firstCreated !== undefined) await syncFolder(dirname(data));
  return result;
}

/** Removes `folder` and its parents up to `outermost`, as far as they are empty. */
async function removeEmptyFolders(folder: string, outermost: string): Promise<void> {
  await rmdir(folder).catch(() => {});
  if (folder.length > outermost.length) await removeEmptyFolders(dirname(folder), outermost);
}
