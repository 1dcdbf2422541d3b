/**
 * `raftchart restore`: bootstraps one server of a new cluster from a backup.
 *
 * The data is written to a staging folder and then moved into place. The first group's identity
 * file is moved last, so a server cannot start from the partial data of an interrupted restore.
 */
import { createWriteStream } from 'node:fs';
import { mkdir, mkdtemp, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { systemRandom } from '../../../actors/random.js';
import { directoryStore } from '../../../actors/store/nodeDirectoryStore.js';
import { identityName } from '../../../actors/store/wal/walIdentity.js';
import { groupFolder } from '../../../services/kv/process/nodeKvFolder.js';
import { writeMachinesMarker } from '../../../services/machineServer/nodeMachinesFolder.js';
import { inspectBackup, writeRestored } from '../../../services/operations/backup/backup.js';
import type { BackupHeader } from '../../../services/operations/backup/backupFormat.js';
import { syncFolder } from '../../../services/operations/backup/nodeBackupFile.js';
import { groupName, groupNumber } from '../../../services/sharding/admin/groupName.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { groupAddresses } from '../client/groupPorts.js';
import type { InitOptions } from '../serve/init.js';
import { describeBackup } from './backup.js';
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

const stagingName = 'restore.part';

/** Restores a backup. On failure, rejects with a {@link CliError} and changes nothing. */
export async function restore(file: string, options: RestoreOptions): Promise<void> {
  await assertEmpty(options.data);
  await runInterruptible(async (signal) => {
    if (!(await isPipe(file))) return restoreFile(file, file, options, signal);
    // Copy the pipe to a file, since the backup is read twice: to verify it, and to restore it.
    const folder = await mkdtemp(join(tmpdir(), 'raftchart-restore-'));
    try {
      const copy = join(folder, 'backup');
      await pipeline(openInput(file), createWriteStream(copy), { signal });
      await restoreFile(copy, file, options, signal);
    } finally {
      await rm(folder, { recursive: true });
    }
  }).catch(throwAsCliError);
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

async function restoreFile(
  path: string,
  label: string,
  options: RestoreOptions,
  signal: AbortSignal,
): Promise<void> {
  const { id, cluster, data } = options;
  const backupReader = (verb: string) => () => readWithProgress(path, verb, signal);
  const backup = await inspectBackup(backupReader('verified')).catch((error: Error) => {
    throw new CliError(`${label}: ${error.message}; nothing was written`);
  });
  const { hasMachines } = backup.header;
  const groups = assignGroupServers(backup.header, options);
  const hostedGroups = groups.filter(({ servers }) => Object.hasOwn(servers, id));
  if (hostedGroups.length === 0) throw new CliError(`no group is placed on server ${id}`);
  await createAtomically(data, async (staging) => {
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
  });
  const names = hostedGroups.map(({ name }) => name);
  const clusterOption = names[0] === 'main' ? '' : ` --cluster ${names[0]}`;
  console.log(`${label} holds ${describeBackup(backup.header)}`);
  console.log(`restored server ${id} of cluster ${names.join(', ')} in ${data}`);
  const flags = `${clusterOption}${hasMachines ? ' --machines MODULE' : ''}`;
  console.log(`start it with: raftchart serve --id ${id} --data ${data}${flags}`);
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
async function createAtomically(
  data: string,
  write: (staging: string) => Promise<void>,
): Promise<void> {
  const staging = join(data, stagingName);
  const firstCreated = await mkdir(data, { recursive: true, mode: 0o700 });
  await mkdir(staging, { mode: 0o700 });
  try {
    await write(staging);
  } catch (error) {
    await rm(staging, { recursive: true, force: true });
    if (firstCreated !== undefined) await rmdir(data).catch(() => {});
    throw error;
  }
  const moveIntoPlace = (name: string) => rename(join(staging, name), join(data, name));
  for (const name of await readdir(staging)) if (name !== identityName) await moveIntoPlace(name);
  await syncFolder(data);
  await moveIntoPlace(identityName);
  await rmdir(staging);
  await syncFolder(data);
  if (firstCreated !== undefined) await syncFolder(dirname(data));
}
