import { once } from 'node:events';
import { createConnection } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { createActor, toPromise } from 'xstate';
import { connect } from '../../services/replicated/server/client/nodeConnect.js';
import {
  patient,
  stoppedLater,
} from '../../services/replicated/server/testSupport/localServer.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { freePorts } from '../freePorts.js';
import { machineCluster } from '../testSupport/machineCluster.fixture.js';
import { outputOf } from '../testSupport/processes.fixture.js';
import { projectWith, save } from '../testSupport/project.fixture.js';

const source = `
  import { once } from 'node:events';
  import { activity, replicate } from 'raftchart';
  import { assign, setup } from 'xstate';
  const work = activity(async ({ input, attempt }) => {
    console.log('running', input);
    if (input === 'careless') void Promise.reject(new Error('analytics is down'));
    if (input === 'heavy') for (const end = Date.now() + 5000; Date.now() < end; );
    if (input === 'fatal' && attempt === 1) process.exit(7);
    if (input === 'slow' && attempt === 1) await once(process, 'SIGTERM');
    if (input === 'stuck') await new Promise(() => {});
    return { attempt, command: process.argv[2] };
  });
  const job = setup({ actors: { work } }).createMachine({
    context: ({ input }) => input,
    output: ({ context }) => context.result,
    initial: 'working',
    states: {
      working: {
        invoke: {
          src: 'work',
          input: ({ context }) => context.kind,
          onDone: { target: 'done', actions: assign({ result: ({ event }) => event.output }) },
        },
      },
      done: { type: 'final' },
    },
  });
  export const machines = replicate({ job });
  export const access = { authorize: () => true };
`;

it('heavy, crashing and careless activities cause no election, and lose nothing', async () => {
  const project = projectWith({ 'machines.js': source });
  // The longest election timeout is 4 s, which the heavy activity exceeds.
  const env = { RAFTCHART_ELECTION_TIMEOUT_MS: '2000', RAFTCHART_DRAIN_MS: '60000' };
  const { layout, runs } = await machineCluster(project, 1, { env });
  const client = stoppedLater(await connect(layout.raftAddresses, patient));
  const run = async (kind: string, key = kind) => {
    await client.actor('job', key).start({ input: { kind }, ...patient });
    return toPromise(createActor(client.actor('job', key)).start());
  };
  const startWorker = async (leaseMs: number) => {
    const flags = [
      `--servers=${layout.members.join()}`,
      `--lease-ms=${leaseMs}`,
      '--drain-ms=60000',
    ];
    const worker = project.run('worker', 'machines.js', ...flags);
    await worker.printed(/runs the activities/u);
    return worker;
  };
  const log = () => runs.map((server) => server.output()).join('');
  const terms = () => new Set(log().match(/leader in term \d+/gu));

  expect(await run('careless')).toEqual({ attempt: 1, command: 'serve' });
  await eventually(() =>
    expect(log()).toMatch(/of job\/careless did not await .*analytics is down/u),
  );
  const termsBefore = terms();
  expect(termsBefore.size).toBeGreaterThan(0);

  const doomed = await startWorker(4_000);
  const fatal = run('fatal');
  await outputOf(doomed, 7);
  const worker = await startWorker(60_000);
  expect(await run('heavy')).toMatchObject({ command: 'worker' });
  expect(await fatal).toEqual({ attempt: 2, command: 'worker' });
  expect(terms()).toEqual(termsBefore);

  // SIGTERM lets the attempt end, first on the worker and then on the leader.
  for (const [command, processes] of [
    ['worker', [worker]],
    ['serve', runs],
  ] as const) {
    const slow = run('slow', command);
    const busy = await eventually(
      () => processes.find((it) => it.output().includes('running slow')) ?? expect.fail(),
    );
    busy.signal('SIGTERM');
    expect(await slow).toEqual({ attempt: 1, command });
    await outputOf(busy);
  }
});

it('a worker answers probes, and dev reports it after an edit of an imported file', async () => {
  const project = projectWith({ 'machines.js': `import './rate.js';${source}`, 'rate.js': '' });
  const [port, http] = await freePorts(2);
  const get = (route: string) => fetch(`http://127.0.0.1:${http}/${route}`);
  const probes = async () => [(await get('live')).status, (await get('ready')).status];
  const flags = [`--servers=127.0.0.1:${port}`, `--http=127.0.0.1:${http}`];
  const worker = project.run('worker', 'machines.js', ...flags);
  await eventually(async () => expect(await probes()).toEqual([200, 503]));
  const dev = project.run('dev', 'machines.js', `--port=${port}`);
  await eventually(async () => expect(await probes()).toEqual([200, 200]));
  expect(await (await get('metrics')).text()).toContain('raftchart_worker_ready 1\n');
  expect(dev.output()).not.toContain('restart it');
  save(project, { 'rate.js': 'export const rate = 2;' });
  await eventually(() =>
    expect(dev.output()).toMatch(/worker \S+ was started before the latest edit/u),
  );
  worker.signal('SIGTERM');
  await outputOf(worker);
  dev.signalGroup('SIGINT');
  await outputOf(dev);
});

it.each([
  ['let a handler of the module finish', 'process.once', 600_000, true],
  ['end such a handler at --drain-ms', 'setInterval(() => {}, 1e6); process.once', 0, undefined],
  ['do not wait for a module without one', 'setInterval(() => {}, 1e6); void', 600_000, false],
])('on SIGTERM, worker and serve %s', async (_, listen, drainMs, isFlushed) => {
  const handler = `${listen}('SIGTERM', () => setTimeout(() => console.log('flushed'), 500));`;
  const project = projectWith({ 'machines.js': source + handler });
  const env = { RAFTCHART_DRAIN_MS: String(drainMs) };
  const { layout, runs } = await machineCluster(project, 1, { env });
  const flags = [`--servers=${layout.members.join()}`, `--drain-ms=${drainMs}`];
  const worker = project.run('worker', 'machines.js', ...flags);
  await worker.printed(/runs the activities/u);
  for (const run of [worker, ...runs]) {
    run.signal('SIGTERM');
    const output = await outputOf(run);
    if (isFlushed !== undefined) expect(output.includes('flushed')).toBe(isFlushed);
  }
});

it('serve exits with 0 after waiting for both a stuck activity and a stuck client', async () => {
  const project = projectWith({ 'machines.js': source });
  const { layout, runs } = await machineCluster(project, 1, {
    env: { RAFTCHART_DRAIN_MS: '5500' },
  });
  const client = stoppedLater(await connect(layout.raftAddresses, patient));
  await client.actor('job', 'a').start({ input: { kind: 'stuck' }, ...patient });
  const leader = await eventually(
    () => runs.find((run) => run.output().includes('running stuck')) ?? expect.fail(),
  );
  const port = layout.servers[runs.indexOf(leader)]!.redisPort;
  const socket = createConnection({ host: '127.0.0.1', port, allowHalfOpen: true });
  onTestFinished(() => void socket.destroy());
  socket.on('error', () => {}).write('PING\r\n');
  await once(socket, 'data');
  leader.signal('SIGTERM');
  expect(await leader.ended, leader.output()).toBe(0);
});
