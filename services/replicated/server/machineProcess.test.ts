/** Tests a process that has not started, with scripted ports to its groups. */
import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import type { ActorConnection } from '../client/followChanges.js';
import { replicate } from '../replicate.js';
import { MachineProcess } from './machineProcess.js';
import { machinePlatform } from './nodeMachinePlatform.js';
import { temporaryFolder } from './testSupport/localServer.fixture.js';

const request = {} as never;
const stopped = { code: 'RAFT_STOPPED', outcome: 'notDone' };

function setUp() {
  const [clock, drain] = [new ManualClock(), vi.fn(() => false)];
  const machines = replicate({ m: createMachine({}) });
  const group = { cluster: 'main', servers: {}, folder: temporaryFolder() };
  const options = { ...group, id: 's1', redisPort: 0, drainMs: 100 };
  const process = new MachineProcess(
    ((id: string) => Object.assign(machines(id), { drain })) as never,
    options,
    { ...machinePlatform(options), clock },
  );
  const names = ['main', 'main/2'];
  process.groupNames = () => names;
  const portTo = vi.spyOn(process.connections, 'portTo').mockImplementation((name) => ({
    request: (_, done) =>
      queueMicrotask(() => done({ type: 'done', index: 1, bytes: jsonCodec.encode(name) })),
  }));
  const clients = () => process.connection.connections() as unknown as ActorConnection[];
  return { process, clock, drain, names, portTo, clients };
}

it.each([
  ['its activities have ended', 40, true],
  ['drainMs is over', 100, false],
])('drains until %s', (_, ms, haveEnded) => {
  const [{ process, clock, drain }, done] = [setUp(), vi.fn()];
  process.drainActivities(done);
  clock.advance(ms - 1);
  expect(done).not.toHaveBeenCalled();
  drain.mockReturnValue(haveEnded);
  clock.advance(1);
  expect([done.mock.calls.length, clock.timers]).toEqual([1, 0]);
});

it('keeps one client for each group, and replaces that of a group that is lost', async () => {
  const { clients, portTo } = setUp();
  const [, lost] = clients();
  portTo.mock.lastCall![1]();
  await expect(lost!.query(request)).rejects.toMatchObject(stopped);
  expect(await Promise.all(clients().map((it) => it.query(request)))).toEqual(['main', 'main/2']);
  expect(portTo.mock.calls.map(([name]) => name)).toEqual(['main', 'main/2', 'main/2']);
});

it('refuses calls once it stops, also for a group that it has not used', async () => {
  const [{ process, clock, clients, names }, done] = [setUp(), vi.fn()];
  clients();
  process.stop(done);
  names.push('main/3');
  for (const client of clients())
    await expect(client.query(request)).rejects.toMatchObject(stopped);
  for (let tick = 0; tick < 5; tick++) await setImmediate(clock.settle());
  expect(done).toHaveBeenCalledOnce();
});

it('measures its reads, but not its watches', async () => {
  const [{ process, clients }, onTiming] = [setUp(), vi.fn()];
  process.monitoredSource().commandTimer!().listen(onTiming);
  await Promise.all([clients()[0]!.query(request), clients()[0]!.watch(request)]);
  expect(onTiming.mock.calls).toEqual([['read', 'done', 0]]);
});
