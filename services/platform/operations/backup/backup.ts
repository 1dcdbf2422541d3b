/** The promise-based API for backup and restore. `backupReader.ts` explains the technique. */

import { systemRandom } from '../../../../actors/basics/random.js';
import { type BootstrapOptions, randomStoreId } from '../../../../actors/bootstrap.js';
import { portOfClient } from '../../../../actors/client/createClient.js';
import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import { internalsOf, type ServerInternals } from '../../../../actors/server.js';
import { type Clock, systemClock } from '../../../../actors/time/clock.js';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import { BackupError, type BackupHeader } from './backupFormat.js';
import { BackupReader } from './backupReader.js';
import {
  BackupInspector,
  RestoreWriter,
  type RestoreWriterOptions,
  type VerifiedBackup,
} from './restoreWriter.js';

/** A server from `createServer`, a cluster from `createCluster` or a client from `createClient`. */
export interface BackupConnection {
  execute(command: never): Promise<unknown>;
}

/** What to back up: a connection to one group, or connections to all groups by group name. */
export type BackupSource =
  BackupConnection | { readonly groups: Readonly<Record<string, BackupConnection>> };

export interface BackupOptions {
  /** How long to try to capture a consistent state, in ms. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
  /** Aborts the backup, which then fails with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Defaults to the system clock. */
  readonly clock?: Clock | undefined;
}

const knownBackupOptions: KnownOptions<BackupOptions> = {
  timeoutMs: true,
  signal: true,
  clock: true,
};

/**
 * Streams a backup of a running cluster. The state is captured when the first chunk is requested.
 * On failure, the iteration throws a {@link BackupError}, and the chunks so far must be discarded.
 *
 * @example
 * await pipeline(backup(server), createGzip(), createWriteStream('orders.backup.gz'));
 */
export async function* backup(
  source: BackupSource,
  options: BackupOptions = {},
): AsyncGenerator<Uint8Array, void, undefined> {
  assertKnownOptions('backup', options, knownBackupOptions);
  const { signal, timeoutMs, clock = systemClock() } = options;
  const connections = 'execute' in source ? [['', source] as const] : Object.entries(source.groups);
  const groups = () => new Map(connections.map(([name, group]) => [name, portOf(group)]));
  // Validate the connections now, so that an unsupported one fails before the first attempt.
  groups();
  const id = randomStoreId(systemRandom());
  const reader = new BackupReader({ id, service: 'program', clock, groups, timeoutMs });
  let onAbort = (): void => {};
  const abort = () => onAbort();
  signal?.addEventListener('abort', abort);
  try {
    for (;;) {
      signal?.throwIfAborted();
      const chunk = await new Promise<Uint8Array | BackupError>((resolve, reject) => {
        onAbort = () => reject(signal!.reason as Error);
        reader.read(resolve);
      });
      if (chunk instanceof BackupError) throw chunk;
      if (chunk.length === 0) return;
      yield chunk;
    }
  } finally {
    signal?.removeEventListener('abort', abort);
    reader.close();
  }
}

function portOf(connection: object): RequestPort {
  const { servers } = connection as { readonly servers?: unknown };
  const candidates = servers instanceof Map ? [...(servers.values() as Iterable<object>)] : [];
  const internals = [connection, ...candidates].flatMap(
    (server) => (internalsOf(server) as ServerInternals | undefined) ?? [],
  );
  const running = internals.filter(({ actor }) => !actor.isStopped);
  const server = running.find(({ actor }) => actor.isLeader) ?? running[0] ?? internals[0];
  const port = server?.port ?? portOfClient(connection);
  if (port !== undefined) return port;
  throw new TypeError('backup: give a server, a cluster or a client, or { groups } of these');
}

/** Opens a backup as a stream of bytes. A restore calls it once for each pass over the data. */
export type OpenBackup = () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Reads a whole backup and checks its checksums. Rejects with a {@link BackupError}. */
export async function verifyBackup(open: OpenBackup): Promise<BackupHeader> {
  return (await inspectBackup(open)).header;
}

export async function inspectBackup(open: OpenBackup): Promise<VerifiedBackup> {
  const inspector = new BackupInspector();
  for await (const chunk of open()) inspector.push(chunk);
  return inspector.finish();
}

/** Options for {@link restoreServer}. */
export interface RestoreServerOptions extends BootstrapOptions {
  /** Opens the backup to restore, for example `() => createReadStream('orders.backup')`. */
  readonly backup: OpenBackup;
  /** The group to restore, if the backup has several. Groups keep their names. */
  readonly group?: string | undefined;
  /** The new addresses of all groups, if the shard plan lists addresses. Default: none. */
  readonly addresses?: Readonly<Record<string, readonly string[]>> | undefined;
}

const knownRestoreServerOptions: KnownOptions<RestoreServerOptions> = {
  backup: true,
  group: true,
  addresses: true,
  servers: true,
  id: true,
  cluster: true,
  store: true,
  random: true,
};

/**
 * Bootstraps an initial member of a new cluster, with the state of a backup. Call it in place of
 * `bootstrapServer` for each member, with the same backup, `cluster` and `servers`. Rejects with a
 * {@link BackupError}, and leaves the store untouched, if the backup is damaged.
 *
 * @example
 * ```ts
 * import { createReadStream, createWriteStream } from 'node:fs';
 * import { pipeline } from 'node:stream/promises';
 * import { backup, createCluster, fromReducer, restoreServer } from 'raftchart';
 * import { directoryStore } from 'raftchart/node';
 *
 * const stateMachine = fromReducer({ initial: 0, apply: (state) => ({ state, result: state }) });
 * const cluster = await createCluster({ servers: 1, stateMachine });
 * await pipeline(backup(cluster), createWriteStream('shop.backup'));
 * await cluster.stop();
 *
 * await restoreServer({
 *   id: 'r1',
 *   cluster: 'copy',
 *   servers: { r1: '127.0.0.1:7401' },
 *   store: directoryStore('./restored'),
 *   backup: () => createReadStream('shop.backup'),
 * });
 * ```
 */
export async function restoreServer(options: RestoreServerOptions): Promise<BackupHeader> {
  assertKnownOptions('restoreServer', options, knownRestoreServerOptions);
  const { id, servers, addresses = {}, random = systemRandom() } = options;
  if (typeof options.backup !== 'function')
    throw new TypeError('backup: give a function that opens the bytes; they are read twice');
  if (!Object.hasOwn(servers, id)) throw new RangeError(`servers: ${id} is not listed`);
  const verifiedBackup = await inspectBackup(options.backup);
  const { header } = verifiedBackup;
  if (header.service !== 'program') {
    const message = 'this is a backup of the key-value store; use "raftchart restore"';
    throw new BackupError('BACKUP_FAILED', message);
  }
  const names = header.groups.map(({ name }) => name);
  const group = names.length === 1 && !(options.group && names[0]) ? names[0] : options.group;
  if (group === undefined || !names.includes(group))
    throw new BackupError('BACKUP_FAILED', `group: name one of ${names.join(', ')}`);
  await writeRestored(options.backup, {
    backup: verifiedBackup,
    targets: [{ ...options, group }],
    random,
    nameOf: (name) => name,
    addressesOf: (name) => (Object.hasOwn(addresses, name) ? addresses[name]! : []),
  });
  return header;
}

const writeBytesMax = 1024 * 1024;

/** Runs the second pass of a restore, which writes the verified backup to the stores. */
export async function writeRestored(
  open: OpenBackup,
  options: RestoreWriterOptions,
): Promise<void> {
  const writer = new RestoreWriter(options);
  const run = (step: (done: (error: Error | undefined) => void) => void) =>
    new Promise<void>((resolve, reject) => step((error) => (error ? reject(error) : resolve())));
  try {
    await run((done) => writer.open(done));
    for await (const chunk of open()) {
      for (let offset = 0; offset < chunk.length; offset += writeBytesMax)
        await run((done) => writer.write(chunk.subarray(offset, offset + writeBytesMax), done));
    }
    await run((done) => writer.commit(done));
  } finally {
    await run((done) => writer.close(done));
  }
}
