/**
 * Benchmarks the memory of idle instances of 2 kB on one server, and its restart after `kill -9`.
 * The size argument is the number of instances.
 */
import { formatNumber, type Print, tableLines } from '../table.js';
import { ClientProcess } from './clientProcess.js';
import type { IdleFigures } from './loads.js';
import { thisCheckout } from './systems/system.js';

export async function run(print: Print, count = 100_000): Promise<boolean> {
  const client = await ClientProcess.start({ checkout: thisCheckout, serverCount: 1 });
  let figures: IdleFigures;
  try {
    figures = await client.call('idle', count);
  } finally {
    await client.stop();
  }
  const rows = [
    ['resident MB after the load', formatNumber(figures.loadedBytes / 1e6)],
    ['resident MB after the restart', formatNumber(figures.restartedBytes / 1e6)],
    ['restart, s', formatNumber(figures.restartSeconds)],
    ['restart, processor s', formatNumber(figures.restartCpuSeconds)],
  ];
  for (const line of tableLines([`${formatNumber(count)} instances`, ''], rows)) print(`  ${line}`);
  return true;
}
