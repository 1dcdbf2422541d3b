/** Rolling deploys and rollbacks of ordinary edits on servers and a worker, under checked load. */
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../actors/time/clock.js';
import { sleep } from '../../actors/time/retry.js';
import { identityArgs } from '../../bench/harness/clusterLayout.js';
import { buildRelease, historyOf, previousRelease } from '../../bench/harness/release.js';
import { shardOf } from '../../services/replicated/log/sharding/shardsOfRequest.js';
import { shardCount } from '../../services/replicated/model/state/shardMapping.js';
import { eventually, hangTimeoutMs } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { CommandRun, mainPath } from '../testSupport/commandRun.fixture.js';
import { machineCluster, serverNumbers } from '../testSupport/machineCluster.fixture.js';
import { outputOf } from '../testSupport/processes.fixture.js';
import { projectWith } from '../testSupport/project.fixture.js';

/** With two groups, each has one ledger, so every sale sends a message to the other group. */
const ledgerKeys = [0, 1].map(
  (half) =>
    Array.from({ length: 99 }, (_, n) => `ledger${n}`).find(
      (key) => Math.floor((2 * shardOf('ledger', key)) / shardCount) === half,
    )!,
);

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
      // A field with a value would need a migration.
      ...(has('field') && { vip: undefined }),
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

  // Version 1 counts in euros, and version 2 in cents.
  const euro = has('version') ? 100 : 1;
  const onWorker = (id, work) => ({
    id,
    input: 5 * euro,
    src: activity(work, { workerOnly: true, interruptionsMax: 99 }),
  });
  const charge = onWorker('charge', async ({ input }) => {
    await new Promise((resolve) => setTimeout(resolve, 300));
    return input === 5 * euro ? input : 0;
  });
  const type = has('message') ? 'credit' : 'book';
  const bookings = ${JSON.stringify(ledgerKeys)}.map((key) =>
    sendToInstance('ledger', key, ({ event }) => ({ type, amount: event.output })));
  const till = createMachine({
    initial: 'idle',
    on: {
      '@undelivered': {
        actions: sendToInstance('ledger', ({ event }) => event.key, ({ event }) =>
          ({ ...event.event, type })),
      },
    },
    states: {
      idle: { on: { sell: 'charging' } },
      charging: {
        invoke: [
          ...(has('audit') ? [onWorker('audit', async () => 0)] : []),
          { ...charge, onDone: { target: 'idle', actions: bookings } },
        ],
      },
    },
  });
  const book = {
    actions: assign(({ context, event }) => ({ euros: context.euros + event.amount / euro })),
  };
  const ledger = createMachine({ context: { euros: 0 }, on: { book, [type]: book } });
  const toCents = (amount) => 100 * amount;
  const migratePayloads = {
    till: { actors: { charge: { input: toCents, output: toCents } } },
    ledger: { events: { book: (old) => ({ ...old, amount: toCents(old.amount) }) } },
  };

  const migrate = (old) => (old.value === 'open' ? { ...old, value: open } : old);
  export const machines = replicate(
    { account, total, till, ledger, ...(has('machine') && { coupon }) },
    has('version') ? { version: 2, migrate, migratePayloads } : {},
  );
  export const access = {
    authorize: () => true,
    view: ({ snapshot: { context } }) => ({ context }),
  };
`;

const edits =
  'action guard transition state field order delay timer invoke activity machine random'.split(' ');
const patiently = { timeoutMs: hangTimeoutMs };
const mayBeIgnored = { ...patiently, rejectUnhandled: false };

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

/** Keeps three tills busy. The returned function ends that, and checks both ledgers. */
function startSales({ clients }: Cluster): () => Promise<void> {
  const stopping = new AbortController();
  let saleCount = 0;
  const sellers = Promise.all(
    clients.map(async (client, n) => {
      for (; !stopping.signal.aborted; await sleep(systemClock(), 400)) {
        const { handled } = await client
          .actor('till', `till${n}`)
          .execute({ type: 'sell' }, mayBeIgnored);
        if (handled) saleCount++;
      }
    }),
  );
  sellers.catch(() => stopping.abort());
  return async () => {
    stopping.abort();
    await sellers;
    expect(saleCount).toBeGreaterThan(clients.length);
    for (const ledger of ledgerKeys.map((key) => clients[0]!.actor('ledger', key)))
      await eventually(async () =>
        expect((await ledger.read()).context).toEqual({ euros: 5 * saleCount }),
      );
  };
}

/** Returns the function that starts a worker, and stops the previous one. */
function workerOf(folder: string, { layout }: Cluster): (env: NodeJS.ProcessEnv) => Promise<void> {
  const runs: CommandRun[] = [];
  onTestFinished(async () => {
    await Promise.all(runs.map((run) => run.kill()));
  });
  return async (env) => {
    const previous = runs.at(-1);
    const args = ['worker', 'machines.js', `--servers=${layout.members.join()}`];
    runs.push(new CommandRun(folder, args, [process.execPath, mainPath], env));
    await eventually(() => expect(runs.at(-1)!.output()).toContain('runs the activities'));
    previous?.assertRunning();
    previous?.signal('SIGTERM');
    expect((await previous?.ended) ?? 0, previous?.output()).toBe(0);
  };
}

/** Returns the edits whose effects show, on a new instance or on one that has long been idle. */
async function visibleEdits({ clients, http }: Cluster, key: string, dueAtMs: number) {
  const account = clients[0]!.actor('account', key);
  const send = (type: string) => account.execute({ type }, mayBeIgnored);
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
    field: 'vip' in context,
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

it.each([
  // Each deploy rolls the edits of the previous one back.
  { groups: 1, editsPerDeploy: 12 },
  { groups: 2, editsPerDeploy: 6 },
])(
  '$groups groups go from the previous release through fourteen edits and back',
  needs(historyOf(previousRelease.version)),
  async ({ groups, editsPerDeploy }) => {
    const release = await buildRelease(previousRelease.version);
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
    const replaceWorker = workerOf(workspace.folder, cluster);
    let [deployCount, keyCount] = [0, 0];
    const deploy = async (names: readonly string[], worker: 'first' | 'last') => {
      const env = { EDITS: names.join() };
      if (worker === 'first') await replaceWorker(env);
      // The servers restart in another order each time.
      const [first, stride] = [deployCount, 1 + (deployCount++ % 2)];
      for (const n of serverNumbers.map((position) => (first + stride * position) % 3)) {
        await cluster.restart(n, { env });
        await cluster.untilReady(n);
      }
      if (worker === 'last') await replaceWorker(env);
    };

    await deploy([], 'last');
    await eventually(async () => {
      const status = await outputOf(workspace.run('status', cluster.connect));
      expect(status.match(/version 1 is active$/gmu), status).toHaveLength(groups);
      expect(status).not.toContain('unchanged machines');
    });
    await outputOf(workspace.run('backup', 'first.backup', cluster.connect));
    const finishSales = startSales(cluster);
    for (let from = 0; from <= edits.length; from += editsPerDeploy) {
      const names = edits.slice(from, from + editsPerDeploy);
      if (from === 0) await deploy([...names, 'audit', 'message'], 'first');
      else await deploy(names, 'last');
      await eventually(async () =>
        expect(await visibleEdits(cluster, `probe${keyCount++}`, dueAtMs)).toEqual(names),
      );
    }

    await cluster.restart(0, { env: { EDITS: 'rename' } });
    await eventually(async () => {
      const response = await cluster.http(0, '/ready');
      expect([response.status, await response.text()]).toEqual([
        503,
        expect.stringMatching(/instances: \d+ cannot continue; its log says why\n/u),
      ]);
      expect(cluster.runs[0]!.output()).toMatch(/cannot take over.* of account in/u);
    });
    deployCount = 0;
    await deploy(['rename', 'version'], groups === 1 ? 'last' : 'first');
    await eventually(async () => expect((await describeIdle(cluster.http)).value).toBe('active'));
    await Promise.all([finishLoad(keyCount), finishSales()]);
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
