/**
 * Measures how long work pauses when one of three servers fails, for actors, the store and etcd,
 * and prints a Markdown table. `docs/internals/benchmarks.md` has the method.
 */
import { sleep, waitFor } from '../../cli/polling.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { etcdVersion } from '../harness/etcdCluster.js';
import {
  type ProcessCluster,
  type ServerIndex,
  serverIndexOf,
  withCluster,
} from '../harness/processCluster.js';
import { gapMs, gapsWithin } from '../kill/availabilityGaps.js';
import type { Print } from '../table.js';
import { Relays } from './relays.js';
import { actors, etcd, type System, store, timeoutMs } from './systems.js';

export const pauseMsMax = 1_000;
const requestIntervalMs = 40;
/** How long the clients work before a fault, and at least after it, in ms. */
const [warmUpMs, observationMs] = [400, 1_500];
/** A leader counts as new for this long, in ms. */
const newLeaderMs = 3_000;

/** Injects a fault, and returns the function that ends it. */
type Fault = (cluster: ProcessCluster, victim: ServerIndex, relays: Relays) => Promise<() => void>;

const endWith =
  (signal: NodeJS.Signals): Fault =>
  async (cluster, victim) => {
    await cluster.kill(victim, signal);
    return () => cluster.start(victim);
  };

export const faults: Readonly<Record<string, Fault>> = {
  '`kill -9`': endWith('SIGKILL'),
  async freeze(cluster, victim) {
    cluster.suspend(victim);
    return () => cluster.resume(victim);
  },
  async partition(cluster, victim, relays) {
    relays.cut(
      victim,
      cluster.members.map((server) => cluster.pidOf(server)),
    );
    return () => relays.heal();
  },
  SIGTERM: endWith('SIGTERM'),
};

/** The next leader fails as soon as its predecessor is back. */
const victims = ['leader', 'next leader', 'follower'] as const;
const rows = Object.keys(faults).flatMap((fault) => victims.map((victim) => ({ fault, victim })));

export async function run(print: Print, rounds = 2): Promise<boolean> {
  const columns: string[] = [];
  const cells = rows.map((): number[] => []);
  let isMet = true;
  for (const create of etcdVersion() === undefined ? [actors, store] : [actors, store, etcd]) {
    const relays = new Relays();
    const system = await create(relays);
    const firstColumn = columns.length;
    for (const column of system.columns) columns.push(column);
    const measureRound = async (): Promise<void> => {
      for (const [row, { fault, victim }] of rows.entries()) {
        const pauses = await measure(system, relays, faults[fault]!, victim);
        print(`${create.name}, ${fault} of the ${victim}: ${pauses.map(Math.round).join(', ')} ms`);
        if (create !== etcd && maxOf(pauses) > pauseMsMax) isMet = false;
        for (const [n, ms] of pauses.entries())
          cells[row]![firstColumn + n] = Math.max(ms, cells[row]![firstColumn + n] ?? 0);
      }
    };
    await withCluster(system.cluster, async () => {
      for (let round = 0; round < rounds; round++) await measureRound();
    }).finally(() => relays.close());
  }
  const printRow = (texts: readonly string[]): void => print(`| ${texts.join(' | ')} |`);
  print(`\nThe longest pause in ${rounds} rounds, in seconds. The limit for raftchart is 1.\n`);
  printRow(['fault', 'server', ...columns]);
  printRow(['---', '---', ...columns.map(() => '--:')]);
  for (const [row, { fault, victim }] of rows.entries())
    printRow([fault, victim, ...cells[row]!.map((ms) => (ms / 1_000).toFixed(2))]);
  return isMet;
}

/** Injects one fault, and returns the longest time between two successes of each column. */
export async function measure(
  system: System,
  relays: Relays,
  fault: Fault,
  role: (typeof victims)[number],
): Promise<number[]> {
  const { cluster, columns } = system;
  if (role === 'leader') await sleep(newLeaderMs);
  const leader = serverIndexOf((await cluster.waitUntilCaughtUp()).id);
  const victim = role === 'follower' ? cluster.otherMembers(leader)[0]! : leader;
  // Clients would leave a follower that the leader still lists as silent from the previous fault.
  if (role === 'follower') await sleep(warmUpMs);
  const successes = columns.map((): number[] => []);
  const clients = await system.connect(victim, (column) =>
    successes[columns.indexOf(column)]!.push(performance.now()),
  );
  // A failed request shows as a missing success.
  const load = setInterval(() => void clients.send().catch(() => {}), requestIntervalMs);
  const untilAllSucceed = (afterMs: number): Promise<unknown> => {
    const sinceMs = performance.now() + afterMs;
    const missing = () => columns.filter((_, n) => (successes[n]!.at(-1) ?? 0) < sinceMs);
    return waitFor(
      () => missing().join(', '),
      timeoutMs,
      async () => missing().length === 0 || undefined,
    );
  };
  try {
    await untilAllSucceed(warmUpMs);
    const fromMs = performance.now();
    const heal = await fault(cluster, victim, relays);
    await untilAllSucceed(observationMs);
    const toMs = performance.now();
    heal();
    return successes.map((times) => maxOf(gapsWithin(times, fromMs, toMs).map(gapMs)));
  } finally {
    clearInterval(load);
    await clients.stop();
  }
}
