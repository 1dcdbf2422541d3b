/** Inspects and bootstraps the data folder of a server. */
import { existsSync, readdir } from 'node:fs';
import { join } from 'node:path';
import { systemRandom } from '../../../actors/basics/random.js';
import { bootstrapStore } from '../../../actors/bootstrap.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { decodeIdentity, identityName } from '../../../actors/store/wal/walIdentity.js';
import { walStore } from '../../../actors/store/wal/walStore.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { groupNumberMax } from '../sharding/admin/groupName.js';

/** The content of a data folder: either nothing or a bootstrapped server. */
export type FolderContent =
  | { readonly type: 'empty' }
  | {
      readonly type: 'bootstrapped';
      readonly cluster: string;
      readonly id: ServerId;
      /** Whether the membership has changed since bootstrap. */
      readonly membersChanged?: boolean;
    };

/**
 * Reports what a data folder holds. An interrupted bootstrap counts as empty. It is safe to call
 * this while the folder's server is running.
 */
export function inspectFolder(
  folder: string,
  done: (error: Error | undefined, content: FolderContent) => void,
): void {
  const disk = nodeDisk(folder);
  disk.list((listError, names) => {
    const isMissing = (listError as { code?: string } | undefined)?.code === 'ENOENT';
    if (listError !== undefined && !isMissing) return done(listError, { type: 'empty' });
    if (!names.includes(identityName)) return done(undefined, { type: 'empty' });
    disk.read(identityName, (readError, bytes) => {
      if (readError !== undefined) return done(readError, { type: 'empty' });
      const content = contentOf(join(folder, identityName), bytes);
      if (content instanceof Error) done(content, { type: 'empty' });
      else done(undefined, content);
    });
  });
}

function contentOf(file: string, bytes: Uint8Array): FolderContent | Error {
  try {
    const { clusterId, serverId, membersChanged } = decodeIdentity(file, bytes);
    const content = { type: 'bootstrapped', cluster: clusterId, id: serverId } as const;
    return membersChanged === true ? { ...content, membersChanged } : content;
  } catch (error) {
    return error as Error;
  }
}

/** The data folder of an additional group, which lies inside the first group's folder. */
export interface GroupFolder {
  /** The number in the group's name: 2 for `main/2`. */
  readonly number: number;
  readonly folder: string;
  readonly content: FolderContent & { readonly type: 'bootstrapped' };
}

/** Returns the folder of a group's server, given the folder of the first group. */
export function groupFolder(folder: string, groupNumber: number): string {
  return groupNumber === 1 ? folder : join(folder, 'groups', String(groupNumber));
}

/** Lists the additional groups in `folder`, sorted by group number. Only reads the folder. */
export function inspectGroups(
  folder: string,
  done: (error: Error | undefined, groups: readonly GroupFolder[]) => void,
): void {
  readdir(join(folder, 'groups'), (listError, names) => {
    // Errors about the folder itself are reported when the first group is inspected.
    if (['ENOENT', 'ENOTDIR'].includes(listError?.code ?? '')) return done(undefined, []);
    if (listError) return done(listError, []);
    const groupNumbers = names
      .map(Number)
      .filter((groupNumber) => groupNumber >= 2 && groupNumber <= groupNumberMax);
    const groups: GroupFolder[] = [];
    const inspectNext = (): void => {
      const groupNumber = groupNumbers.sort((a, b) => a - b).shift();
      if (groupNumber === undefined) return done(undefined, groups);
      const subfolder = groupFolder(folder, groupNumber);
      inspectFolder(subfolder, (error, content) => {
        if (error !== undefined) return done(error, []);
        if (content.type === 'bootstrapped')
          groups.push({ number: groupNumber, folder: subfolder, content });
        inspectNext();
      });
    };
    inspectNext();
  });
}

/** The options for bootstrapping a server: its id, its cluster and its data folder. */
export interface GroupFolderOptions {
  readonly id: ServerId;
  readonly cluster: string;
  /** The addresses (`host:port`) of all initial servers, by server id. */
  readonly servers: Readonly<Record<ServerId, string>>;
  readonly folder: string;
}

/** Bootstraps a server of a new cluster in an empty folder. Fails if the folder is in use. */
export function bootstrapGroupFolder(
  options: GroupFolderOptions,
  done: (error: Error | undefined) => void,
): void {
  const { id, cluster, servers, folder } = options;
  const store = walStore({ disk: nodeDisk(folder) });
  store.open((error, { identity }) => {
    if (error !== undefined) return done(error);
    if (identity !== undefined) {
      const existing = `server ${identity.serverId} of cluster ${identity.clusterId}`;
      return store.close(() => done(new Error(`${folder} holds ${existing} already`)));
    }
    const identityOptions = { clusterId: cluster, serverId: id, servers };
    bootstrapStore(store, identityOptions, systemRandom(), (bootstrapError) =>
      store.close(() => done(bootstrapError)),
    );
  });
}

/** Returns the file whose existence says that a folder holds replicated machines, not keys. */
export function machinesMarkerOf(folder: string): string {
  return join(folder, 'machines');
}

export function hasMachinesMarker(folder: string): boolean {
  return existsSync(machinesMarkerOf(folder));
}
