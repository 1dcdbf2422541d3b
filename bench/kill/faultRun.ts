/** The kill test's main scenario: injects every fault in turn into a healthy cluster. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withCluster } from '../harness/processCluster.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import { themes } from '../plotTheme.js';
import type { Print } from '../table.js';
import { addAppenders, tagKeys } from './appending/workers.js';
import type { KillOptions } from './killOptions.js';
import { killRows, plotKills, serializeRows } from './plotKills.js';
import { takeReadings } from './readFinalValues.js';
import { type RoundGaps, verifyGaps } from './rounds.js';
import { summaryLines } from './summary.js';
import { runTrial } from './trial.js';
import { verifyOutages, verifyReadings } from './verify.js';

/** Runs the scenario in `folder`, and returns a message for each violated guarantee. */
export async function runFaults(options: KillOptions, folder: string, print: Print) {
  const cluster = await RaftchartCluster.create(folder);
  const { history, gaps, readings } = await withCluster(cluster, async () => {
    const trialResult = await runTrial(cluster, addAppenders, options, print);
    return { ...trialResult, readings: await takeReadings(cluster, tagKeys) };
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
  writeFileSync(join(folder, 'kill.jsonl'), serializeRows(rows));
  for (const [name, theme] of Object.entries(themes)) {
    const path = join(folder, `kill-${name}.svg`);
    writeFileSync(path, plotKills(rows, theme));
    print(`Plot: ${path}`);
  }
}
