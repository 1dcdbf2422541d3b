/**
 * Formats the results of mutation testing as a Markdown table and as `docs/internals/mutants.md`.
 */

import { countText } from '../../cli/terminal/formatCount.js';
import { wrapText } from '../../cli/terminal/wrapText.js';
import { allMutants, mutantTopics } from '../../properties/testSupport/mutants/allMutants.js';
import { redundantParts } from '../../properties/testSupport/mutants/equivalentMutants.js';
import type { Mutant } from '../../properties/testSupport/mutants/mutant.js';
import { type MutantVerdict, removalTests, type ScheduleSize } from './mutantVerdict.js';

type Verdicts = ReadonlyMap<string, MutantVerdict>;

/** The budget of each seed, with which the rows of the page are measured. */
export const defaultBudget = { runs: 1_000, seconds: 20 } as const;

const tableHeader = `| id | bug | found by | how | runs | seconds | reduced to |
| --- | --- | --- | --- | ---: | ---: | --- |`;

/** The result columns of a page, by the mutant's id. */
type Results = ReadonlyMap<string, readonly string[]>;

export function mutantTable(mutants: readonly Mutant[], verdicts: Verdicts): string {
  return tableOf(mutants, resultsOf(verdicts));
}

/** Returns `docs/internals/mutants.md`. A mutant without a verdict keeps its row of `oldPage`. */
export function mutantPage(verdicts: Verdicts, oldPage: string): string {
  const results = new Map([...parseResults(oldPage), ...resultsOf(verdicts)]);
  const topics = Object.entries(mutantTopics).map(
    ([topic, mutants]) => `## ${topic}\n\n${tableOf(mutants, results)}\n`,
  );
  return [introduction(results), ...topics, removalSection()].join('\n');
}

function resultsOf(verdicts: Verdicts): Results {
  return new Map([...verdicts].map(([id, verdict]) => [id, resultCells(verdict)]));
}

function parseResults(page: string): Results {
  const rows = page.split('\n').map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
  return new Map(
    rows.filter((cells) => cells.length > 0).map((cells) => [cells[0]!, cells.slice(2)]),
  );
}

function tableOf(mutants: readonly Mutant[], results: Results): string {
  const untried = resultCells({ by: undefined, why: 'not tried' });
  const rows = mutants.map(
    ({ id, bug }) => `| ${[id, bug, ...(results.get(id) ?? untried)].join(' | ')} |`,
  );
  return [tableHeader, ...rows].join('\n');
}

function removalSection(): string {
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

function introduction(results: Results): string {
  const { runs, seconds } = defaultBudget;
  const files = removalTests.map((file) => `\`${file}\``).join(', ');
  const redundantPartCount = Object.values(redundantParts).flatMap(Object.keys).length;
  const paragraphs = [
    summary(results),
    `A search that finds nothing proves something only if it would have found a bug. So known bugs
    of Raft implementations are injected, one at a time, and the ordinary search looks for each
    with its usual schedules and invariants; bugs in shard moves, transactions and actors are
    searched for above an abstract log.
    An injected bug is called a mutant. Ids that start with B are common bugs of Raft
    implementations; the others are specific to this one.`,
    `\`npm run test:mutants -- --write\` writes this page; with \`--ids\`, it updates only those
    rows. Each seed gets up to ${runs} runs (3000 short ones), started within ${seconds} seconds
    (30 for actors above an abstract log, 60 for whole key-value processes, or more with
    \`--seconds\`). A mutant that names a search of \`npm run search\` gets 20,000 runs within 45
    seconds, or 180 for \`cluster\`.
    The search plays every schedule that it draws, whether or not it suits the bug. Runs and
    processor seconds are medians over the seeds that found it, and the last column is the size of
    the smallest schedule after shrinking. A mutant that random search misses is *pinned* by a fixed
    schedule, or left to a unit test: either no cluster-wide invariant covers it, or no fault
    exposes it. A case counts only if the same run without the mutant violates no invariant.`,
    `A row that says *search* but has no runs and seconds was not measured by this command. Its
    mutant failed in a case that was selected for it, among those that \`cluster\` draws or
    drew with fewer workloads. Such a row shows that the invariant can catch the bug, but
    not that the search finds it within its budget.`,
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

function summary(results: Results): string {
  const countBy = (method: string) =>
    allMutants.filter(({ id }) => results.get(id)?.[1]?.startsWith(method)).length;
  const [search, pinned, test] = [countBy('search'), countBy('pinned'), countBy('test')];
  const missed = allMutants.length - search - pinned - test;
  const selected = allMutants.filter(({ id }) => {
    const [, method, runs] = results.get(id) ?? [];
    return method?.startsWith('search') && runs === '';
  }).length;
  return `Of ${allMutants.length} known bugs, random search finds ${search - selected}, selected
    cases ${selected}, fixed
    schedules ${pinned}, and unit tests ${test}.${missed > 0 ? ` Not found: ${missed}.` : ''}`;
}

const columnsMax = 120;

function wrapParagraph(text: string): string {
  return wrapText(text.replaceAll(/\s+/gu, ' '), '', columnsMax).join('\n');
}

function resultCells(verdict: MutantVerdict): string[] {
  if (verdict.by === undefined) {
    return [`**not found**: ${verdict.why}`, '', '', '', ''];
  }
  if (verdict.by === 'unitTest') return [`\`${verdict.file}\``, 'test', '', '', ''];
  const { laws, size } = verdict;
  if (verdict.by !== 'search') return [laws.join(', '), verdict.by, '', '', formatSize(size)];
  const { caught, seeds, runs, seconds } = verdict;
  const method = `search, ${caught} of ${seeds}`;
  return [laws.join(', '), method, String(runs), seconds.toFixed(1), formatSize(size)];
}

function formatSize({ faults, requests }: ScheduleSize): string {
  return `${countText(faults, 'fault')}, ${countText(requests, 'request')}`;
}
