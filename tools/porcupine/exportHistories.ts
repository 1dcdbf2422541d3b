/**
 * `node .build/tools/porcupine/exportHistories.js [COUNT] [SEED]`: writes client histories of the
 * random search as lines of JSON, each with the verdict of our linearizability checker. `main.go`
 * has Porcupine judge them too. Every second history comes from a read or write mutant.
 *
 * The operations are exported as the clients recorded them, so that `main.go` decides by itself
 * what an unknown outcome means. Times become ranks, because Porcupine needs integers.
 */
import process from 'node:process';
import { allMutants } from '../../properties/evidence/testSupport/mutants/allMutants.js';
import { withMutant } from '../../properties/evidence/testSupport/mutants/mutant.js';
import { drawn } from '../../properties/search/campaign.js';
import { play } from '../../properties/search/play.js';
import { schedules } from '../../properties/search/schedules.js';
import { checkLinearizable } from '../../sim/linearizability/checkLinearizable.js';
import { runningSum } from '../../sim/linearizability/runningSum.js';
import type { Operation } from '../../sim/run.js';

/** Bugs that clients can see, and that need no change of source text. */
const mutantIds = ['B34', 'B36', 'B37', 'B65'];
const mutants = mutantIds.map((id) => allMutants.find((mutant) => mutant.id === id)!);
const randomSchedules = schedules({ forMs: 2_000 });

function historyOf(seed: number, run: number): { name: string; history: readonly Operation[] } {
  const mutant = run % 2 === 0 ? undefined : mutants[(run >> 1) % mutants.length]!;
  const { schedule, seed: runSeed } = drawn(randomSchedules, seed, run);
  const testCase = { schedule: { ...schedule, quietMs: 0 }, seed: runSeed };
  const options = { laws: [], machine: mutant?.machine };
  const { history } = withMutant(mutant ?? {}, () => play(testCase, options));
  return { name: `run ${run} (${mutant?.id ?? 'no mutant'})`, history };
}

function withRanks(history: readonly Operation[]): Operation[] {
  const times = history.flatMap(({ called, returned = called }) => [called, returned]);
  const ranks = new Map([...new Set(times)].sort((a, b) => a - b).map((ms, rank) => [ms, rank]));
  return history.map((operation) => ({
    ...operation,
    called: ranks.get(operation.called)!,
    ...(operation.returned !== undefined && { returned: ranks.get(operation.returned)! }),
  }));
}

const [count = 500, seed = 1] = process.argv.slice(2).map(Number);
if (!Number.isInteger(count) || !Number.isInteger(seed))
  throw new RangeError('usage: exportHistories.js [COUNT] [SEED]');
for (let run = 0; run < count; run++) {
  const { name, history } = historyOf(seed, run);
  const { verdict } = checkLinearizable(history as Operation<number, number>[], runningSum);
  console.log(JSON.stringify({ name, verdict, operations: withRanks(history) }));
}
