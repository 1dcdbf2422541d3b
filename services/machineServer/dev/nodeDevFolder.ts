/** The folder of a development server: its log, and the skeleton of the machines that wrote it. */
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { bootstrapServer } from '../../../actors/bootstrap.js';
import { StoreLocked } from '../../../actors/store/disk.js';
import { directoryStore } from '../../../actors/store/nodeDirectoryStore.js';
import { systemClock } from '../../../actors/time/clock.js';
import { writeAtomically } from '../../operations/backup/nodeBackupFile.js';
import { definitionOf, type Replicated } from '../../replicated/replicate.js';
import type { UnfitInstance } from '../../replicated/versions/findUnfitInstances.js';
import { convert, type DevPlatform, devIdentity } from './devStore.js';
import { type Skeleton, skeletonOf } from './skeleton.js';

const names = { log: 'log', skeleton: 'charts.json' } as const;

export function platformOf(folder: string): DevPlatform {
  return { clock: systemClock(), createStore: () => directoryStore(join(folder, names.log)) };
}

/** Creates the folder, or adapts its instances to `machines`. Resolves with the forgotten ones. */
export async function prepareFolder(
  folder: string,
  machines: Replicated<any>,
  mayForget: boolean,
): Promise<readonly UnfitInstance[]> {
  const platform = platformOf(folder);
  const file = join(folder, names.skeleton);
  const text = JSON.stringify(skeletonOf(definitionOf(machines).releases.newest));
  const writeSkeleton = () => writeAtomically(file, [new TextEncoder().encode(text)]);
  if (!existsSync(file)) {
    await mkdir(folder, { recursive: true });
    if ((await readdir(folder)).some((name) => !name.startsWith('.')))
      throw new Error(`${folder} holds something other than a development server; choose another`);
    await writeFile(join(folder, '.gitignore'), '*\n', { flag: 'wx' }).catch(() => {});
    await writeSkeleton();
  }
  if (!existsSync(join(folder, names.log, 'identity'))) {
    await bootstrapServer({ ...devIdentity, store: platform.createStore() });
    await writeSkeleton();
  }
  const stored = await readFile(file, 'utf8');
  if (stored === text) return [];
  const forgotten = await convert(machines, JSON.parse(stored) as Skeleton, {
    ...platform,
    mayForget,
  });
  await writeSkeleton();
  return forgotten;
}

/** Deletes all instances. Leaves any other folder alone, and rejects while a server runs on it. */
export async function resetFolder(folder: string): Promise<void> {
  if (!existsSync(join(folder, names.skeleton))) return;
  const store = platformOf(folder).createStore();
  const error = await new Promise<Error | undefined>((resolve) => store.open(resolve));
  if (error instanceof StoreLocked) throw error;
  if (error === undefined) await new Promise<void>((resolve) => store.close(() => resolve()));
  await rm(join(folder, names.log), { recursive: true, force: true });
}
