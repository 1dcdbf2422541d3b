/** The kill test's main scenario: injects every fault in turn into a healthy cluster. */
import { withCluster } from '../harness/processCluster.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import type { Print } from '../table.js';
import { addAppenders, tagKeys } from './appending/workers.js';
import type { KillOptions } from './killOptions.js';
import { takeReadings } from './readFinalValues.js';
import { verifyGaps } from './rounds.js';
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
  const outages = gaps.flatMap(({ round }) => round.outage ?? []);
  return [
    ...verifyReadings(history.sent, readings),
    ...verifyOutages(history.sent, outages),
    ...verifyGaps(gaps),
  ];
}
