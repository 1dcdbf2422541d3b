/**
 * One process of the `instances` benchmark: a server, a client, or the SQLite baseline. It loads
 * raftchart and XState from the checkout that its options name, and uses only the API of 0.2.0, so
 * that it can run either release. The benchmark calls its methods over IPC.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as XState from 'xstate';
import { liveBytes } from '../size/eventLoopPauses.js';
import {
  createTurnstile,
  eventsInFlight,
  type LoadKind,
  type LoadResult,
  roundRobin,
  runConcurrentLoops,
  sendBursts,
} from './eventLoad.js';
import { openDatabase } from './sqlite.js';

export interface ProcessOptions {
  /** What this process runs: a server (given by its id), `client` or `sqlite`. */
  readonly role: string;
  readonly checkout: string;
  readonly folder: string;
  /** Whether instances keep their default history. */
  readonly hasHistory?: boolean;
  readonly servers: Readonly<Record<string, string>>;
}

export interface ProcessMethods {
  load(kind: LoadKind, durationMs: number): Promise<LoadResult>;
  /** Creates `count` instances that stay idle. */
  create?(count: number): Promise<void>;
  isLeader?(): boolean;
  /** Returns the process's live memory in bytes, once it has applied all committed entries. */
  liveBytes?(): Promise<number>;
}

const options = JSON.parse(process.argv[2]!) as ProcessOptions;
const xstate = createRequire(join(options.checkout, 'package.json'))('xstate') as typeof XState;
const turnstile = createTurnstile(xstate);
const turnEvent = { type: 'turn' };

function startSqlite({ folder }: ProcessOptions): ProcessMethods {
  const database = openDatabase(folder);
  database.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL');
  database.exec('CREATE TABLE snapshots (key TEXT PRIMARY KEY, json TEXT) WITHOUT ROWID');
  const save = database.prepare('INSERT OR REPLACE INTO snapshots VALUES (?, ?)');
  const nextActor = roundRobin((key) => {
    const actor = xstate.createActor(turnstile).start();
    actor.subscribe(() => save.run(key, JSON.stringify(actor.getPersistedSnapshot())));
    return actor;
  });
  const step = () => {
    nextActor().send(turnEvent);
    return 1;
  };
  return { load: (_, durationMs) => runConcurrentLoops(1, durationMs, step) };
}

async function startRaftchart(settings: ProcessOptions): Promise<ProcessMethods> {
  const { role: id, checkout, folder, servers, hasHistory = false } = settings;
  const load = (file: string) => import(pathToFileURL(join(checkout, 'dist', file)).href);
  const [raftchart, node] = await Promise.all([load('index.js'), load('exports/node.js')]);
  const machines = raftchart.replicate({ turnstile }, hasHistory ? {} : { history: false });
  const cluster = 'bench';
  const startServer = async () => {
    const member = { id, cluster, servers, store: node.directoryStore(join(folder, id)) };
    await raftchart.foundServer(member);
    const transport = node.tcpTransport();
    const server = raftchart.createServer({ ...member, stateMachine: machines, transport });
    await server.start();
    return server;
  };
  const startClient = () => {
    const port = node.tcpClientPort({ cluster, servers: Object.values(servers) });
    return raftchart.createClient({ port });
  };
  const connection = id === 'client' ? startClient() : await startServer();
  const logicOf = (key: string) => machines.actor(connection, 'turnstile', key);
  const nextLogic = roundRobin(logicOf);
  const execute = async () => {
    await nextLogic().execute(turnEvent);
    return 1;
  };
  let burstActorCount = 0;
  return {
    load: (kind, durationMs) =>
      kind === 'bursts'
        ? sendBursts(xstate, logicOf(`burst ${id} ${burstActorCount++}`), durationMs)
        : runConcurrentLoops(kind === 'concurrent' ? eventsInFlight : 1, durationMs, execute),
    async create(count) {
      let createdCount = 0;
      const loop = async () => {
        while (createdCount < count) await logicOf(`idle${createdCount++}`).execute(turnEvent);
      };
      await Promise.all(Array.from({ length: eventsInFlight }, loop));
    },
    isLeader: () => connection.status().role === 'leader',
    async liveBytes() {
      await logicOf('gate0').execute(turnEvent);
      return liveBytes();
    },
  };
}

const methods = options.role === 'sqlite' ? startSqlite(options) : await startRaftchart(options);
process.on('message', ([name, ...args]: [keyof ProcessMethods, ...unknown[]]) => {
  const result: unknown = Reflect.apply(methods[name]!, methods, args);
  void Promise.resolve(result).then((value) => process.send!({ value }));
});
process.on('disconnect', () => process.exit());
process.send!({});
