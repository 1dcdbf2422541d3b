import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { recordedAt } from '../../model/state/storedCharts.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { temporaryFolder } from '../testSupport/localServer.fixture.js';
import { platformOf, prepareFolder, resetFolder } from './nodeDevFolder.js';

it('a reset removes only the log of a development server that is not running', async () => {
  const [foreign, own] = [temporaryFolder(), temporaryFolder()];
  const haveLogs = () => [foreign, own].map((folder) => existsSync(join(folder, 'log')));
  mkdirSync(join(foreign, 'log'));
  await prepareFolder(own);
  const store = platformOf(own).createStore();
  await new Promise((resolve) => store.open(resolve));
  await expect(resetFolder(own)).rejects.toThrow(own);
  expect(haveLogs()).toEqual([true, true]);
  await new Promise<void>((resolve) => store.close(() => resolve()));
  for (const folder of [foreign, own]) await resetFolder(folder);
  expect(haveLogs()).toEqual([true, false]);
});

it('the charts in the marker of an earlier release are read', async () => {
  const folder = temporaryFolder();
  const { charts } = recordedAt(6, chartSetOf(versionCodeOf(createMachine({}))));
  writeFileSync(
    join(folder, 'charts.json'),
    JSON.stringify({ version: 3, machines: { m: charts[0]!.skeleton } }),
  );
  expect(await prepareFolder(folder)).toEqual({
    id: 'charts.json',
    version: 3,
    charts: [{ ...charts[0], handlers: undefined }],
  });
});

it('a new folder is hidden from git, and a reset releases its lock', async () => {
  const folder = join(temporaryFolder(), 'new');
  await prepareFolder(folder);
  expect(readFileSync(join(folder, '.gitignore'), 'utf8')).toBe('*\n');
  // A second name keeps the folder's lock within reach after the reset.
  const [log, target] = [join(folder, 'log'), join(folder, 'target')];
  renameSync(log, target);
  symlinkSync(target, log);
  await resetFolder(folder);
  expect(existsSync(log)).toBe(false);
  expect(readdirSync(target).filter((name) => name.startsWith('lock'))).toEqual([]);
});
