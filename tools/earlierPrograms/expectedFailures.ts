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

/** Returns the names of a test of `checkChart` that runs with and without `children`. */
const searchTests = (title: string): string[] =>
  [false, true].map(
    (children) =>
      `testing/completeness.all.test.ts: a complete search with children: ${children} ${title}`,
  );

export const expectedFailures: readonly ExpectedFailure[] = [
  {
    reason:
      'In 0.7.0, a call could overtake the messages of the call before it. This test expects a ' +
      "search to find that race. A call's first 64 messages are applied before the next call.",
    programs: [
      'properties/actors/assertActorLaws.all.test.ts: the search of replicated actors ' +
        'finds what only calls that share an entry',
    ],
  },
  {
    reason:
      'In 0.7.0, checkChart gave no verdict on correct charts with opaque values or overlapping ' +
      'timers. These tests expect such a search to be incomplete.',
    programs: [
      'testing/checkChart.test.ts: checkChart neither passes nor invents a counterexample',
      'testing/completeness.all.test.ts: a complete search is not needed for a counterexample',
      ...searchTests('is impossible: instance of Counter'),
      ...searchTests('is impossible: instance of WeakSet'),
      ...searchTests('is impossible: creates a function'),
    ],
  },
  {
    reason: 'The verdict is the same, but the text of its assumption names each opaque value.',
    programs: searchTests('passes, and says that the hidden state'),
  },
];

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
