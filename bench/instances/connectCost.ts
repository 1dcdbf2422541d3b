/**
 * Compares the processor time of events and workflows through `connect`, in three servers and the
 * client, with that of the built checkout in BENCH_BASELINE. The two clusters take turns, and a
 * ratio is the median over the pairs of rounds. The size argument is a round's length in ms.
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { median } from '../percentile.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { ClientProcess } from './clientProcess.js';
import { type Load, measure, type SystemName } from './instances.js';
import { thisCheckout } from './systems/system.js';
import { printTargets, type Target } from './targets.js';

const loads: Readonly<Record<string, Load>> = {
  events: ['event', 64, 6, ['baseline']],
  'one event': ['event', 1, 3, ['baseline']],
  workflows: ['workflow', 64, 8, ['baseline']],
  'one workflow': ['workflow', 1, 2, ['baseline']],
};

const roundCount = 9;
const fields = ['perSecond', 'serverMicros', 'totalMicros', 'otherCores'] as const;
const headings = ['load', 'system', 'a second', 'µs in servers', 'µs with client', 'other cores'];

export async function run(print: Print, roundMs = 1_000): Promise<boolean> {
  const baseline = process.env['BENCH_BASELINE'];
  if (baseline === undefined) {
    print('Skipped: set BENCH_BASELINE to a built checkout of release 0.5.0 or later.');
    return true;
  }
  if (!existsSync(resolve(baseline, 'dist/index.js')))
    throw new Error(`BENCH_BASELINE: ${baseline} is not a built checkout`);
  const start = (checkout: string) => ClientProcess.start({ checkout, serverCount: 3 });
  const clients = new Map<SystemName, ClientProcess>();
  const [rows, targets]: [string[][], Target[]] = [[], []];
  try {
    clients.set('raftchart', await start(thisCheckout));
    clients.set('baseline', await start(resolve(baseline)));
    for (const [name, load] of Object.entries(loads)) {
      const results = await measure(clients, load, roundMs, roundCount);
      for (const [system, rounds] of results) {
        const figures = fields.map((field) => median(rounds.map((round) => round[field])));
        rows.push([name, system, ...figures.map(formatNumber)]);
      }
      const [own, other] = [results.get('raftchart')!, results.get('baseline')!];
      const ratios = own.map((round, n) => round.totalMicros / other[n]!.totalMicros);
      targets.push([`${name}: µs with client, over the baseline`, median(ratios), '≤', 1.1]);
    }
    for (const client of clients.values()) await client.call('verify');
  } finally {
    await Promise.all([...clients.values()].map((client) => client.stop()));
  }
  for (const line of tableLines(headings, rows)) print(`  ${line}`);
  return printTargets(print, targets);
}
