/**
 * Runs a trial: keeps a cluster under load, injects one fault per round, and records what clients
 * observe.
 */
import { waitFor } from '../../cli/polling.js';
import { Workers } from './appending/workers.js';
import { countsPerBin } from './gaps.js';
import { AppendHistory } from './history.js';
import type { ProcessCluster } from './killableServers.js';
import { type RoundOptions, runRounds } from './killRun.js';
import { gapsOfRounds, type RoundGaps } from './roundGaps.js';
import type { Round } from './rounds.js';
import { roundLine } from './summary.js';

export type Print = (line: string) => void;

/** Timeout for the first acknowledgement. */
const firstAckTimeoutMs = 60_000;

export interface TrialResult {
  readonly history: AppendHistory;
  readonly gaps: readonly RoundGaps[];
}

export interface TrialOptions extends RoundOptions {
  /** Delay between a response and the connection's next request. */
  readonly pauseMs: number;
}

/**
 * Runs the rounds on a running cluster, and prints a line for each. `startWorkers` adds the workers
 * and returns their description. Rejects if the cluster does not recover.
 */
export async function runTrial(
  cluster: ProcessCluster,
  startWorkers: (workers: Workers) => string,
  options: TrialOptions,
  print: Print,
): Promise<TrialResult> {
  const nowMs = () => performance.now();
  const history = new AppendHistory(nowMs);
  const { acknowledgedMs } = history;
  const workers = new Workers({ history, seed: options.seed, pauseMs: options.pauseMs });
  print(`${startWorkers(workers)}; seed ${options.seed}`);
  const onRound = (round: Round) => {
    for (const gaps of gapsOfRounds([round], acknowledgedMs)) {
      const [count] = countsPerBin(acknowledgedMs, round.beganMs, round.endedMs - round.beganMs, 1);
      print(roundLine(gaps, count!));
    }
  };
  await waitFor('an acknowledgement', firstAckTimeoutMs, () => acknowledgedMs[0]);
  const rounds = await runRounds({ cluster, workers, nowMs, onRound }, options);
  return { history, gaps: gapsOfRounds(rounds, acknowledgedMs) };
}
