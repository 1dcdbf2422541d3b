/**
 * Fills one server that has default settings with instances of 2 kB, each with a timer and a
 * character beyond Latin-1, and restarts it after `kill -9`. The size argument is their number.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freeBasePort } from '../../cli/freePorts.js';
import { printTargets } from '../instances/targets.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import type { CapacityFigures, CapacityOptions } from './instanceCapacityMain.js';

const main = fileURLToPath(new URL('instanceCapacityMain.js', import.meta.url));

export async function run(print: Print, count = 2_000_000): Promise<boolean> {
  const port = await freeBasePort([0]);
  const folder = mkdtempSync(join(tmpdir(), 'raftchart-capacity-'));
  try {
    const runs = [false, true].map((isRestart) => measure({ folder, port, count, isRestart }));
    const rowOf = (name: string, field: keyof CapacityFigures, unit = count): string[] => [
      name,
      ...runs.map((figures) => formatNumber(figures[field] / unit)),
    ];
    const rows = [
      rowOf('heap, bytes each', 'heapBytes'),
      rowOf('resident, bytes each', 'residentBytes'),
      rowOf('peak resident, bytes each', 'peakBytes'),
      rowOf('processor s', 'cpuSeconds', 1),
    ];
    const header = [`${formatNumber(count)} instances`, 'filled', 'restarted'];
    for (const line of tableLines(header, rows)) print(`  ${line}`);
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    const fileBytes = files.reduce(
      (max, file) => Math.max(max, statSync(join(folder, file)).size),
      0,
    );
    print(`  largest file: ${formatNumber(fileBytes / 1e6)} MB`);
    const most = (field: keyof CapacityFigures): number =>
      Math.max(runs[0]![field], runs[1]![field]) / count;
    return printTargets(print, [
      ['heap, bytes each', most('heapBytes'), '≤', 1_000],
      ['resident, bytes each', most('residentBytes'), '≤', 3_500],
    ]);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function measure(options: CapacityOptions): CapacityFigures {
  const args = [main, JSON.stringify(options)];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  if (stdout === '') throw new Error(`the server failed: ${stderr}`);
  return JSON.parse(stdout) as CapacityFigures;
}
