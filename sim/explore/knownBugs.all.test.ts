/**
 * Tests the exhaustive explorer on known bugs. From a prefix that leads up to each bug it finds a
 * violation, and at the same depth it finds none in the unmodified machine.
 */
import { describe, expect, it } from 'vitest';
import * as election from '../../machines/rules/election.js';
import type { server } from '../../machines/server.js';
import type { EventOf, RuleResult, ServerContext } from '../../machines/state/context.js';
import { rule } from '../../machines/xstate/rule.js';
import { allMutants } from '../../properties/evidence/mutants/allMutants.js';
import { provide } from '../../properties/evidence/mutants/mutant.js';
import { busySchedule, start } from '../../testSupport/runs/busyRun.js';
import { benign } from '../schedule.js';
import { type ExploreOptions, explore } from './explore.js';

function machineOf(id: string): typeof server {
  return allMutants.find((mutant) => mutant.id === id)!.machine!;
}

/** B5: a leader or candidate grants a vote to another server in its own term. */
const doubleVotingMachine = provide({ actions: { refuseVote: rule(grantSecondVote) } });

function grantSecondVote(context: ServerContext, event: EventOf<'RequestVoteRequest'>): RuleResult {
  const isOwnTerm = event.term === context.currentTerm && context.votedFor === context.id;
  if (!isOwnTerm || !election.isUpToDate(context, event))
    return election.refuseVote(context, event);
  return election.grantVote({ ...context, votedFor: event.from }, event);
}

/** The actions by which `voter` elects `candidate`, without involving other servers. */
function electionOf(candidate: string, voter: string): string[] {
  const to = `Receive ${candidate} -> ${voter}`;
  const back = `Receive ${voter} -> ${candidate}`;
  return [
    `Timeout ${candidate}`,
    `${to} PreVoteRequest`,
    `${back} PreVoteResponse`,
    `${to} RequestVoteRequest`,
    `${back} RequestVoteResponse`,
  ];
}

interface Scenario extends ExploreOptions {
  readonly bug: string;
  readonly mutant: typeof server;
  readonly breaks: string;
}

const scenarios: readonly Scenario[] = [
  {
    bug: 'B5, two candidates that vote for each other',
    mutant: doubleVotingMachine,
    breaks: 'Election Safety',
    prefix: [
      'Timeout S1',
      'Timeout S2',
      'Receive S1 -> S3 PreVoteRequest',
      'Receive S2 -> S3 PreVoteRequest',
      'Receive S3 -> S1 PreVoteResponse',
      'Receive S3 -> S2 PreVoteResponse',
    ],
    bounds: { newTerms: 1, messages: 12, depth: 5 },
  },
  {
    bug: 'B8, a long log of an old term against a short log of a newer term',
    mutant: machineOf('B8'),
    breaks: 'Leader Completeness',
    prefix: [
      ...electionOf('S1', 'S2'),
      'ClientRequest S1',
      'DropMessages',
      'Restart S1',
      ...electionOf('S2', 'S3'),
      'Receive S2 -> S1 RequestVoteRequest',
      'DropMessages',
      'HeartbeatTimer S2',
    ],
    bounds: { newTerms: 1, newEntries: 1, messages: 6, depth: 10 },
  },
  {
    bug: 'B16, an entry of an older term that a majority holds (Figure 8)',
    mutant: machineOf('B16'),
    breaks: 'Leader Completeness',
    // Otherwise the old entry would be sent with one of the new term, which makes it safe.
    settings: { entriesPerMessageMax: 1 },
    prefix: [
      ...electionOf('S1', 'S2'),
      'Receive S1 -> S3 RequestVoteRequest',
      'DropMessages',
      ...electionOf('S3', 'S2'),
      'Receive S3 -> S1 RequestVoteRequest',
      'DropMessages',
      ...electionOf('S1', 'S2'),
      'Receive S1 -> S3 RequestVoteRequest',
      'DropMessages',
      'HeartbeatTimer S1',
    ],
    bounds: { newTerms: 1, depth: 9 },
  },
  {
    bug: 'B19, a duplicate message that arrives after its successor',
    mutant: machineOf('B19'),
    breaks: 'Leader Completeness',
    prefix: [...electionOf('S1', 'S2'), 'ClientRequest S1'],
    bounds: { newTerms: 1, newEntries: 1, duplicates: 1, depth: 6 },
  },
  {
    bug: 'B1, a voter that crashes before its vote is saved',
    mutant: machineOf('B1'),
    breaks: 'Election Safety',
    disk: 'slow',
    prefix: [
      'Timeout S1',
      'Receive S1 -> S3 PreVoteRequest',
      'Receive S3 -> S1 PreVoteResponse',
      'Timeout S2',
      'Receive S2 -> S3 PreVoteRequest',
      'Receive S3 -> S2 PreVoteResponse',
      'Persisted S1',
      'Persisted S2',
    ],
    bounds: { newTerms: 0, newEntries: 1, messages: 12, crashes: 1, depth: 6 },
  },
];

describe('from a prefix that leads up to a known bug', () => {
  for (const { bug, mutant, breaks, ...scenario } of scenarios) {
    it(`finds ${bug}, and nothing without it`, () => {
      const found = explore({ ...scenario, machine: mutant });
      expect(found.violation).toMatchObject({ law: breaks });
      const clean = explore(scenario);
      expect(clean.violation).toBeUndefined();
      expect(clean.depth).toBe(scenario.bounds!.depth);
      expect(clean.sometimes['a leader was elected']).toBeGreaterThan(0);
    });
  }
});

describe('from the state of a simulation', () => {
  /** Runs until all servers are up and one leads. Returns that state, with the roles. */
  function stableState(simulation: ReturnType<typeof start>, fromMs: number) {
    simulation.runUntil(fromMs);
    const hasLeader = () => simulation.view().some(({ snapshot }) => snapshot?.context.leadership);
    const isStable = () => simulation.view().every(({ isUp }) => isUp) && hasLeader();
    while (!isStable() && simulation.step());
    const from = simulation.view();
    const leader = from.find(({ snapshot }) => snapshot?.context.leadership)!.id;
    return { from, others: from.map(({ id }) => id).filter((id) => id !== leader), leader };
  }

  it('continues the run: its leader commits, and another is elected', () => {
    const { from, others } = stableState(start({ ...busySchedule, servers: 3 }), 1_500);
    const [a = '', b = ''] = others;
    const prefix = electionOf(a, b);
    const { violation, sometimes } = explore({
      from,
      prefix,
      bounds: { newTerms: 0, requests: 1, depth: 7 },
    });
    expect(violation).toBeUndefined();
    expect(sometimes['an entry was committed']).toBeGreaterThan(0);
    expect(sometimes['a leader was elected']).toBeGreaterThan(0);
  });

  it('does not depend on the virtual time at which it starts', () => {
    const { from } = stableState(start(benign(3, 2_000)), 1_000);
    const later = stableState(start(benign(3, 2_000)), 1_777).from;
    const bounds = { newTerms: 1, depth: 6 };
    expect(explore({ from: later, bounds })).toEqual(explore({ from, bounds }));
  });

  it('finds a bug from that state', () => {
    const { from, others, leader } = stableState(start(benign(3, 2_000)), 1_000);
    const [a = '', b = ''] = others;
    const prefix = [a, b].flatMap((candidate) => [
      `Timeout ${candidate}`,
      `Receive ${candidate} -> ${leader} PreVoteRequest`,
      `Receive ${leader} -> ${candidate} PreVoteResponse`,
    ]);
    const machine = doubleVotingMachine;
    const { violation } = explore({ from, prefix, machine, bounds: { newTerms: 0, depth: 4 } });
    expect(violation).toMatchObject({ law: 'Election Safety' });
    expect(violation!.trace).toHaveLength(4);
  });
});
