/** Formats the results of `simulate` and `replay`, as text and as JSON. */

import { unreachable } from '../../properties/laws/unreachableTransitions.js';
import type { Campaign, Case, Failure } from '../../properties/search/campaign.js';
import type { Violation } from '../../sim/law.js';
import type { FaultCount, Run } from '../../sim/run.js';
import { countText } from '../terminal/formatCount.js';
import { textTable } from '../terminal/textTable.js';
import { type CampaignScope, checkCoverage } from './runBatchOptions.js';

export const verdictExitCodes = { held: 0, broken: 1, badInput: 2, undecided: 3 } as const;

/** The name that is reported in place of an invariant if the linearizability check gives up. */
const undecidedLawName = 'Linearizability (undecided)';

/** Returns the command's exit code, given the names of the violated invariants. */
export function verdictExitCode(violatedLaws: readonly string[]): number {
  if (violatedLaws.length === 0) return verdictExitCodes.held;
  return violatedLaws.every((law) => law === undecidedLawName)
    ? verdictExitCodes.undecided
    : verdictExitCodes.broken;
}

/** Returns the exit code for a batch of runs. Missing required coverage counts as a failure. */
export function campaignExitCode(campaign: Campaign, scope: CampaignScope): number {
  if (!checkCoverage(campaign, scope)) return verdictExitCodes.broken;
  return verdictExitCode(Object.keys(campaign.broken));
}

/**
 * The JSON result of a campaign (a batch of simulated runs). `docs/internals/formats.md` describes
 * it.
 */
export interface CampaignResult extends Omit<Campaign, 'failures'> {
  readonly scope: CampaignScope;
  readonly wallMs: number;
  readonly violations: readonly (Violation & Pick<Failure, 'run'> & Case)[];
}

export function campaignResult(
  campaign: Campaign,
  wallMs: number,
  scope: CampaignScope,
): CampaignResult {
  const { failures, ...counts } = campaign;
  const violations = failures.map(({ run, violation, case: testCase }) => ({
    run,
    ...violation,
    ...testCase,
  }));
  return { ...counts, scope, wallMs: Math.round(wallMs), violations };
}

export function campaignOf({ violations, ...result }: CampaignResult): Campaign {
  const { wallMs: _, scope: __, ...counts } = result;
  const failures = violations.map(({ run, schedule, seed, ...violation }) => ({
    run,
    violation,
    case: { schedule, seed },
  }));
  return { ...counts, failures };
}

/** Returns the result of one run. `replay --json` prints this result as its last line. */
export function runResult(seed: number, run: Run) {
  const { ok, digest, virtualMs, events, violations, faults, sometimes, detected } = run;
  return { ok, seed, virtualMs, events, digest, violations, faults, sometimes, detected };
}

export function runLines(run: Run): string[] {
  const { ok, virtualMs, events, digest, violations, detected } = run;
  return [
    ...violations.slice(0, 1).flatMap(violationLines),
    ...detected.map(({ at, server, message }) => `${server} refused at ${at} ms: ${message}`),
    `${ok ? 'all invariants held' : 'an invariant was violated'}; ${formatNumber(virtualMs)} ` +
      `virtual ms, ${formatNumber(events)} events, digest ${digest}`,
  ];
}

/** Formats a violation: the invariant and its statement, then the time, server and detail. */
export function violationLines({ law, sentence, detail, at, server }: Violation): string[] {
  return [`${law}: ${sentence}`, `Broken at ${at} ms by ${server}: ${detail}`];
}

export function progressLine(campaign: Campaign, runs: number | undefined, wallMs: number): string {
  const { events, virtualMs, faults } = campaign;
  const faultCount = Object.values(faults).reduce((sum, count) => sum + count.fired, 0);
  const parts = [
    runs === undefined
      ? countText(campaign.runs, 'run')
      : `${formatNumber(campaign.runs)} of ${countText(runs, 'run')}`,
    `${formatNumber(events / Math.max(1e-3, wallMs / 1_000))} events/s`,
    `${formatNumber(virtualMs / 60_000, 1)} virtual min`,
    `${formatNumber(faultCount)} faults`,
  ];
  const violationCount = Object.values(campaign.broken).reduce((sum, count) => sum + count, 0);
  if (violationCount > 0) parts.push(`${formatNumber(violationCount)} FAILED`);
  return parts.join(', ');
}

export function campaignLines(campaign: Campaign, wallMs: number): string[] {
  const { faults, missed, broken } = campaign;
  const ineffectiveFaults = Object.keys(faults).filter((kind) => faults[kind]!.mattered === 0);
  return [
    `${progressLine(campaign, undefined, wallMs)}; seed ${campaign.seed}, ` +
      `digest ${campaign.digest}`,
    '',
    ...faultTable(faults),
    ...(ineffectiveFaults.length === 0
      ? []
      : [`Faults that never had an effect: ${ineffectiveFaults.join(', ')}`]),
    '',
    ...coverageTable(campaign),
    ...(missed.length === 0 ? [] : ['Never seen:', ...missed.map((name) => `  ${name}`)]),
    '',
    ...transitionLines(campaign.transitions),
    `Undecided histories: ${formatNumber(broken[undecidedLawName] ?? 0)}`,
    ...(campaign.ok
      ? ['All invariants held.']
      : Object.entries(broken).map(
          ([law, count]) => `${law}: broken by ${countText(count, 'run')}`,
        )),
  ];
}

export function failureLines({ violation, run }: Failure, folder: string | Error): string[] {
  if (folder instanceof Error) return [...violationLines(violation), `Found by run ${run}.`];
  return [
    ...violationLines(violation),
    `Found by run ${run}. To step through it, open ${folder}/page.html`,
    `The schedule, trace, history and a diagram are in ${folder}. To replay it:`,
    `  npx raftchart replay ${folder}/schedule.json`,
  ];
}

function faultTable(faults: Readonly<Record<string, FaultCount>>): string[] {
  const rows = Object.entries(faults).map(([kind, { fired, mattered }]) => [
    kind,
    formatNumber(fired),
    formatNumber(mattered),
  ]);
  return countTable(['FAULT', 'INJECTED', 'HAD AN EFFECT'], rows);
}

/**
 * Formats a table of the situations that the simulator tracks for coverage, with the number of
 * occurrences of each. Situations that never occurred are left out, because they are listed
 * separately.
 */
function coverageTable({ sometimes, missed }: Campaign): string[] {
  const seenSituations = Object.entries(sometimes).filter(([name]) => !missed.includes(name));
  const rows = seenSituations.map(([name, count]) => [name, formatNumber(count)]);
  return countTable(['SITUATION', 'TIMES'], rows);
}

function countTable(titles: readonly string[], rows: readonly string[][]) {
  const columns = titles.map((title, i) => ({ title, align: i === 0 ? 'left' : 'right' }) as const);
  return textTable(columns, rows);
}

export function formatNumber(value: number, digits = 0): string {
  return value.toLocaleString('en-US', {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  });
}

/** Lists the transitions that no run took, with the reason for those known to be unreachable. */
export function transitionLines({ taken, total, untaken }: Campaign['transitions']): string[] {
  if (total === 0) return [];
  const unexplainedTransitions = untaken.filter(
    (transitionName) => unreachable[transitionName] === undefined,
  );
  const reasons = new Set(untaken.flatMap((transitionName) => unreachable[transitionName] ?? []));
  return [
    `${taken} of ${total} transitions of the statecharts were taken`,
    ...(unexplainedTransitions.length === 0
      ? []
      : ['Never taken, by event and position:', ...groupByChart(unexplainedTransitions)]),
    ...[...reasons].flatMap((reason) => [
      `No run can take these: ${reason}`,
      ...groupByChart(untaken.filter((transitionName) => unreachable[transitionName] === reason)),
    ]),
    '',
  ];
}

/** Formats transitions as one line per chart. `leader: Ask 1 3` means Ask's cases 1 and 3. */
function groupByChart(transitionNames: readonly string[]): string[] {
  const charts = new Map<string, Map<string, string[]>>();
  for (const transitionName of transitionNames) {
    const [, chart, event, position] = /^(.+?): (.+) line (\d+)$/u.exec(transitionName)!;
    const events = charts.get(chart!) ?? new Map<string, string[]>();
    charts.set(chart!, events.set(event!, [...(events.get(event!) ?? []), position!]));
  }
  return [...charts].map(([chart, events]) => {
    const eventTexts = [...events].map(([event, positions]) => `${event} ${positions.join(' ')}`);
    return `  ${chart}: ${eventTexts.join(', ')}`;
  });
}
