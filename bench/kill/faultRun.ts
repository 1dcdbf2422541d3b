/**
 * The main scenario of the kill test: injects every fault in turn into an otherwise healthy
 * cluster.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addAppenders } from './appending/addAppenders.js';
import { keys, type Workers } from './appending/workers.js';
import { whileFounded } from './killableServers.js';
import { KillCluster } from './killCluster.js';
import type { KillOptions } from './killOptions.js';
import { killRows, rowsText } from './killRows.js';
import { plotKills } from './plotKills.js';
import { themes } from './plotTheme.js';
import { takeReadings } from './readings.js';
import { type RoundGaps, verifyGaps } from './roundGaps.js';
import { summaryLines } from './summary.js';
import { type Print, trial } from './trial.js';
import { verifyOutages } from './verifyOutages.js';
import { verifyReadings } from './verifyReadings.js';

/** Returns a line for each violated guarantee. Data and logs go under `folder`. */
export async function faultRun(
  options: KillOptions,
  folder: string,
  print: Print,
): Promise<readonly string[]> {
  mkdirSync(folder);
  const cluster = await KillCluster.create(folder);
  const { history, gaps, readings } = await whileFounded(cluster, async () => {
    const append = (workers: Workers) => addAppenders(workers, cluster, options.seed);
    const played = await trial(cluster, append, options, print);
    return { ...played, readings: await takeReadings(cluster, keys) };
  });
  for (const line of ['', ...summaryLines(history, gaps)]) print(line);
  if (options.plot !== undefined) writePlots(options.plot, history.acknowledgedMs, gaps, print);
  const outages = gaps.flatMap(({ round }) => round.outage ?? []);
  return [
    ...verifyReadings(history.sent, readings),
    ...verifyOutages(history.sent, outages),
    ...verifyGaps(gaps),
  ];
}

function writePlots(
  folder: string,
  acknowledgedMs: readonly number[],
  gaps: readonly RoundGaps[],
  print: Print,
): void {
  mkdirSync(folder, { recursive: true });
  const rows = killRows(acknowledgedMs, gaps);
  writeFileSync(join(folder, 'kill.jsonl'), rowsText(rows));
  for (const [name, theme] of Object.entries(themes)) {
    const path = join(folder, `kill-${name}.svg`);
    writeFileSync(path, plotKills(rows, theme));
    print(`Plot: ${path}`);
  }
}
