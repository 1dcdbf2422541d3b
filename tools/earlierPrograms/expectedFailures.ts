/**
 * The programs of the previous release that fail with this one, and why that is no break. Any other
 * failure is a break. Empty the list when `previousRelease` changes.
 */

/** The result of an example's command, or of a test as `file: title`. */
export interface Outcome {
  readonly name: string;
  readonly hasPassed: boolean;
}

export interface ExpectedFailure {
  readonly reason: string;
  /** The name of each program, or a start of it that is unique. */
  readonly programs: readonly string[];
}

export const expectedFailures: readonly ExpectedFailure[] = [];

/** Returns a report, and whether exactly the expected programs have failed. */
export function judge(
  outcomes: readonly Outcome[],
  expected: readonly ExpectedFailure[],
): { readonly lines: readonly string[]; readonly isOk: boolean } {
  const failed = outcomes.filter(({ hasPassed }) => !hasPassed).map(({ name }) => name);
  const listed = expected.flatMap(({ programs }) => programs);
  const problems = [
    ...failed
      .filter((name) => !listed.some((start) => name.startsWith(start)))
      .map((name) => `BREAK ${name}`),
    ...listed
      .filter((start) => failed.filter((name) => name.startsWith(start)).length !== 1)
      .map((start) => `STALE ${start} must match one failure`),
  ];
  return {
    lines: [
      ...expected.flatMap(({ reason, programs }) => [reason, ...programs.map((it) => `  ${it}`)]),
      ...problems,
      `${outcomes.length - failed.length} of ${outcomes.length} earlier programs pass.`,
    ],
    isOk: problems.length === 0,
  };
}
