/**
 * Benchmarks large states of replicated actors: a small change to a context of 1 MB, a step of an
 * instance with many activities, and the restart of a server with a million instances (or the size
 * argument). If the environment variable BASELINE names a built checkout of release 0.3.0, it
 * measures that release too, and checks the targets.
 */
import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { nodeOptions } from '../../services/host/nodeProcessFlags.js';
import { makeBenchFolder } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import type { Figures, LargeStateOptions } from './largeStateProcess.js';

const thisCheckout = fileURLToPath(new URL('../../..', import.meta.url));
const processPath = fileURLToPath(new URL('largeStateProcess.js', import.meta.url));

/** The least speed-up over the baseline, by the start of a figure's name. */
const targets = { 'step, 1 MB': 10, 'until the first read': 2 } as const;

async function runTask(options: LargeStateOptions): Promise<Figures> {
  const args = [...nodeOptions, processPath, JSON.stringify(options)];
  const env = { ...process.env, NODE_ENV: 'production' };
  return JSON.parse((await promisify(execFile)(process.execPath, args, { env })).stdout) as Figures;
}

export async function run(print: Print, instanceCount = 1_000_000): Promise<boolean> {
  const { BASELINE: baseline } = process.env;
  const columns = [
    { name: 'history off', checkout: thisCheckout, settings: { history: false } },
    { name: 'default', checkout: thisCheckout, settings: {} },
    ...(baseline ? [{ name: 'baseline', checkout: resolve(baseline), settings: {} }] : []),
  ].map((column) => ({ ...column, folder: makeBenchFolder(), instanceCount }));
  await Promise.all(columns.map((column) => runTask({ ...column, task: 'fill' })));
  const results: Figures[] = [];
  for (const column of columns) {
    const steps = await runTask({ ...column, task: 'steps' });
    results.push({ ...steps, ...(await runTask({ ...column, task: 'restart' })) });
  }
  const [own, , base] = results;
  const rows = Object.keys(own!).map((name) => {
    const cells = [name, ...results.map((figures) => formatNumber(figures[name]!))];
    if (base === undefined) return cells;
    const factor = base[name]! / own![name]!;
    const [, min] = Object.entries(targets).find(([prefix]) => name.startsWith(prefix)) ?? [];
    const verdict = min === undefined ? [''] : [`≥${min}`, factor >= min ? 'met' : 'MISSED'];
    return [...cells, formatNumber(factor), verdict.join(' ')];
  });
  print(
    `Steps in ms of processor time; then a restart with ${formatNumber(instanceCount)} instances`,
  );
  const header = ['ms', ...columns.map(({ name }) => name), ...(base ? ['factor', 'target'] : [])];
  for (const line of tableLines(header, rows)) print(`  ${line}`);
  if (base === undefined) print('  To compare with 0.3.0, set BASELINE to a built checkout of it.');
  return !rows.some((row) => row.at(-1)!.endsWith('MISSED'));
}
