/** Runs the workflow patterns of the guides on real processes, through faults. */
import { expect, it } from 'vitest';
import { freePorts } from '../../../cli/freePorts.js';
import type { CommandRun } from '../../../cli/testSupport/commandRun.fixture.js';
import { machineCluster, serverNumbers } from '../../../cli/testSupport/machineCluster.fixture.js';
import { outputOf } from '../../../cli/testSupport/processes.fixture.js';
import { projectWith, save } from '../../../cli/testSupport/project.fixture.js';
import { connect } from '../../../services/replicated/server/client/nodeConnect.js';
import {
  patient,
  stoppedLater,
} from '../../../services/replicated/server/testSupport/localServer.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';
import { guideFiles } from './guide.fixture.js';
import { startLedger } from './ledger.fixture.js';
import {
  heldAccounts,
  nameInFirstHalf,
  runPatterns,
  startBatch,
  untilCalled,
  type World,
} from './workloads.fixture.js';

/** These jobs need the same tree of 1,111 batches as 10,000 would. */
const jobCount = 3_000;
/** The guide's limit for a tenant in one group. */
const tenantLimit = 25;

const modules = {
  'v1.ts': `
    import { replicate } from 'raftchart';
    import { charts } from './machines.ts';
    export const options = { finalKeptMs: { job: 1000 } };
    export const machines = replicate(charts, options);
    export const access = { authorize: () => false };`,
  'v2.ts': `
    import { replicate } from 'raftchart';
    import { charts } from './machines.ts';
    import { options } from './v1.ts';
    export { access } from './v1.ts';
    const migrate = (old) => ({ ...old, context: { ...old.context, isMigrated: true } });
    export const machines = replicate(charts, { ...options, version: 2, migrate });`,
};

/** Waits until another process has taken over each activity that the fault has interrupted. */
function untilTakenOver(world: World, name: string): Promise<void> {
  return eventually(() => {
    for (const { calls } of heldAccounts(world, name))
      expect(new Set(calls.map(({ pid }) => pid)).size).toBeGreaterThan(1);
  });
}

it('the patterns give exact results under dev, through a reload', async () => {
  const ledger = await startLedger();
  const project = projectWith({ ...guideFiles, 'services.ts': ledger.services });
  const [port] = await freePorts(1);
  await project.run('dev', 'machines.ts', `--port=${port}`).printed(/#actors/u);
  const world = { ledger, client: stoppedLater(await connect(`127.0.0.1:${port}`, patient)) };
  const finishBatch = await startBatch(world, 'large', 123);
  await untilCalled(ledger.account('large'), tenantLimit);
  await runPatterns(world, 'reload', async () => {
    save(project, { 'services.ts': `${ledger.services}// edited` });
    await untilTakenOver(world, 'reload');
  });
  await finishBatch();
  expect(ledger.account('large').concurrencyMax()).toBe(tenantLimit);
});

it('the patterns give exact results on two groups, through kills and a deploy', async () => {
  const ledger = await startLedger();
  const project = projectWith({ ...guideFiles, ...modules, 'services.ts': ledger.services });
  const env = { RAFTCHART_ELECTION_TIMEOUT_MS: '1000', RAFTCHART_DRAIN_MS: '100' };
  const cluster = await machineCluster(project, 2, { module: 'v1.ts', env });
  const client = stoppedLater(await connect(cluster.layout.raftAddresses, patient));
  const world = { ledger, client };
  const startWorker = async (module: string): Promise<CommandRun> => {
    const servers = `--servers=${cluster.layout.members.join()}`;
    const worker = project.run('worker', module, servers, '--lease-ms=5000', '--drain-ms=100');
    await worker.printed(/runs the activities/u);
    return worker;
  };
  const startWorkers = (module: string) => Promise.all([startWorker(module), startWorker(module)]);
  /** Reads the logs, because a request would delay the kill until the calls have ended. */
  const leaderOf = (group: string): number => {
    const pattern = new RegExp(String.raw` ${group}: leader in term (\d+)`, 'gu');
    const terms = cluster.runs.map((run) =>
      Number([...run.output().matchAll(pattern)].at(-1)?.[1] ?? 0),
    );
    expect(Math.max(...terms), cluster.runs[0]!.output()).toBeGreaterThan(0);
    return terms.indexOf(Math.max(...terms));
  };
  const killLeader = async (group: string) => {
    const n = leaderOf(group);
    cluster.runs[n]!.assertRunning();
    await cluster.runs[n]!.kill();
    cluster.serve(n, { module: 'v1.ts', env });
    await cluster.untilReady(n);
  };
  let workers = await startWorkers('v1.ts');

  // The first kill meets the tree of batches while it grows.
  const large = ledger.account('large');
  const finishBatch = await startBatch(world, 'large', jobCount);
  await untilCalled(large);
  await killLeader('main');
  const renderingCount = async () =>
    (await client.count({ machine: 'job', ...patient })).byState['rendering'] ?? 0;
  await eventually(async () => expect(await renderingCount()).toBe(jobCount));

  // Another tenant's job ends before the first of the large batch.
  await (await startBatch(world, 'small', 1))();
  expect(await renderingCount()).toBe(jobCount);

  const untilOpen = (count: number) =>
    eventually(() => expect(large.openCount).toBeGreaterThanOrEqual(count));
  /** Each fault also meets running jobs of the large batch, of which up to `endingCount` end. */
  const during = async (name: string, fault: () => Promise<void>, endingCount = 500) => {
    large.allow(0);
    await untilOpen(tenantLimit);
    await runPatterns(world, name, fault, () => large.allow(endingCount));
    expect(await renderingCount()).toBeGreaterThan(0);
  };
  // Both rounds use the same group, so its leader dies in one of them.
  await during(nameInFirstHalf('first'), () => killLeader('main'));
  await during(nameInFirstHalf('second'), () => killLeader('main/2'));
  const killWorkers = async () => {
    await Promise.all(workers.map((worker) => worker.kill()));
    workers = await startWorkers('v1.ts');
    await untilTakenOver(world, 'workers');
    // The ledger still withholds the calls of the dead workers, beside their repetitions.
    await untilOpen(4 * tenantLimit);
  };
  large.allow(0);
  await untilOpen(2 * tenantLimit);
  await during('workers', killWorkers, 0);

  // Each new server checks every instance, so the deploy is cheaper with the last 1,000 jobs.
  large.allow(jobCount - 1_000 - large.calls.length + large.openCount);
  await untilCalled(large, jobCount - 1_000);
  await during('deploy', async () => {
    const previous = workers;
    workers = await startWorkers('v2.ts');
    for (const n of serverNumbers) {
      await cluster.restart(n, { module: 'v2.ts', env });
      await cluster.untilReady(n);
    }
    for (const worker of previous) worker.signal('SIGTERM');
    await Promise.all(previous.map((worker) => outputOf(worker)));
    await untilTakenOver(world, 'deploy');
  });

  await finishBatch();
  expect(large.concurrencyMax()).toBe(2 * tenantLimit);
  expect((await client.actor('batch', 'large').read(patient)).context.isMigrated).toBe(true);
  expect(await renderingCount()).toBe(0);
  for (const run of [...cluster.runs, ...workers]) run.assertRunning();
});
