/** One cluster under load through all its rounds, and what clients have seen of it. */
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

/** A cluster that has elected acknowledges something by then, ms. */
const firstMsMax = 60_000;

/** All that a trial has shown. */
export interface Trial {
  readonly history: History;
  readonly gaps: readonly RoundGaps[];
}

/** What a trial needs to be told. */
export interface TrialOptions extends RunOptions {
  /** How long each connection waits after an answer, ms. */
  readonly pauseMs: number;
}

/**
 * Plays the rounds on a cluster that is founded, with a line for each. `append` has workers begin,
 * and says who they are. Rejects where the cluster does not recover, saying what was waited for.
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
