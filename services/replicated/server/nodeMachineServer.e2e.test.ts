import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { bootstrapServer } from '../../../actors/bootstrap.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { walStore } from '../../../actors/store/wal/walStore.js';
import { probePort } from '../../../cli/freePorts.js';
import { proposal } from '../../../machines/state/entry.js';
import { eventually } from '../../../testSupport/eventually.js';
import { slow } from '../../../testSupport/sampling.js';
import { HostProcess } from '../../platform/host/hostProcess.js';
import { groupFolder, hasMachinesMarker } from '../../platform/host/nodeDataFolder.js';
import {
  isGroupRemoved,
  markGroupRemoved,
  removedGroupText,
} from '../../platform/host/nodeRemovedGroups.js';
import { logEvents } from '../../platform/operations/monitoring/nodeLogging.js';
import { replicate } from '../replicate.js';
import { activity } from '../step/activity.js';
import { claimFolder, writeMachinesMarker } from './nodeMachinesFolder.js';
import { serveMachines } from './nodeServeMachines.js';
import {
  localServer,
  patient,
  singleMember,
  stoppedLater,
  temporaryFolder,
} from './testSupport/localServer.fixture.js';

it('a server that stops aborts an activity that outlasts drainMs', slow, async () => {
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

it('a server whose group was removed does not start again', slow, async () => {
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
  await promisify(store.open.bind(store))();
  await new Promise<void>((done) => store.close(done));
  // A marker overrides the check.
  await writeMachinesMarker(folder);
  await claimFolder(folder);
});

it.each([
  [1, false],
  [100, false],
  [101, true],
])('%i groups are refused before the folder is used: %s', async (groups, isRefused) => {
  const options = { ...(await singleMember('shop')), bootstrap: true, groups };
  const folder = join(options.folder, 'file');
  writeFileSync(folder, '');
  const started = serveMachines(replicate({ m: createMachine({}) }), { ...options, folder });
  await expect(started).rejects.toThrow(isRefused ? 'from 1 to 100' : folder);
});

/** Returns a function that emits an event of the next process. */
function emitterOf(event: 'onFailure' | 'onRemoval' | 'onGroupRemoval') {
  const subscribe = vi.spyOn(HostProcess.prototype, event);
  onTestFinished(() => subscribe.mockRestore());
  return (value?: unknown) => subscribe.mock.lastCall![0](value as never);
}

it('each group has its own port and folder, which its removal marks', slow, async () => {
  const remove = emitterOf('onGroupRemoval');
  const { servers, adminPort } = await singleMember('shop');
  const more = { groups: 2, listen: servers.s1, adminPort };
  const { server, options } = await localServer(replicate({ m: createMachine({}) }), more);
  const port = Number(servers.s1.split(':')[1]);
  for (const used of [port, port + 10, adminPort])
    expect(await probePort(used)).toMatchObject({ code: 'EADDRINUSE' });
  remove('shop/2');
  expect([1, 2].map((n) => isGroupRemoved(groupFolder(options.folder, n)))).toEqual([false, true]);
  expect(hasMachinesMarker(options.folder)).toBe(true);
  const log = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => log.mockRestore());
  // A folder of the marker's name makes the write fail.
  mkdirSync(join(options.folder, 'removed'));
  remove('shop');
  expect(log).toHaveBeenCalledWith(expect.stringContaining('cannot mark shop as removed'));
  await Promise.all([server.stop(), server.stopped]);
});

it.each([
  ['onFailure', new Error('the disk is broken')],
  ['onRemoval', undefined],
] as const)('a server stops by itself %s', async (event, error) => {
  const emit = emitterOf(event);
  const options = await singleMember('shop');
  const store = walStore({ disk: nodeDisk(options.folder), segmentBytes: 65_536 });
  const { id, cluster, servers } = options;
  await bootstrapServer({ id, cluster, servers, store });
  const server = stoppedLater(await serveMachines(replicate({ m: createMachine({}) }), options));
  emit(error);
  expect(await server.stopped.catch((thrown: unknown) => thrown)).toBe(error);
  expect(server.status().role).toBe('stopped');
});

it.each([false, true])('a failure is logged once; logEvents: %s', slow, async (isCalled) => {
  const [printed, written]: [string[], string[]] = [[], []];
  const print = vi.spyOn(console, 'error').mockImplementation((line) => void printed.push(line));
  onTestFinished(() => print.mockRestore());
  const after = { 1: { actions: assign(() => JSON.parse('{')) } };
  const machines = replicate({ job: createMachine({ after }) });
  const { server } = await localServer(machines);
  if (isCalled) logEvents(server, { write: (line) => written.push(line) });
  await machines.actor(server, 'job', 'k').start(patient);
  const countIn = (lines: string[]) => lines.filter((it) => it.includes('k of job failed')).length;
  await eventually(() =>
    expect([printed, written].map(countIn)).toEqual(isCalled ? [0, 1] : [1, 0]),
  );
  expect(printed.filter((line) => line.includes(' info '))).toEqual([]);
});
