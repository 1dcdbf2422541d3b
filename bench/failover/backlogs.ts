/**
 * Measures how long the work of actors pauses when a leader with a large backlog fails, and prints
 * a Markdown table. `docs/internals/benchmarks.md` has the method.
 */
import { maxOf } from '../../machines/basics/arrays.js';
import { actorAdmin } from '../../services/replicated/admin/createActorAdmin.js';
import { connect } from '../../services/replicated/server/client/nodeConnect.js';
import { withCluster } from '../harness/processCluster.js';
import type { Print } from '../table.js';
import { faults, measure, pauseMsMax } from './failover.js';
import { itemsPerInstance, receiverKeys } from './machines.js';
import { Relays } from './relays.js';
import { actors, timeoutMs } from './systems.js';

/** Each is the name of a machine in `machines.ts`. */
const backlogs = ['activities', 'timers', 'messages'] as const;
const callsAtOnce = 16;

export async function run(print: Print, count = 1_000_000): Promise<boolean> {
  const rows: number[][] = [];
  let columns: readonly string[] = [];
  for (const backlog of backlogs) {
    const relays = new Relays();
    const system = await actors(relays);
    const longest = system.columns.map(() => 0);
    await withCluster(system.cluster, async () => {
      await fill(system.cluster.advertisedAddresses, backlog, count);
      for (const fault of ['`kill -9`', 'SIGTERM']) {
        const pauses = await measure(system, relays, faults[fault]!, 'leader');
        print(`${backlog}, ${fault} of the leader: ${pauses.map(Math.round).join(', ')} ms`);
        for (const [n, ms] of pauses.entries()) longest[n] = Math.max(ms, longest[n]!);
      }
    }).finally(() => relays.close());
    rows.push(longest);
    ({ columns } = system);
  }
  const printRow = (texts: readonly string[]): void => print(`| ${texts.join(' | ')} |`);
  print(`\nThe longest pause with a backlog of ${count}, in seconds. The limit is 1.\n`);
  printRow(['waiting', ...columns]);
  printRow(['---', ...columns.map(() => '--:')]);
  for (const [row, backlog] of backlogs.entries())
    printRow([backlog, ...rows[row]!.map((ms) => (ms / 1_000).toFixed(2))]);
  return maxOf(rows.flat()) <= pauseMsMax;
}

/** Starts instances of the machine `backlog`, until `count` items wait. */
async function fill(addresses: readonly string[], backlog: string, count: number): Promise<void> {
  const client = await connect([...addresses], { timeoutMs });
  try {
    for (const key of receiverKeys) {
      await client.actor('receiver', key).execute({ type: 'note' });
      await actorAdmin(client).pause({ machine: 'receiver', key });
    }
    let next = 0;
    const addInstances = async (): Promise<void> => {
      while (next * itemsPerInstance < count)
        await client.actor(backlog, String(next++)).execute({ type: 'fill' });
    };
    await Promise.all(Array.from({ length: callsAtOnce }, addInstances));
  } finally {
    await client.stop();
  }
}
