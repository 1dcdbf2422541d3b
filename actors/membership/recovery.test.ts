import { promisify } from 'node:util';
import { beforeAll, expect, it, vi } from 'vitest';
import { changeState, membershipFeatureLevel } from '../../machines/state/membershipChange.js';
import { SectorDisk } from '../../sim/disks/disk.js';
import { fromReducer } from '../applying/fromReducer.js';
import { bootstrapServer, createServer, type Server } from '../server.js';
import { walStore } from '../store/wal/walStore.js';
import { systemClock } from '../time/clock.js';
import { memoryNetwork } from '../transport/memoryTransport.js';
import { surveyFolder } from './inspectDataFolder.js';
import { isSoleMember, recoverAsSoleMember, validateRecovery } from './recovery.js';

const servers = { s1: 'one:1', s2: 'two:1', s3: 'three:1' };
const ids = Object.keys(servers);
const sum = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});
const newDisk = () => new SectorDisk((_kind, _file, run) => queueMicrotask(run));
/** Uses small segments, since these disks are in memory. */
const storeOn = (disk: SectorDisk) => walStore({ disk, segmentBytes: 65_536 });
/** Longer than the default five seconds, for busy machines. */
const timeoutMs = 60_000;
const surveyDisk = async (disk: SectorDisk) => (await promisify(surveyFolder)(disk))!;

/** The disks hold the logs and snapshots of three servers after this many increments. */
const increments = 12;
const disks = ids.map(newDisk);

beforeAll(async () => {
  const network = memoryNetwork(systemClock());
  const running: Server<number, number, void, number>[] = [];
  for (const [i, id] of ids.entries()) {
    const options = { id, cluster: 'c', servers, store: storeOn(disks[i]!) };
    await bootstrapServer(options);
    const settings = { snapshotAfterEntries: 5 };
    const transport = network.transport(id);
    running.push(createServer({ ...options, transport, stateMachine: sum, settings, timeoutMs }));
  }
  await Promise.all(running.map((server) => server.start()));
  for (let i = 0; i < increments; i++) await running[0]!.execute(1);
  await Promise.all(running.map((server) => server.stop()));
});

function createOn(id: string, disk: SectorDisk) {
  const transport = memoryNetwork(systemClock()).transport(id);
  const options = { id, cluster: 'c', servers, transport, store: storeOn(disk) };
  return createServer({ ...options, stateMachine: sum, timeoutMs });
}

it('lets a survivor lead with all its data, and retires the other ids', async () => {
  const [, disk] = disks;
  const survey = await surveyDisk(disk!);
  expect([isSoleMember(survey), validateRecovery(survey)]).toEqual([false, undefined]);
  expect(survey.commitIndex).toBeGreaterThan(increments / 2);
  expect(survey.last.index).toBeGreaterThanOrEqual(survey.commitIndex);
  await promisify(recoverAsSoleMember)(storeOn(disk!), survey);

  const after = await surveyDisk(disk!);
  expect(after.currentTerm).toBeGreaterThan(survey.currentTerm);
  expect([isSoleMember(after), after.identity.membersChanged]).toEqual([true, true]);
  const { retired, level, founding } = after.configuration;
  expect([changeState(after.configuration), retired, level, founding]).toEqual([
    'settled',
    ['s1', 's3'],
    membershipFeatureLevel,
    's1,s2,s3',
  ]);
  const server = createOn('s2', disk!);
  await server.start();
  expect(await server.execute(1)).toBe(increments + 1);
  await server.stop();
});

it('writes nothing if the folder has changed or is in use', async () => {
  const [disk] = disks;
  const survey = await surveyDisk(disk!);
  const older = { ...survey, last: { ...survey.last, index: survey.last.index - 1 } };
  const recover = promisify(recoverAsSoleMember);
  await expect(recover(storeOn(disk!), older)).rejects.toThrow(/written .* meanwhile/u);
  expect(await surveyDisk(disk!)).toEqual(survey);
  const store = storeOn(disk!);
  await new Promise<unknown>((resolve) => store.open(resolve));
  await expect(surveyDisk(disk!)).rejects.toMatchObject({ code: 'RAFT_STORE_LOCKED' });
  await expect(recover(storeOn(disk!), survey)).rejects.toMatchObject({
    code: 'RAFT_STORE_LOCKED',
  });
});

it('rejects a server that is not a member', async () => {
  const [, , disk] = disks;
  const survey = await surveyDisk(disk!);
  const identity = { ...survey.identity, serverId: 's9' };
  expect(validateRecovery({ ...survey, identity })).toMatch(/^server s9 is no member .* s1, s2/u);
  const configuration = { ...survey.configuration, members: [] };
  expect(validateRecovery({ ...survey, configuration })).toContain('was never added');
});

it('surveys an uninitialized folder as undefined', async () => {
  expect(await surveyDisk(newDisk())).toBe(undefined);
});

it('reports the error of a failed write', async () => {
  const disk = newDisk();
  await bootstrapServer({ id: 's1', cluster: 'c', servers, store: storeOn(disk) });
  const [survey, store, error] = [await surveyDisk(disk), storeOn(disk), new Error('EIO')];
  const listen = vi.spyOn(store, 'listen');
  store.append = () => listen.mock.lastCall![0].failed(error);
  await expect(promisify(recoverAsSoleMember)(store, survey)).rejects.toBe(error);
});

it('surveys the newest snapshot of a folder', async () => {
  const disk = newDisk();
  const options = { id: 's1', cluster: 'c', servers: { s1: servers.s1 }, store: storeOn(disk) };
  await bootstrapServer(options);
  const transport = memoryNetwork(systemClock()).transport('s1');
  const settings = { snapshotAfterEntries: 2 };
  const server = createServer({ ...options, transport, stateMachine: sum, settings, timeoutMs });
  const taken = new Promise<void>((resolve) => {
    server.events$.subscribe((event) => event.type === 'snapshotTaken' && resolve());
  });
  await server.start();
  await server.execute(1);
  await taken;
  await server.stop();
  expect((await surveyDisk(disk)).snapshotIndex).toBeGreaterThanOrEqual(2);
});
