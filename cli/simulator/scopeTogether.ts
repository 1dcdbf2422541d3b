/** Checks that results are the shards of one campaign. */
import { Refusal } from '../refusal.js';
import { type CampaignResult, verdictCodes } from './campaignReport.js';
import { type CampaignScope, whole } from './campaignScope.js';

/**
 * Returns the scope of the whole campaign.
 * @throws Refusal unless the results are exactly the shards of one campaign, each once
 */
export function scopeTogether(
  files: readonly string[],
  results: readonly CampaignResult[],
): CampaignScope {
  const [first] = results;
  const { of } = first!.scope.shard;
  const known = new Map<number, string>();
  for (const [at, result] of results.entries()) {
    const file = files[at]!;
    const other = differenceOf(result, first!);
    if (other !== undefined) {
      throw refusal(`${file} and ${files[0]} differ in ${other}: give shards of one campaign`);
    }
    const { index } = result.scope.shard;
    const twin = known.get(index);
    if (twin !== undefined) {
      throw refusal(`${twin} and ${file} are both shard ${index}/${of}: give each shard once`);
    }
    known.set(index, file);
  }
  const missing = Array.from({ length: of }, (_, index) => index).find((one) => !known.has(one));
  if (missing === undefined) return { ...first!.scope, shard: whole };
  throw refusal(`shard ${missing}/${of} is missing: give the results of all ${of}`);
}

/** Returns the option in which two results differ, if any. */
function differenceOf(one: CampaignResult, other: CampaignResult): string | undefined {
  const [these, those] = [one, other].map(({ seed, scope: { shard, ...rest } }) => ({
    seed,
    ...rest,
    shards: shard.of,
  }));
  const names = ['seed', 'runs', 'servers', 'faults', 'schedule', 'shards'] as const;
  const name = names.find((each) => JSON.stringify(these![each]) !== JSON.stringify(those![each]));
  return name === 'shards' ? 'the number of --shard' : name && `--${name}`;
}

function refusal(line: string): Refusal {
  return new Refusal(line, { exitCode: verdictCodes.badInput });
}
