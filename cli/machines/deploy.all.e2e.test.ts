/** Rolling deploys and rollbacks of ordinary edits on three processes, under checked load. */
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { systemClock } from '../../actors/time/clock.js';
import { sleep } from '../../actors/time/retry.js';
import { identityArgs } from '../../bench/harness/clusterLayout.js';
import { buildRelease, hasRelease } from '../../bench/harness/release.js';
import { eventually, hangTimeoutMs } from '../../properties/testSupport/eventually.js';
import { machineCluster, serverNumbers } from '../testSupport/machineCluster.fixture.js';
import { outputOf } from '../testSupport/processes.fixture.js';
import { projectWith } from '../testSupport/project.fixture.js';

const source = `
  import { randomUUID } from 'node:crypto';
  import { activity, replicate, sendToInstance } from 'raftchart';
  import { assign, createMachine } from 'xstate';

  const has = (edit) => (process.env.EDITS ?? '').split(',').includes(edit);
  const hour = 3_600_000;
  const open = has('rename') ? 'active' : 'open';
  const count = assign(({ context }) => ({ count: context.count + 1 }));
  const stamp = assign(({ context }) => ({
    fee: has('action') ? 2 : 1,
    id: has('random') ? randomUUID() : 'id ' + context.count,
    previousId: context.id,
  }));
  const account = createMachine({
    context: {
      ...(has('order') ? { fee: 0, count: 0 } : { count: 0, fee: 0 }),
      ...(has('field') && { vip: true }),
    },
    initial: open,
    invoke: {
      src: activity(async () => (has('activity') ? 'new' : 'old'), { interruptionsMax: 99 }),
      onDone: { actions: assign({ greeting: ({ event }) => event.output }) },
    },
    on: {
      add: { actions: [count, stamp, sendToInstance('total', 'all', { type: 'add' })] },
      large: { guard: () => has('guard') },
      ...(has('transition') && { cancel: {} }),
    },
    states: {
      [open]: {
        after: {
          [has('delay') ? 2 * hour : hour]: 'late',
          ...(has('timer') && { [3 * hour]: {} }),
        },
        invoke: has('invoke') ? { src: 'monitor' } : [],
        on: has('state') ? { review: 'inReview' } : {},
      },
      ...(has('state') && { inReview: { on: { review: open } } }),
      late: {},
    },
  }, { actors: { monitor: createMachine({}) } });
  const total = createMachine({ context: { count: 0 }, on: { add: { actions: count } } });
  const coupon = createMachine({ initial: 'used', states: { used: { type: 'final' } } });
  const migrate = (old) => (old.value === 'open' ? { ...old, value: open } : old);
  export const machines = replicate(
    { account, total, ...(has('machine') && { coupon }) },
    has('version') ? { version: 2, migrate } : {},
  );
  export const access = {
    authorize: () => true,
    view: ({ snapshot: { context } }) => ({ context }),
  };
`;

const edits =
  'action guard transition state field order delay timer invoke activity machine random'.split(' ');
const patiently = { timeoutMs: hangTimeoutMs };

type Cluster = Awaited<ReturnType<typeof machineCluster>>;

/** Sends events through all servers. The returned function ends that, and checks the totals. */
function startLoad({ clients }: Cluster): (otherCount: number) => Promise<void> {
  const stopping = new AbortController();
  const send = async (_: unknown, n: number) => {
    const account = clients[n % 3]!.actor('account', `user${n}`);
    let last: any = { count: 0 };
    for (; !stopping.signal.aborted; await sleep(systemClock(), 150)) {
      const { context } = (await account.execute({ type: 'add' }, patiently)).snapshot;
      expect([context.count, context.previousId]).toEqual([last.count + 1, last.id]);
      last = context;
    }
    return last.count;
  };
  const senders = Promise.all(Array.from({ length: 6 }, send));
  senders.catch(() => stopping.abort());
  return async (otherCount) => {
    stopping.abort();
    const count = (await senders).reduce((sum, part) => sum + part, otherCount);
    const total = clients[0]!.actor('total', 'all');
    await eventually(async () => expect((await total.read()).context).toEqual({ count }));
  };
}

/** Returns the edits whose effects show, on a new instance or on one that has long been idle. */
async function visibleEdits({ clients, http }: Cluster, key: string, dueAtMs: number) {
  const account = clients[0]!.actor('account', key);
  const send = (type: string) => account.execute({ type }, patiently);
  const { context } = (await send('add')).snapshot;
  const { timers, children } = await describeIdle(http);
  const coupon = clients[0]!.actor('coupon', key).start(patiently);
  const hasCoupon = await coupon.then(Boolean, () => false);
  await eventually(async () => expect((await account.read()).context.greeting).toBeDefined());
  const signs: Record<string, unknown> = {
    action: context.fee === 2,
    guard: (await send('large')).handled,
    transition: (await send('cancel')).handled,
    state: (await send('review')).handled && (await send('review')).handled,
    field: context.vip,
    order: Object.keys(context)[0] === 'fee',
    delay: timers[0].dueAtMs !== dueAtMs,
    timer: timers.length > 1,
    invoke: children.some((child: any) => child.source === 'monitor' && child.status === 'active'),
    activity: (await account.read()).context.greeting === 'new',
    machine: hasCoupon,
    random: context.id.length === 36,
  };
  return edits.filter((edit) => signs[edit]);
}

function describeIdle(http: Cluster['http']): Promise<any> {
  return eventually(async () => {
    const response = await http(0, '/actors/describe', { machine: 'account', key: 'idle' });
    expect(response.status).toBe(200);
    return response.json();
  });
}

it.skipIf(!hasRelease('0.4.0')).each([
  // Each deploy rolls the edits of the previous one back.
  { groups: 1, editsPerDeploy: 6 },
  { groups: 2, editsPerDeploy: 3 },
])(
  '$groups groups go from 0.4.0 through twelve edits and back',
  async ({ groups, editsPerDeploy }) => {
    const release = await buildRelease('0.4.0');
    const workspace = projectWith({ 'machines.js': source, 'old/machines.js': source });
    mkdirSync(path.join(workspace.folder, 'old/node_modules'));
    symlinkSync(release.folder, path.join(workspace.folder, 'old/node_modules/raftchart'));
    const cluster = await machineCluster(workspace, groups, {
      main: release.mainPath,
      module: 'old/machines.js',
    });
    await cluster.clients[0]!.actor('account', 'idle').start(patiently);
    const [{ dueAtMs }] = (await describeIdle(cluster.http)).timers;
    const finishLoad = startLoad(cluster);
    let [deployCount, keyCount] = [0, 0];
    const deploy = async (names: readonly string[]) => {
      // The servers restart in each of the six orders in turn.
      const [first, stride] = [deployCount, 1 + (deployCount++ % 2)];
      for (const n of serverNumbers.map((position) => (first + stride * position) % 3)) {
        await cluster.restart(n, { env: { EDITS: names.join() } });
        await cluster.untilReady(n);
      }
    };

    await deploy([]);
    await eventually(async () => {
      const status = await outputOf(workspace.run('status', cluster.connect));
      expect(status.match(/version 1 is active$/gmu), status).toHaveLength(groups);
      expect(status).not.toContain('unchanged machines');
    });
    await outputOf(workspace.run('backup', 'first.backup', cluster.connect));
    for (let from = 0; from <= edits.length; from += editsPerDeploy) {
      const names = edits.slice(from, from + editsPerDeploy);
      await deploy(names);
      await eventually(async () =>
        expect(await visibleEdits(cluster, `probe${keyCount++}`, dueAtMs)).toEqual(names),
      );
    }

    await cluster.restart(0, { env: { EDITS: 'rename' } });
    await eventually(async () => {
      const response = await cluster.http(0, '/ready');
      expect([response.status, await response.text()]).toEqual([
        503,
        expect.stringContaining('of account in'),
      ]);
      expect(cluster.runs[0]!.output()).toContain('cannot take over');
    });
    deployCount = 0;
    await deploy(['rename', 'version']);
    await eventually(async () => expect((await describeIdle(cluster.http)).value).toBe('active'));
    await finishLoad(keyCount);
    for (const run of cluster.runs) run.assertRunning();

    await Promise.all(cluster.runs.map((run) => run.kill()));
    rmSync(path.join(workspace.folder, 'data'), { recursive: true });
    for (const n of serverNumbers) {
      const args = [...identityArgs(n, 'data'), `--servers=${cluster.layout.members.join()}`];
      await outputOf(workspace.run('restore', 'first.backup', ...args));
      cluster.serve(n, { env: { EDITS: [...edits, 'rename', 'version'].join() } });
    }
    await eventually(async () => expect((await describeIdle(cluster.http)).value).toBe('active'));
  },
);
