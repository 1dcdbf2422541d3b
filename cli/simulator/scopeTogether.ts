/** Checks that results are the shards of one campaign. */
import { Refusal } from '../refusal.js';
import { type CampaignResult, verdictCodes } from './campaignReport.js';
import { type CampaignScope, unsharded } from './campaignScope.js';

/**
 * Returns the scope of the whole campaign.
 * @throws Refusal unless the results are exactly the shards of one campaign, each once
 */
export function combinedScope(
  files: readonly string[],
  results: readonly CampaignResult[],
): CampaignScope {
  const [first] = results;
  const { of } = first!.scope.shard;
  const fileByShard = new Map<number, string>();
  for (const [position, result] of results.entries()) {
    const file = files[position]!;
    const difference = differenceOf(result, first!);
    if (difference !== undefined) {
      throw badInput(
        `${file} and ${files[0]} differ in ${difference}: give shards of one campaign`,
      );
    }
    const { index } = result.scope.shard;
    const duplicate = fileByShard.get(index);
    if (duplicate !== undefined) {
      throw badInput(
        `${duplicate} and ${file} are both shard ${index}/${of}: give each shard once`,
      );
    }
    fileByShard.set(index, file);
  }
  const missing = Array.from({ length: of }, (_, index) => index).find(
    (index) => !fileByShard.has(index),
  );
  if (missing === undefined) return { ...first!.scope, shard: unsharded };
  throw badInput(`shard ${missing}/${of} is missing: give the results of all ${of}`);
}

/** Returns the option in which two results differ, if any. */
function differenceOf(first: CampaignResult, second: CampaignResult): string | undefined {
  const [firstOptions, secondOptions] = [first, second].map(
    ({ seed, scope: { shard, ...rest } }) => ({
      seed,
      ...rest,
      shards: shard.of,
    }),
  );
  const names = ['seed', 'runs', 'servers', 'faults', 'schedule', 'shards'] as const;
  const name = names.find(
    (option) => JSON.stringify(firstOptions![option]) !== JSON.stringify(secondOptions![option]),
  );
  return name === 'shards' ? 'the number of --shard' : name && `--${name}`;
}

function badInput(message: string): Refusal {
  return new Refusal(message, { exitCode: verdictCodes.badInput });
}
