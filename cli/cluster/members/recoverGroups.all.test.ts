import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { surveyFolder } from '../../../actors/membership/inspectDataFolder.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import {
  bootstrapGroupFolder,
  groupFolder,
} from '../../../services/platform/host/nodeDataFolder.js';
import { testWorkspace } from '../../testSupport/processes.fixture.js';
import { recover } from './recover.js';

it('recover leaves a group with other voters alone', async () => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  onTestFinished(() => log.mockRestore());
  const data = testWorkspace().folder;
  const bootstrap = (cluster: string, number: number, peer: string) =>
    promisify(bootstrapGroupFolder)({
      id: 's1',
      cluster,
      servers: { s1: '127.0.0.1:1', [peer]: '127.0.0.1:2' },
      folder: groupFolder(data, number),
    });
  const votersOf = async (number: number) =>
    (await promisify(surveyFolder)(nodeDisk(groupFolder(data, number))))!.configuration.voters[0];
  await bootstrap('main', 1, 's2');
  await bootstrap('main/2', 2, 's3');
  await expect(recover({ data, acceptLoss: true })).rejects.toThrow('--group');
  await recover({ data, acceptLoss: true, group: 'main' });
  expect([await votersOf(1), await votersOf(2)]).toEqual([['s1'], ['s1', 's3']]);
});
