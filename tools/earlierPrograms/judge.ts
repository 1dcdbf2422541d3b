/** Decides whether each failure of an earlier program has its upgrade step in the changelog. */
import type { ExpectedFailure } from './expectedFailures.js';

/** The result of an example, or of a program or a command of the manual. */
export interface Outcome {
  readonly name: string;
  readonly hasPassed: boolean;
}

/** Returns the steps that the changelog's first release lacks. Line breaks do not matter. */
export function missingSteps(expected: readonly ExpectedFailure[], changelog: string): string[] {
  const section = changelog.split(/^## /mu)[1]!.replaceAll(/\s+/gu, ' ');
  return expected.map(({ step }) => step).filter((step) => step === '' || !section.includes(step));
}

/** Returns a report, and whether exactly the expected programs have failed, each with its step. */
export function judge(
  outcomes: readonly Outcome[],
  expected: readonly ExpectedFailure[],
  changelog: string,
): { readonly lines: readonly string[]; readonly isOk: boolean } {
  const failed = outcomes.filter(({ hasPassed }) => !hasPassed).map(({ name }) => name);
  const listed = expected.flatMap(({ programs }) => programs);
  const countOf = (start: string): number => failed.filter((it) => it.startsWith(start)).length;
  const problems = [
    ...failed
      .filter((name) => !listed.some((start) => name.startsWith(start)))
      .map((name) => `BREAK ${name}`),
    ...expected
      .flatMap(({ programs, mayPass }) =>
        programs.filter((start) => countOf(start) > 1 || (countOf(start) === 0 && !mayPass)),
      )
      .map((start) => `STALE ${start} must match one failure`),
    ...missingSteps(expected, changelog).map((step) => `NO STEP in the changelog: ${step}`),
  ];
  return {
    lines: [
      ...expected.flatMap(({ step, programs }) => [step, ...programs.map((it) => `  ${it}`)]),
      ...problems,
      `${outcomes.length - failed.length} of ${outcomes.length} earlier programs pass.`,
    ],
    isOk: problems.length === 0,
  };
}
