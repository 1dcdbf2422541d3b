/**
 * Formats the results of mutation testing as a Markdown table and as `docs/internals/mutants.md`.
 */

import { countText } from '../../cli/terminal/formatCount.js';
import { wrapText } from '../../cli/terminal/wrapText.js';
import { allMutants, mutantTopics } from '../../properties/mutants/allMutants.js';
import { redundantParts } from '../../properties/mutants/equivalentMutants.js';
import type { Mutant } from '../../properties/mutants/mutant.js';
import { type MutantVerdict, removalTests, type ScheduleSize } from './mutantVerdict.js';

type Verdicts = ReadonlyMap<string, MutantVerdict>;

export interface SearchBudget {
  readonly seeds: number;
  readonly runs: number;
  readonly seconds: number;
}

const tableHeader = `| id | bug | found by | how | runs | seconds | reduced to |
| --- | --- | --- | --- | ---: | ---: | --- |`;

export function mutantTable(mutants: readonly Mutant[], verdicts: Verdicts): string {
  const rows = mutants.map(
    (mutant) => `| ${rowCells(mutant, verdicts.get(mutant.id)).join(' | ')} |`,
  );
  return [tableHeader, ...rows].join('\n');
}

/** Returns the content of `docs/internals/mutants.md`. */
export function mutantPage(verdicts: Verdicts, budget: SearchBudget): string {
  const topics = Object.entries(mutantTopics).map(
    ([topic, mutants]) => `## ${topic}\n\n${mutantTable(mutants, verdicts)}\n`,
  );
  return [introduction(verdicts, budget), ...topics, removalSection()].join('\n');
}

export function removalSection(): string {
  const rows = Object.entries(redundantParts).flatMap(([role, parts]) =>
    Object.entries(parts).map(([part, reason]) => `| ${role} | ${part} | ${reason} |`),
  );
  return [
    '## Redundant parts of statecharts\n',
    'They can be removed without failing any test, but they make the charts easier to read.\n',
    '| role | part | why it is redundant |',
    '| --- | --- | --- |',
    ...rows,
    '',
  ].join('\n');
}

function introduction(verdicts: Verdicts, { seeds, runs, seconds }: SearchBudget): string {
  const files = removalTests.map((file) => `\`${file}\``).join(', ');
  const redundantPartCount = Object.values(redundantParts).flatMap(Object.keys).length;
  const paragraphs = [
    summary(verdicts),
    `A search that finds nothing proves something only if it would have found a bug. So known bugs
    of Raft implementations are injected, one at a time, and the ordinary search looks for each
    with its usual schedules and invariants; bugs in shard moves are searched for above an abstract
    log. An injected bug is called a mutant. Ids that start with B are common bugs of Raft
    implementations; the others are specific to this one.`,
    `\`npm run test:mutants -- --write\` writes this page. Each mutant is searched for with
    ${countText(seeds, 'seed')}: up to ${runs} runs for each, started within ${seconds} seconds
    (at least 30 for replicated actors, and 60 for whole key-value processes).
    The search plays every schedule that it draws, whether or not it suits the bug. Runs and
    processor seconds are medians over the seeds that found it, and the last column is the size of
    the smallest schedule after shrinking. A mutant that random search misses is *pinned* by a fixed
    schedule, or left to a unit test: either no cluster-wide invariant covers it, or no fault
    exposes it. A case counts only if the same run without the mutant violates no invariant.`,
    `The invariants are in \`properties/laws\`, except two that the simulator checks itself.
    *Recovery*: a server restarts with everything that it had synced. *Readable Messages*: every
    message that a server sends can be decoded.`,
    `Mutants are text replacements in the compiled JavaScript, applied while Node loads it in a
    separate process, because compiling a copy would take seconds per mutant. The compiler preserves
    expressions, so a pattern without types matches both the source and the compiled code. It must
    occur exactly once in each.`,
    `In addition, each part of each statechart (a transition, its guard, an action, its target,
    entry and exit actions) is removed in turn, and a unit test must fail: ${files}.
    ${redundantPartCount}
    parts are redundant; they are listed below, with the reasons.`,
  ];
  const body = paragraphs.map(wrapParagraph).join('\n\n');
  return `# Mutants: does the search find known bugs?\n\n${body}\n`;
}

function summary(verdicts: Verdicts): string {
  const countBy = (method: MutantVerdict['by']) =>
    allMutants.filter(({ id }) => verdicts.get(id)?.by === method).length;
  return `Of ${allMutants.length} mutants, search finds ${countBy('search')}, fixed schedules
    ${countBy('pinned')} and unit tests ${countBy('unitTest')}.
    ${countBy(undefined)} are not found.`;
}

const columnsMax = 120;

function wrapParagraph(text: string): string {
  return wrapText(text.replaceAll(/\s+/gu, ' '), '', columnsMax).join('\n');
}

function rowCells({ id, bug }: Mutant, verdict: MutantVerdict | undefined): string[] {
  if (verdict === undefined || verdict.by === undefined) {
    return [id, bug, `**not found**: ${verdict?.why ?? 'not tried'}`, '', '', '', ''];
  }
  if (verdict.by === 'unitTest') return [id, bug, `\`${verdict.file}\``, 'test', '', '', ''];
  const { laws, size } = verdict;
  if (verdict.by !== 'search')
    return [id, bug, laws.join(', '), verdict.by, '', '', formatSize(size)];
  const { caught, seeds, runs, seconds } = verdict;
  const method = `search, ${caught} of ${seeds}`;
  return [id, bug, laws.join(', '), method, String(runs), seconds.toFixed(1), formatSize(size)];
}

function formatSize({ faults, requests }: ScheduleSize): string {
  return `${countText(faults, 'fault')}, ${countText(requests, 'request')}`;
}
