/**
 * One measurement of the `instancesLarge` benchmark. It loads raftchart and XState from the
 * checkout that its arguments name, so that it can run an earlier release, and prints JSON.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as XState from 'xstate';
import { createTurnstile } from './charts.js';
import { untilSuccess } from './systems/system.js';

export interface LargeStateOptions {
  readonly task: keyof typeof tasks;
  readonly checkout: string;
  /** The options of `replicate`. */
  readonly settings: object;
  readonly folder: string;
  readonly instanceCount: number;
}

/** Figures by name, in ms unless the name has another unit. */
export type Figures = Readonly<Record<string, number>>;

const options = JSON.parse(process.argv[2]!) as LargeStateOptions;
const { checkout, settings, folder, instanceCount } = options;
const xstate = createRequire(join(checkout, 'package.json'))('xstate') as typeof XState;
const { assign, createMachine, spawnChild } = xstate;
const load = (file: string) => import(pathToFileURL(join(checkout, 'dist', file)).href);
const [raftchart, node] = await Promise.all([load('index.js'), load('exports/node.js')]);

const lineCount = 12_000;
const childCount = 200;

/** Its context has about 1 MB of JSON. */
const ledger = createMachine({
  context: { visits: 0, lines: [] as any[] },
  on: {
    fill: {
      actions: assign({
        lines: () =>
          Array.from({ length: lineCount }, (_, id) => ({
            id,
            article: `article ${id}`,
            cents: 100 + id,
            isPaid: false,
            tags: ['eu'],
          })),
      }),
    },
    visit: { actions: assign({ visits: ({ context }) => context.visits + 1 }) },
    edit: {
      actions: assign({
        lines: ({ context: { lines }, event: { n } }) =>
          lines.with((n * 97) % lineCount, { ...lines[(n * 97) % lineCount], cents: n }),
      }),
    },
  },
});

const fanOut = createMachine(
  {
    context: { visits: 0 },
    on: {
      fill: { actions: Array.from({ length: childCount }, (): any => spawnChild('work')) },
      visit: { actions: assign({ visits: ({ context }) => context.visits + 1 }) },
    },
  },
  { actors: { work: raftchart.activity(() => new Promise(() => {})) } },
);

/** Returns the processor time of one call, in ms, after a warm-up. */
async function cpuMsOf(count: number, call: (n: number) => unknown): Promise<number> {
  for (let n = 0; n < count / 4; n++) await call(n);
  const before = process.cpuUsage();
  for (let n = count; n < 2 * count; n++) await call(n);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000 / count;
}

/** Creates a state machine with the newest step semantics, and applies commands without a log. */
function withoutLog(machines: (id: string) => any) {
  const stateMachine = machines('s1');
  let index = 0;
  const apply = (command: object): unknown =>
    stateMachine.apply(command, { index: ++index, term: 1, at: Date.now(), random: Math.random });
  apply(stateMachine.elected(Number.POSITIVE_INFINITY));
  return { stateMachine, apply };
}

const member = () => ({
  id: 's1',
  cluster: 'bench',
  servers: { s1: '127.0.0.1:0' },
  store: node.directoryStore(folder),
});
const turnstiles = () => raftchart.replicate({ turnstile: createTurnstile(xstate) }, settings);

async function startServer(stateMachine: unknown) {
  const server = raftchart.createServer({
    ...member(),
    stateMachine,
    transport: node.tcpTransport(),
  });
  await server.start();
  return server;
}

const tasks = {
  async steps(): Promise<Figures> {
    const machines = raftchart.replicate({ ledger, fanOut }, settings);
    const { apply } = withoutLog(machines);
    const send = (machine: string, type: string) => (n: number) =>
      apply({ machine, key: 'k', event: { type, n } });
    for (const machine of ['ledger', 'fanOut']) send(machine, 'fill')(0);
    const cluster = await raftchart.createCluster({ servers: 1, stateMachine: machines });
    const logic = machines.actor(cluster, 'ledger', 'k');
    await logic.execute({ type: 'fill' }, { timeoutMs: 60_000 });
    return {
      'step, 1 MB: count a visit': await cpuMsOf(200, send('ledger', 'visit')),
      'step, 1 MB: edit one line': await cpuMsOf(200, send('ledger', 'edit')),
      'execute, 1 MB: edit one line': await cpuMsOf(40, (n) => logic.execute({ type: 'edit', n })),
      [`step, ${childCount} activities`]: await cpuMsOf(400, send('fanOut', 'visit')),
    };
  },

  /** Writes a data folder whose snapshot holds the instances. */
  async fill(): Promise<Figures> {
    const machines = turnstiles();
    const { stateMachine, apply } = withoutLog(machines);
    for (let n = 0; n < instanceCount; n++) {
      apply({ machine: 'turnstile', key: `gate${n}`, event: { type: 'turn' } });
    }
    await raftchart.foundServer(member());
    const server = await startServer(() => stateMachine);
    await machines.actor(server, 'turnstile', 'gate0').execute({ type: 'turn' });
    // The server may have begun a snapshot by itself.
    await untilSuccess([], () => server.takeSnapshot());
    await server.stop();
    return {};
  },

  async restart(): Promise<Figures> {
    const machines = turnstiles();
    const server = await startServer(machines);
    const { total } = await machines.count(server, { timeoutMs: 120_000 });
    if (total !== instanceCount) throw new Error(`the restart found ${total} instances`);
    const { user, system } = process.cpuUsage();
    return {
      'until the first read': performance.now(),
      'processor time': (user + system) / 1_000,
      'resident MB': process.memoryUsage.rss() / 1e6,
    };
  },
};

process.stdout.write(JSON.stringify(await tasks[options.task]()), () => process.exit());
