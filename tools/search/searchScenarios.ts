/** `npm run search -- --scenarios`: runs the scenario tables with one fresh seed after another. */
import type { CampaignShard } from '../../cli/simulator/runBatchOptions.js';
import { playScenario } from '../../properties/evidence/labs/lab/runScenario.js';
import { scenarios } from '../../properties/evidence/labs/raft/scenarios.js';
import { playShardScenario } from '../../properties/evidence/labs/shards/shardScenario.js';
import { shardScenarios } from '../../properties/evidence/labs/shards/shardScenarios.js';
import { clientLaws } from '../../properties/laws/clients/clientLaws.js';
import { raftLaws } from '../../properties/laws/raft/raftLaws.js';

const laws = [...raftLaws, ...clientLaws];
const testCommand = 'npx vitest run --project unit properties';

/** A scenario, with the function that runs it and the name of its test file. */
interface ScenarioRow {
  readonly row: string;
  readonly name: string;
  readonly file: string;
  /** Runs the scenario. Returns a description of the failure, if any. */
  readonly play: (seed: number) => string | undefined;
}

const rows: readonly ScenarioRow[] = [
  ...scenarios.map((scenario) => ({
    row: scenario.row,
    name: scenario.name,
    file: 'scenarios.test.ts',
    play: (seed: number) => playScenario(scenario, seed, laws).failure,
  })),
  ...shardScenarios.map((scenario) => ({
    row: scenario.row,
    name: scenario.name,
    file: 'shardScenarios.all.test.ts',
    play: (seed: number) => playShardScenario(scenario, seed, laws).failure,
  })),
];

export interface ScenarioSearch {
  /** The seed of the first pass over all scenarios. Each later pass uses a higher seed. */
  readonly seed: number;
  readonly shard?: CampaignShard | undefined;
  /** Whether to stop the search. Checked before each scenario. */
  readonly isOver: () => boolean;
}

/** Runs scenarios until `isOver`, printing each failure. Returns true if none failed. */
export async function searchScenarios(search: ScenarioSearch): Promise<boolean> {
  const { seed, shard = { index: 0, of: 1 }, isOver } = search;
  let [playedCount, failedCount] = [0, 0];
  for (let currentSeed = seed + shard.index; ; currentSeed += shard.of) {
    for (const { row, name, file, play } of rows) {
      // Yield to the event loop, so that signals are handled.
      await new Promise(setImmediate);
      if (isOver()) {
        console.log(
          `Scenarios played, from seed ${seed} on: ${playedCount}; failed: ${failedCount}.`,
        );
        return failedCount === 0;
      }
      const failure = play(currentSeed);
      playedCount++;
      if (failure === undefined) continue;
      failedCount++;
      console.log(`${row}: ${name}. Seed ${currentSeed}: ${failure}. To see it again:`);
      console.log(`  SEEDS=${currentSeed} ROWS=${row} ${testCommand}/${file}`);
    }
  }
}
