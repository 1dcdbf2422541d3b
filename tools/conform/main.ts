/**
 * `npm run conform -- TRACE...`: validates the trace of a simulation, or one file for each process,
 * against the specification. `docs/internals/specification.md` describes the method.
 *
 * Parts:
 * - `validate.ts` orders the lines of all servers, and `serverCheck.ts` follows each server.
 * - `specification.ts` translates between a trace and Quint's values.
 * - `measure.ts` runs the checks of CI and the larger measurements, which are in the other files.
 *
 * Exit codes: 0 the trace conforms, 1 it does not, 2 bad input.
 */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import type { TraceLine } from '../../actors/serverParts/protocolTrace.js';
import { loadSpecification, ruleNamesIn } from './specification.js';
import { describeRejection, parseTrace, validate } from './validate.js';

function readTrace(file: string): TraceLine[] {
  try {
    const lines = parseTrace(readFileSync(file, 'utf8'));
    if (lines.length === 0) throw new Error('the trace is empty');
    return lines;
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`, { cause: error });
  }
}

function main(files: readonly string[]): number {
  if (files.length === 0) throw new Error('usage: npm run conform -- TRACE...');
  const lines = files.flatMap(readTrace);
  const {
    rejection,
    ruleCounts,
    uncheckedReadCount = 0,
  } = validate(loadSpecification('departures.qnt'), lines);
  if (rejection !== undefined) {
    console.log(describeRejection(rejection));
    return 1;
  }
  if (uncheckedReadCount > 0) {
    throw new Error(
      `${uncheckedReadCount} reads under a lease cannot be checked, because the lines are not in ` +
        'the order of time; let all servers append to one file',
    );
  }
  const used = (file: string) => ruleNamesIn(file).filter((rule) => ruleCounts.has(rule));
  console.log(`The trace conforms: ${lines.length} lines, ${used('raft.qnt').length} rules.`);
  console.log(`Departures: ${used('departures.qnt').join(', ') || 'none'}.`);
  return 0;
}

try {
  process.exitCode = main(process.argv.slice(2));
} catch (error) {
  console.error(`conform: ${(error as Error).message}`);
  process.exitCode = 2;
}
