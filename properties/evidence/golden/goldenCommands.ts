/** The interpreter of golden scripts. */
import type { Settings } from '../../../machines/state/settings.js';
import { GoldenCluster, type GoldenMachines } from './goldenCluster.js';
import type { MessageSelection } from './goldenNetwork.js';
import type { GoldenScript, ScriptResult } from './goldenScript.js';

type Command = (cluster: GoldenCluster, words: readonly string[]) => void;

/** The commands by name. Each receives the words that follow its name. */
const commands: Readonly<Record<string, Command>> = {
  // ---- servers

  /** `cluster 3 leaseReads`: creates S1 to S3, each with the configuration in its log. */
  cluster: (cluster, [count, ...settings]) =>
    cluster.bootstrap(Number(count), parseSettings(settings)),
  /** `server S1 log 1 1 4 term 6 votedFor S2`: sets a server's starting state. */
  server: (cluster, [id, ...words]) => cluster.setServerState(id!, parseSetup(words)),

  /** `newcomer S4`: a server with an empty log, which can be added. */
  newcomer: (cluster, [id]) => cluster.addEmptyServer(id!),

  // ---- events at a server

  timeout: (cluster, [id]) => void cluster.server(id!).step({ type: 'timer.election' }),
  heartbeat: (cluster, [id]) => void cluster.server(id!).step({ type: 'timer.heartbeat' }),
  /** Completes all of the server's writes. */
  persist: (cluster, [id]) => cluster.server(id!).saveWrites(),
  /** Stores the snapshot chunk that the server received. */
  store: (cluster, [id]) => cluster.server(id!).storeChunk(),
  request: (cluster, [id, ...names]) => {
    for (const name of names) {
      const bytes = new TextEncoder().encode(name);
      const noSession = { sessionId: 0, sequence: 0, firstUnacknowledged: 0 };
      cluster.server(id!).propose({ kind: 'command', bytes, ...noSession });
    }
  },
  read: (cluster, [id]) => cluster.server(id!).requestRead(),
  transfer: (cluster, [id, to]) =>
    void cluster.server(id!).step({ type: 'TransferLeadership', to }),
  /** `change S1 to S1 S2 S4`: asks S1 for a change to these members. */
  change: (cluster, [id, _to, ...wanted]) => cluster.server(id!).requestMembers(wanted),
  snapshot: (cluster, [id]) => cluster.server(id!).takesSnapshot(),
  /** `disk S1 full`, or `stalled`, or `ok`. */
  disk: (cluster, [id, disk]) =>
    void cluster.server(id!).step({ type: 'diskChanged', disk: disk as 'ok' | 'stalled' | 'full' }),
  crash: (cluster, [id]) => cluster.server(id!).crashes(),
  restart: (cluster, [id]) => cluster.restart(id!),

  // ---- messages and time

  /** `deliver S1 S2 [oldest|newest|again]`, `deliver S1` (to any recipient), or `deliver all`. */
  deliver: (cluster, [from, to, selection]) => {
    if (from === 'all') cluster.deliverAll();
    else if (selection === 'again') cluster.deliverAgain(from!, to!);
    else cluster.deliver(from!, to, parseSelection(selection));
  },
  double: (cluster, [from, to]) => cluster.network.double(from!, to!),
  drop: (cluster, [from, to, selection]) => {
    if (from === 'all') cluster.network.loseAll();
    else cluster.drop(from!, to, parseSelection(selection));
  },
  /** `settle S1 S2`. Without ids, all running servers. */
  settle: (cluster, ids) => {
    const up = [...cluster.servers.values()].filter(({ isUp }) => isUp).map(({ id }) => id);
    cluster.settle(ids.length > 0 ? ids : up);
  },
  /** `elect S1 S2 S3`: these servers elect the first. */
  elect: (cluster, ids) => cluster.elect(ids),
  /** `wait 200 ms`, `wait 2 hours` */
  wait: (cluster, [count, unit]) => {
    const unitMs = { ms: 1, seconds: 1_000, hours: 3_600_000 }[unit!];
    if (unitMs === undefined) throw new Error(`${unit} is no unit: ms, seconds, hours`);
    cluster.time.nowMs += Number(count) * unitMs;
    for (const client of cluster.clients.values()) client.wakeIfDue();
  },

  // ---- clients

  ask: (cluster, [id, ...names]) => {
    for (const name of names) cluster.client(id!).submit(name);
  },
  stop: (cluster, [id]) => cluster.client(id!).stop(),
};

/** Runs a script to its end, or to the first command that fails. */
export function runScript(script: GoldenScript, machines: GoldenMachines): ScriptResult {
  const cluster = new GoldenCluster(machines);
  const traces: (readonly string[])[] = [];
  for (const { words, line } of script.commands) {
    const [name = '', ...rest] = words;
    const command = commands[name];
    if (command === undefined) {
      throw new Error(`line ${line}: ${name} is none of ${Object.keys(commands).join(', ')}`);
    }
    try {
      command(cluster, rest);
    } catch (error) {
      return { traces, failure: (error as Error).message };
    }
    traces.push(cluster.takeTrace());
  }
  return { traces };
}

function parseSelection(word: string | undefined): MessageSelection {
  if (word === undefined || word === 'oldest' || word === 'newest') return word ?? 'all';
  throw new Error(`${word} is none of oldest, newest, again`);
}

/** Parses settings: `leaseReads` is a flag, and `messagesInFlightMax=1` a number. */
function parseSettings(words: readonly string[]): Partial<Settings> {
  const pairs = words.map((word) => {
    const [name, value] = word.split('=');
    return [name, value === undefined ? true : Number(value)];
  });
  return Object.fromEntries(pairs) as Partial<Settings>;
}

/** Parses `log 1 1 4 term 6 votedFor S2`. The default term is that of the last entry. */
function parseSetup(words: readonly string[]) {
  const text = words.join(' ');
  const log = /log ([\d ]+)/u.exec(text)?.[1]?.trim().split(' ').map(Number) ?? [1];
  const term = /term (\d+)/u.exec(text)?.[1];
  const votedFor = /votedFor (\w+)/u.exec(text)?.[1];
  return {
    log,
    term: term === undefined ? log.at(-1)! : Number(term),
    ...(votedFor === undefined ? {} : { votedFor }),
  };
}
