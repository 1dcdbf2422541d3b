/** The folder of a development server: its log, and a file that marks the folder as such. */

import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { bootstrapServer } from '../../../../actors/bootstrap.js';
import { directoryStore } from '../../../../actors/store/nodeDirectoryStore.js';
import { nodeDisk } from '../../../../actors/store/nodeDisk.js';
import { systemClock } from '../../../../actors/time/clock.js';
import { encoder } from '../../../../actors/wire/utf8.js';
import { writeAtomically } from '../../../platform/operations/backup/nodeBackupFile.js';
import type { ChartSet, ChartSkeleton } from '../../model/state/storedCharts.js';
import { storedChartOf } from '../../step/adapting/skeleton.js';
import { type DevPlatform, devIdentity } from './devStore.js';

/** The marker's content. Below feature level 6 it holds the charts, which the log then lacks. */
interface Marker {
  readonly version?: number;
  readonly machines?: Readonly<Record<string, ChartSkeleton>>;
}

const names = { log: 'log', marker: 'charts.json' } as const;

export function platformOf(folder: string): DevPlatform {
  return { clock: systemClock(), createStore: () => directoryStore(join(folder, names.log)) };
}

/** Creates the folder if needed. Resolves with the charts in its marker, if that has any. */
export async function prepareFolder(folder: string): Promise<ChartSet | undefined> {
  const file = join(folder, names.marker);
  if (!existsSync(file)) {
    await mkdir(folder, { recursive: true });
    if ((await readdir(folder)).some((name) => !name.startsWith('.')))
      throw new Error(`${folder} holds something other than a development server; choose another`);
    await writeFile(join(folder, '.gitignore'), '*\n', { flag: 'wx' }).catch(() => {});
    await writeAtomically(file, [encoder.encode('{}')]);
  }
  if (!existsSync(join(folder, names.log, 'identity')))
    await bootstrapServer({ ...devIdentity, store: platformOf(folder).createStore() });
  const { version, machines = {} } = JSON.parse(await readFile(file, 'utf8')) as Marker;
  const charts = Object.entries(machines).map(([name, chart]) => storedChartOf(name, name, chart));
  return version === undefined ? undefined : { id: names.marker, version, charts };
}

/** Deletes all instances. Leaves any other folder alone, and rejects if it cannot take the lock. */
export async function resetFolder(folder: string): Promise<void> {
  if (!existsSync(join(folder, names.marker))) return;
  const disk = nodeDisk(join(folder, names.log));
  const release = await promisify(disk.prepare.bind(disk))();
  await new Promise<void>((resolve) => release(resolve));
  await rm(join(folder, names.log), { recursive: true, force: true });
}
