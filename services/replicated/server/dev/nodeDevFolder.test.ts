import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { failListening } from '../../../../actors/testSupport/nodeBuiltins.fixture.js';
import { temporaryFolder } from '../testSupport/localServer.fixture.js';
import { prepareFolder, resetFolder } from './nodeDevFolder.js';

function folderWithLog(): string {
  const folder = temporaryFolder();
  mkdirSync(join(folder, 'log'));
  writeFileSync(join(folder, 'log', 'identity'), '{}');
  return folder;
}

it('a folder with other content is neither used nor reset', async () => {
  const folder = folderWithLog();
  await expect(prepareFolder(folder)).rejects.toThrow('something other than a development server');
  await resetFolder(folder);
  expect(readdirSync(folder)).toEqual(['log']);
});

it.each([undefined, 3])('a folder has the version of its marker: %s', async (version) => {
  const folder = folderWithLog();
  writeFileSync(join(folder, 'charts.json'), JSON.stringify({ version }));
  expect((await prepareFolder(folder))?.version).toBe(version);
});

it('a folder in which no log can be created is refused', async () => {
  const folder = temporaryFolder();
  for (const name of ['charts.json', 'log']) writeFileSync(join(folder, name), '{}');
  await expect(prepareFolder(folder)).rejects.toThrow(folder);
});

it.runIf(process.platform === 'linux')(
  'a reset that cannot take the lock deletes nothing',
  async () => {
    const folder = folderWithLog();
    writeFileSync(join(folder, 'charts.json'), '{}');
    failListening(() => true, 'EMFILE');
    await expect(resetFolder(folder)).rejects.toThrow('cannot take the lock');
    expect(readdirSync(join(folder, 'log'))).toEqual(['identity']);
  },
);
