/**
 * Reads transition coverage from a file: the output of `simulate --json`, or counts by transition
 * name.
 */
import { type Chart, statesOf } from '../../diagram/chart.js';
import { type Coverage, withCoverage, withUntaken } from '../../diagram/withCoverage.js';
import { BadInput, parseJson } from '../../sim/format/parseJson.js';
import { resultSchema } from '../../sim/format/resultFormat.js';
import type { Schema } from '../../sim/format/schema.js';
import { inputName, inputText, understood } from '../inputFile.js';
import type { CampaignResult } from '../simulator/campaignReport.js';
import { badInput, type DiagramSource } from './diagramSource.js';

const countsSchema: Schema = {
  type: 'object',
  additionalProperties: { type: 'integer', minimum: 0 },
};

/**
 * Annotates a chart with the coverage in `file`: the output of `simulate --json`, or counts by
 * transition name. Throws a usage error (exit code 2) for bad input.
 */
export function withCoverageFile({ chart, isSimulated }: DiagramSource, file: string): Chart {
  const text = inputText(file);
  const name = inputName(file);
  if (!isSimulationResult(text)) {
    const counts = parseCounts(text, name);
    assertCountsMatch(chart, counts, name);
    return withCoverage(chart, counts);
  }
  const result = understood(() => parseJson(text, resultSchema, name)) as CampaignResult;
  if (isSimulated) return withUntaken(chart, result.transitions.untaken);
  throw badInput(
    `${name}: the simulator does not cover ${chart.id}; give counts by transition instead`,
  );
}

function parseCounts(text: string, name: string): Coverage {
  try {
    return parseJson(text, countsSchema, name) as Coverage;
  } catch (error) {
    if (!(error instanceof BadInput)) throw error;
    throw badInput(`${error.message}; expected the output of "simulate --json"`, error);
  }
}

/** Rejects counts that name no transition of this chart. They may name others as well. */
function assertCountsMatch(chart: Chart, counts: Coverage, name: string): void {
  const transitionNames = statesOf(chart).flatMap(({ transitions }) =>
    transitions.map(({ line }) => line),
  );
  const isEmpty = transitionNames.length === 0 || Object.keys(counts).length === 0;
  if (isEmpty || transitionNames.some((line) => Object.hasOwn(counts, line))) return;
  throw badInput(
    `${name}: no transition of ${chart.id} is listed; names look like "${transitionNames[0]}"`,
  );
}

/** Whether the text looks like the output of `simulate --json`. */
function isSimulationResult(text: string): boolean {
  try {
    return typeof JSON.parse(text).transitions === 'object';
  } catch {
    // The parser reports invalid JSON later, with its position.
    return false;
  }
}
