import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { bootstrapServer } from '../../../actors/bootstrap.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { walStore } from '../../../actors/store/wal/walStore.js';
import { proposal } from '../../../machines/entry.js';
import { eventually } from '../../../properties/testSupport/eventually.js';
import { hasMachinesMarker } from '../../host/nodeDataFolder.js';
import { markGroupRemoved, removedGroupText } from '../../host/nodeRemovedGroups.js';
import { activity } from '../activities/activity.js';
import { replicate } from '../replicate.js';
import { claimFolder } from './nodeMachinesFolder.js';
import { serveMachines } from './nodeServeMachines.js';
import {
  localServer,
  patient,
  singleMember,
  temporaryFolder,
} from './testSupport/localServer.fixture.js';

it('a server that stops aborts an activity that outlasts drainMs', async () => {
  const signals: AbortSignal[] = [];
  const src = activity(({ signal }) => new Promise(() => signals.push(signal)));
  const machines = replicate({ job: createMachine({ invoke: { src } }) });
  const { server } = await localServer(machines, { drainMs: 10 });
  await machines.actor(server, 'job', 'k').start(patient);
  await eventually(() => expect(signals).toMatchObject([{ aborted: false }]));
  await server.stop();
  await eventually(() => expect(signals).toMatchObject([{ aborted: true }]));
});

it.each([
  [{}, 'holds no server'],
  [{ bootstrap: true, id: 's2' }, 's2 is not listed'],
  [{ bootstrap: true, groups: 0 }, 'groups: 0 is not'],
])('a server with an empty folder and %j does not start', async (options, message) => {
  const member = { ...(await singleMember('shop')), ...options };
  await expect(serveMachines(replicate({ m: createMachine({}) }), member)).rejects.toThrow(message);
});

it('a server whose group was removed does not start again', async () => {
  const machines = replicate({ m: createMachine({}) });
  const { server, options } = await localServer(machines);
  await server.stop();
  markGroupRemoved('shop', options.folder);
  await expect(serveMachines(machines, options)).rejects.toThrow(
    removedGroupText('shop', options.folder),
  );
});

it.each([
  ['{}', true],
  ['\u0001key', false],
])('a folder with the command %j is claimed for machines: %s', async (command, isClaimed) => {
  const folder = temporaryFolder();
  const store = walStore({ disk: nodeDisk(folder), segmentBytes: 65_536 });
  await bootstrapServer({ id: 'a', cluster: 'c', servers: { a: 'a:1' }, store });
  await promisify(store.open.bind(store))();
  const entries = [{ ...proposal('command', Buffer.from(command)), index: 2, term: 1, stampMs: 0 }];
  store.append({ number: 1, currentTerm: 1, votedFor: undefined, isVote: false, entries });
  await new Promise<void>((done) => store.close(done));
  const error = await claimFolder(folder).catch(String);
  expect([hasMachinesMarker(folder), error]).toEqual([
    isClaimed,
    isClaimed ? undefined : expect.stringContaining('holds keys'),
  ]);
});
