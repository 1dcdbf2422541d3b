/** `raftchart merge`: combines the results of the shards of one campaign. */
import process from 'node:process';
import { clearest, merged } from '../../properties/search/campaign.js';
import { parseJson } from '../../sim/format/parseJson.js';
import { resultSchema } from '../../sim/format/resultFormat.js';
import { inputName, inputText, understood } from '../inputFile.js';
import {
  type CampaignResult,
  campaignLines,
  campaignOf,
  campaignResult,
  verdictCode,
  verdictCodes,
  violationLines,
} from './campaignReport.js';
import { checkCoverage } from './campaignScope.js';
import { combinedScope } from './scopeTogether.js';

export interface MergeOptions {
  readonly json?: boolean;
}

/** Prints the combined result as `simulate` would. Rejects with a `Refusal` for invalid input. */
export async function merge(files: readonly string[], { json }: MergeOptions): Promise<void> {
  const results = files.map((file) => {
    const text = inputText(file);
    return understood(() => parseJson(text, resultSchema, inputName(file))) as CampaignResult;
  });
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
  process.exitCode = checkCoverage(combined, scope)
    ? verdictCode(Object.keys(combined.broken))
    : verdictCodes.broken;
}
