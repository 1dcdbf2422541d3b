/**
 * The programs of the previous release that fail with this one, each with its upgrade step in the
 * changelog. Any other failure is a break. Empty the list when `previousRelease` changes.
 */

export interface ExpectedFailure {
  /** A quotation from the changelog of this release, which identifies the upgrade step. */
  readonly step: string;
  /** The name of each program, or a start of it that is unique. */
  readonly programs: readonly string[];
  /** Set it if the programs can print the documented output by chance. */
  readonly mayPass?: true;
}

const programsOf = (guide: string): string =>
  `run, print the documented output, and exit: docs/2-guides/${guide}.md`;
const operations = 'docs/2-guides/operations';

export const expectedFailures: readonly ExpectedFailure[] = [
  {
    step: 'Call `start()` first, or set `create: { order: true }` in `replicate`.',
    programs: [
      'node examples/order/leaderDies.js',
      'node examples/order/wholeClusterRestarts.js',
      'node --test examples/testing/orderUnderNode.test.js',
      'docs/1-quickstarts/replicated-actor.md:52: node shipOrder.js',
      programsOf('actors/clients'),
      programsOf('actors/feeds'),
    ],
  },
  {
    step: 'Start the receiver first, or set `create: { article: true }`.',
    programs: [programsOf('actors/messages')],
  },
  { step: 'Write `range: { total: { gte: 10 } }`.', programs: [programsOf('actors/queries')] },
  {
    step: 'Store fencing tokens in 64 bits',
    // The page prints a token, and its test looks for the digit 1 in it.
    programs: [programsOf('actors/recipes')],
    mayPass: true,
  },
  { step: 'Treat `ended` as a repetition.', programs: [programsOf('actors/repetitions')] },
  {
    step: "Allow `action === 'start' && input === undefined`",
    programs: [programsOf('actors/web')],
  },
  {
    step: 'Add `start: {}` or `start: { input }` to some commands.',
    programs: [programsOf('testing/simulator-api')],
  },
  {
    step: 'Write `invariants: { Name: condition }`.',
    programs: [programsOf('testing/model-based-testing'), programsOf('testing/own-protocols')],
  },
  {
    step: 'Read `doubts` of `Undecided` or of `checkChart`.',
    programs: [programsOf('testing/check-a-chart')],
  },
  {
    step: 'Close the open ports of a server that has other credentials.',
    // The servers refuse to start, so the commands that use them fail too.
    programs: [
      `${operations}/certificates.md:18: raftchart serve`,
      `${operations}/certificates.md:18: raftchart set`,
      `${operations}/runbook.md:53: raftchart serve`,
      `${operations}/runbook.md:81: raftchart status`,
      `${operations}/runbook.md:81: curl`,
      `${operations}/runbook.md:95: raftchart transfer`,
      `${operations}/runbook.md:111: raftchart serve`,
      `${operations}/runbook.md:111: raftchart member add`,
      `${operations}/runbook.md:111: raftchart member list`,
      `${operations}/runbook.md:146: raftchart member remove`,
      `${operations}/runbook.md:169: raftchart serve`,
      `${operations}/runbook.md:169: raftchart shards add`,
    ],
  },
  {
    step: '`dead-end` and `unreachable-state` only warn.',
    programs: ['docs/2-guides/testing/lint.md:21: npx raftchart lint'],
  },
];
