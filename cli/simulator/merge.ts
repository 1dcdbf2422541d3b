/** `raftchart merge`: combines the results from the parts (shards) of a batch of runs. */
import process from 'node:process';
import { clearest, merged } from '../../properties/search/campaign.js';
import { resultSchema } from '../../sim/format/resultFormat.js';
import { badInput } from '../cliError.js';
import { inputJson, inputName } from '../inputFile.js';
import type { JsonOption } from '../terminal/printResult.js';
import { type CampaignScope, unsharded } from './runBatchOptions.js';
import {
  type CampaignResult,
  campaignExitCode,
  campaignLines,
  campaignOf,
  campaignResult,
  violationLines,
} from './simulationReport.js';

/** Prints the combined result as `simulate` would. Rejects with a `CliError` for invalid input. */
export async function merge(files: readonly string[], { json }: JsonOption): Promise<void> {
  const results = files.map((file) => inputJson(file, resultSchema) as CampaignResult);
  const scope = combinedScope(files.map(inputName), results);
  const combined = merged(results.map(campaignOf));
  const wallMs = results.reduce((sum, result) => sum + result.wallMs, 0);
  if (json === true) console.log(JSON.stringify(campaignResult(combined, wallMs, scope)));
  else {
    for (const line of campaignLines(combined, wallMs)) console.log(line);
    const failure = clearest(combined);
    if (failure !== undefined)
      for (const line of violationLines(failure.violation)) console.log(line);
  }
  process.exitCode = campaignExitCode(combined, scope);
}

/**
 * Returns the options of the whole campaign (a batch of simulated runs), given the results of its
 * parts (shards). Throws a `CliError` unless the results have the same options and include each
 * part exactly once.
 */
function combinedScope(files: readonly string[], shards: readonly CampaignResult[]): CampaignScope {
  const [first] = shards;
  const { of } = first!.scope.shard;
  const fileByShard = new Map<number, string>();
  for (const [position, result] of shards.entries()) {
    const file = files[position]!;
    const difference = differingOption(result, first!);
    if (difference !== undefined) {
      throw badInput(`${file} and ${files[0]} differ in ${difference}: give shards of one search`);
    }
    const { index } = result.scope.shard;
    const earlierFile = fileByShard.get(index);
    if (earlierFile !== undefined) {
      throw badInput(
        `${earlierFile} and ${file} are both shard ${index}/${of}: give each shard once`,
      );
    }
    fileByShard.set(index, file);
  }
  const missingShard = Array.from({ length: of }, (_, index) => index).find(
    (index) => !fileByShard.has(index),
  );
  if (missingShard === undefined) return { ...first!.scope, shard: unsharded };
  throw badInput(`shard ${missingShard}/${of} is missing: give the results of all ${of}`);
}

function differingOption(first: CampaignResult, second: CampaignResult): string | undefined {
  const [firstOptions, secondOptions] = [first, second].map(
    ({ seed, scope: { shard, ...rest } }) => ({ seed, ...rest, shards: shard.of }),
  );
  const names = ['seed', 'runs', 'groups', 'servers', 'faults', 'schedule', 'shards'] as const;
  const name = names.find(
    (option) => JSON.stringify(firstOptions![option]) !== JSON.stringify(secondOptions![option]),
  );
  return name === 'shards' ? 'the number of --shard' : name && `--${name}`;
}
