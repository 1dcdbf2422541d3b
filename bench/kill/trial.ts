/**
 * Runs a trial: keeps a cluster under load, injects one fault per round, and records what clients
 * observe.
 */
import { waitFor } from '../../cli/polling.js';
import { Workers } from './appending/workers.js';
import { countsPerBin } from './gaps.js';
import { History } from './history.js';
import type { KillableServers } from './killableServers.js';
import { killRun, type RunOptions } from './killRun.js';
import { gapsOfRounds, type RoundGaps } from './roundGaps.js';
import type { Round } from './rounds.js';
import { roundLine } from './summary.js';

export type Print = (line: string) => void;

/** Timeout for the first acknowledgement. */
const firstMsMax = 60_000;

export interface Trial {
  readonly history: History;
  readonly gaps: readonly RoundGaps[];
}

export interface TrialOptions extends RunOptions {
  /** Delay between a response and the connection's next request. */
  readonly pauseMs: number;
}

/**
 * Runs the rounds on a running cluster, and prints a line for each. `startWorkers` adds the workers
 * and returns their description. Rejects if the cluster does not recover.
 */
export async function trial(
  cluster: KillableServers,
  append: (workers: Workers) => string,
  options: TrialOptions,
  print: Print,
): Promise<Trial> {
  const nowMs = () => performance.now();
  const history = new History(nowMs);
  const { acknowledgedMs } = history;
  const workers = new Workers({ history, seed: options.seed, pauseMs: options.pauseMs });
  print(`${append(workers)}; seed ${options.seed}`);
  const onRound = (round: Round) => {
    for (const gaps of gapsOfRounds([round], acknowledgedMs)) {
      const [count] = countsPerBin(acknowledgedMs, round.beganMs, round.endedMs - round.beganMs, 1);
      print(roundLine(gaps, count!));
    }
  };
  await waitFor('an acknowledgement', firstMsMax, () => acknowledgedMs[0]);
  const rounds = await killRun({ cluster, workers, nowMs, onRound }, options);
  return { history, gaps: gapsOfRounds(rounds, acknowledgedMs) };
}
