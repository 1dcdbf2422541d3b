/**
 * `npm run conform:measure -- COMMAND`: the checks and measurements of
 * `docs/internals/specification.md`.
 *
 * - `ci`: the fixed cases conform and use every rule, and small samples of the measurements pass
 * - `search [RUNS] [SEED]`: validates runs of the random search
 * - `corrupt [COUNT] [SEED]`: validates traces with one changed field or one dropped line
 * - `mutants [IDS]`: validates traces of the safety mutants
 * - `replay [RUNS] [SEED]`: replays runs that Quint generates on the statecharts
 * - `trace FILE [SEED]`: writes the trace of one run of the random search
 *
 * Exit codes: 0 the check holds, 1 it does not, 2 bad input.
 */
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { server } from '../../machines/server.js';
import { serverRandom } from '../../sim/random.js';
import { corrupt, corruptionKinds } from './corruptions.js';
import { applicableMutants, rejectionOf } from './mutants.js';
import { replay } from './replay.js';
import { fixedCases, randomCase, traceOf } from './simulatorTraces.js';
import { loadSpecification, ruleNamesIn, type Specification } from './specification.js';
import { describeRejection, validate } from './validate.js';

/** The rules of reads at followers. raftchart forwards every read to the leader instead. */
const unusedRules = [
  'askReadIndex',
  'handleReadIndexResponse',
  'confirmFollowerRead',
  'dropReadIndex',
];
const extraRunsMax = 100;
const replayStepCount = 200;
/** Each corruption is validated from the start of its trace, so the traces are cut to this size. */
const corruptedLineCount = 400;
const rejectedShareMin = 0.95;

let loadedRules: Specification | undefined;
const rules = (): Specification => (loadedRules ??= loadSpecification('departures.qnt'));

function check(holds: boolean, summary: string): void {
  console.log(`${holds ? 'ok' : 'FAILED'}: ${summary}`);
  if (!holds) process.exitCode = 1;
}

/** Validates the traces of some cases, and returns the rules that they use. */
function validateAll(cases: ReturnType<typeof fixedCases>): Set<string> {
  const used = new Set<string>();
  let lineCount = 0;
  let conformingCount = 0;
  for (const [run, testCase] of cases.entries()) {
    const lines = traceOf(testCase);
    const { rejection, ruleCounts } = validate(rules(), lines);
    for (const rule of ruleCounts.keys()) used.add(rule);
    lineCount += lines.length;
    if (rejection === undefined) conformingCount++;
    else console.log(`Run ${run}: ${describeRejection(rejection)}`);
  }
  const summary = `${conformingCount} of ${cases.length} traces conform (${lineCount} lines)`;
  check(conformingCount === cases.length, summary);
  return used;
}

/** A change of the code or of the search can change the fixed cases, so more runs may follow. */
function checkFixedCases(): void {
  const required = ruleNamesIn('raft.qnt').filter((rule) => !unusedRules.includes(rule));
  const used = validateAll(fixedCases());
  const missing = () => required.filter((rule) => !used.has(rule));
  for (let run = 0; missing().length > 0 && run < extraRunsMax; run++)
    for (const rule of validateAll([randomCase(2, run)])) used.add(rule);
  const summary = `${required.length - missing().length} of ${required.length} rules occur`;
  check(missing().length === 0, [summary, ...missing()].join('; missing: '));
  const departures = ruleNamesIn('departures.qnt');
  const usedCount = departures.filter((rule) => used.has(rule)).length;
  console.log(`measured: ${usedCount} of ${departures.length} departures occur`);
}

function checkCorruptions(count: number, seed: number, kinds = corruptionKinds.slice()): void {
  const traces = fixedCases()
    .map((testCase) => traceOf(testCase).slice(0, corruptedLineCount))
    .filter((lines) => lines.length === corruptedLineCount);
  if (traces.some((lines) => validate(rules(), lines).rejection !== undefined))
    return check(false, 'the traces conform before they are corrupted');
  const random = serverRandom(seed, 0);
  const pick = (below: number) => random.integer(below, 'corruption');
  for (const kind of kinds) {
    const accepted = Array.from({ length: count }, (_, n) =>
      corrupt(traces[n % traces.length]!, kind, pick),
    ).flatMap(({ lines, change }) => (validate(rules(), lines).rejection ? [] : change));
    const rejectedCount = count - accepted.length;
    const rest = accepted.length === 0 ? '' : `; accepted: ${[...new Set(accepted)].join(', ')}`;
    const summary = `${kind}: ${rejectedCount} of ${count} rejected${rest}`;
    // Without the numbers, a missing step that changes nothing leaves a valid trace.
    if (kind === 'dropped and renumbered') console.log(`measured: ${summary}`);
    else check(rejectedCount >= rejectedShareMin * count, summary);
  }
}

async function checkMutants(ids: string | undefined): Promise<void> {
  const mutants = (ids?.split(',') ?? applicableMutants.map(({ id }) => id)).map((id) => {
    const mutant = applicableMutants.find((candidate) => candidate.id === id);
    if (mutant === undefined) throw new RangeError(`the specification applies to no mutant ${id}`);
    return mutant;
  });
  for (const mutant of mutants) {
    const problem = (await rejectionOf(rules(), mutant))?.problem.slice(0, 100);
    check(problem !== undefined, `mutant ${mutant.id}: ${problem ?? 'its traces conform'}`);
  }
}

function checkReplays(runs: number, seed: number): void {
  const specification = loadSpecification('replay.qnt');
  const used = new Set<string>();
  const options = Array.from({ length: runs }, (_, run) => ({
    seed: seed * runs + run,
    steps: replayStepCount,
  }));
  const disagreements = options.flatMap((run) => replay(specification, run, used) ?? []);
  for (const disagreement of disagreements) console.log(disagreement);
  const summary = `${runs - disagreements.length} of ${runs} generated runs agree`;
  check(disagreements.length === 0, `${summary} (${used.size} rules)`);
  const machine = server.provide({ guards: { logOk: () => false } }) as typeof server;
  const isNoticed = options.some((run) => replay(specification, { ...run, machine }) !== undefined);
  check(isNoticed, 'a statechart that rejects all entries disagrees');
}

function parseCount(text: string | undefined, defaultValue: number): number {
  const count = text === undefined ? defaultValue : Number(text);
  if (Number.isInteger(count) && count > 0) return count;
  throw new RangeError(`${text} is not a positive integer`);
}

async function main([command, first, second]: readonly string[]): Promise<void> {
  const seed = parseCount(second, 1);
  switch (command) {
    case 'ci':
      checkFixedCases();
      checkCorruptions(60, seed, ['changed field', 'dropped line']);
      await checkMutants('B1,B36,lease-unequal');
      return checkReplays(10, seed);
    case 'search': {
      const length = parseCount(first, 100);
      return void validateAll(Array.from({ length }, (_, run) => randomCase(seed, run)));
    }
    case 'corrupt':
      return checkCorruptions(parseCount(first, 100), seed);
    case 'mutants':
      return checkMutants(first);
    case 'replay':
      return checkReplays(parseCount(first, 200), seed);
    case 'trace': {
      if (first === undefined) throw new RangeError('trace needs a file name');
      const lines = traceOf(randomCase(seed, 0));
      return writeFileSync(first, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    }
    default:
      throw new RangeError('the command must be ci, search, corrupt, mutants, replay or trace');
  }
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  console.error(`conform: ${(error as Error).message}`);
  process.exitCode = 2;
}
