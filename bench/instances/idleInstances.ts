/**
 * Benchmarks the memory of idle instances of 2 kB on one server, and its restart after `kill -9`,
 * beside release 0.4.0. The size argument is the number of instances.
 */
import { buildRelease, hasRelease } from '../harness/release.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { ClientProcess } from './clientProcess.js';
import type { IdleFigures } from './loads.js';
import { thisCheckout } from './systems/system.js';
import { printTargets } from './targets.js';

export async function run(print: Print, count = 100_000): Promise<boolean> {
  const own = await measure(thisCheckout, count);
  const release = hasRelease('0.4.0') ? await buildRelease('0.4.0') : undefined;
  const old = release && (await measure(release.folder, count));
  const rowOf = (name: string, field: keyof IdleFigures, unit = 1): string[] => [
    name,
    ...[own, old].map((figures) => formatNumber(Number(figures?.[field]) / unit)),
  ];
  const rows = [
    rowOf('resident MB after the load', 'loadedBytes', 1e6),
    rowOf('resident MB after the restart', 'restartedBytes', 1e6),
    rowOf('restart, s', 'restartSeconds'),
    rowOf('restart, processor s', 'restartCpuSeconds'),
  ];
  const header = [`${formatNumber(count)} instances`, 'raftchart', '0.4.0'];
  for (const line of tableLines(header, rows)) print(`  ${line}`);
  return printTargets(print, [
    ['memory, over 0.4.0', own.loadedBytes / Number(old?.loadedBytes), '≤', 0.6],
    ['restart, over 0.4.0', own.restartSeconds / Number(old?.restartSeconds), '≤', 0.333],
  ]);
}

async function measure(checkout: string, count: number): Promise<IdleFigures> {
  const client = await ClientProcess.start({ checkout, serverCount: 1 });
  try {
    return await client.call('idle', count);
  } finally {
    await client.stop();
  }
}
