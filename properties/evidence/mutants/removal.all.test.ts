/**
 * Mutation testing of the role charts. Removes each part in turn (a transition, guard, action,
 * target, or entry or exit action) and checks that some protocol case then fails. A part whose
 * removal goes unnoticed is untested or redundant.
 */
import { describe, expect, it } from 'vitest';
import { candidate } from '../../../machines/candidate.js';
import { follower } from '../../../machines/follower.js';
import { leader } from '../../../machines/leader.js';
import { preCandidate } from '../../../machines/preCandidate.js';
import { raft, updateTerm } from '../../../machines/raft.js';
import { backTracking } from '../../../machines/rules/backTracking.test.js';
import { checkQuorum } from '../../../machines/rules/checkQuorum.test.js';
import { commitment } from '../../../machines/rules/commitment.test.js';
import { diskConditions } from '../../../machines/rules/diskConditions.test.js';
import { durability } from '../../../machines/rules/durability.test.js';
import { election } from '../../../machines/rules/election.test.js';
import { following } from '../../../machines/rules/following.test.js';
import { grace } from '../../../machines/rules/grace.test.js';
import { installSnapshots } from '../../../machines/rules/installSnapshot.test.js';
import { leases } from '../../../machines/rules/leases.test.js';
import { membership } from '../../../machines/rules/membership.test.js';
import { changes } from '../../../machines/rules/membershipChanges.test.js';
import { preVotes } from '../../../machines/rules/preVote.test.js';
import { reads } from '../../../machines/rules/reads.test.js';
import { replication } from '../../../machines/rules/replication.test.js';
import { sendingSnapshots } from '../../../machines/rules/sendingSnapshots.test.js';
import { slowServers } from '../../../machines/rules/slowServers.test.js';
import { snapshotChunks } from '../../../machines/rules/snapshotChunks.test.js';
import { snapshots } from '../../../machines/rules/snapshots.test.js';
import { stickiness } from '../../../machines/rules/stickiness.test.js';
import { terms } from '../../../machines/rules/terms.test.js';
import { ticks } from '../../../machines/rules/ticks.test.js';
import { timers } from '../../../machines/rules/timers.test.js';
import { transfers } from '../../../machines/rules/transfer.test.js';
import { takingOver } from '../../../machines/rules/transferTarget.test.js';
import { votes } from '../../../machines/rules/votes.test.js';
import { type Role, server } from '../../../machines/server.js';
import { initialContext } from '../../../machines/state/context.js';
import type { Cases } from '../../../testSupport/charts/cases.js';
import {
  type ChartMutant,
  type StateConfig,
  type TransitionConfig,
  transitionListOf,
  withoutOneField,
  withoutOnePart,
} from '../../../testSupport/charts/chartMutants.js';
import {
  ServerHarness,
  type ServerSetup,
  type StartServer,
} from '../../../testSupport/charts/serverHarness.js';
import { sampleOf, triesAll } from '../../../testSupport/sampling.js';
import { redundantParts } from './equivalentMutants.js';

const roles: Readonly<Record<Role, StateConfig>> = { follower, preCandidate, candidate, leader };

/** The root state, whose transitions apply in every role. */
const everyRole = server.config as unknown as StateConfig;

/** Builds a server with some role charts replaced. An endless eventless loop throws. */
function serverWith(
  overrides: Partial<Record<Role, StateConfig>>,
  inEveryRole: StateConfig['on'] = everyRole.on,
): typeof server {
  return raft.createMachine({
    id: 'raft',
    initial: 'follower',
    context: initialContext,
    on: inEveryRole as never,
    states: { ...roles, ...overrides } as never,
    options: { maxIterations: 50 },
  }) as unknown as typeof server;
}

/** Returns all role charts, with `replacement` in place of the shared `updateTerm` transition. */
function withOtherUpdateTerm(replacement: TransitionConfig): Record<Role, StateConfig> {
  const replaceIn = (transitions: string | TransitionConfig | readonly TransitionConfig[]) =>
    transitionListOf(transitions).map((transition) =>
      (transition as unknown) === updateTerm ? replacement : transition,
    );
  const replaceInRole = ([name, role]: [string, StateConfig]) => {
    const on = Object.entries(role.on!).map(([event, transitions]) => [
      event,
      replaceIn(transitions),
    ]);
    return [name, { ...role, on: Object.fromEntries(on) }];
  };
  return Object.fromEntries(Object.entries(roles).map(replaceInRole)) as Record<Role, StateConfig>;
}

const topics: readonly Cases[] = [
  election,
  preVotes,
  votes,
  stickiness,
  terms,
  timers,
  following,
  replication,
  commitment,
  reads,
  durability,
  membership,
  changes,
  backTracking,
  checkQuorum,
  transfers,
  takingOver,
  leases,
  snapshots,
  sendingSnapshots,
  installSnapshots,
  snapshotChunks,
  diskConditions,
  slowServers,
  grace,
  ticks,
];
const cases = topics.flatMap((topic) => Object.values(topic));

function isKilled(machine: typeof server): boolean {
  const start: StartServer = (setup?: ServerSetup) => new ServerHarness(setup, machine);
  const failingIndex = cases.findIndex((play) => {
    try {
      play(start);
      return false;
    } catch {
      return true;
    }
  });
  if (failingIndex < 0) return false;
  // Move to front: a case that kills one mutant is likely to kill the next.
  cases.unshift(...cases.splice(failingIndex, 1));
  return true;
}

/** Returns the descriptions of the mutants that no case kills. */
const survivorsOf = (
  mutants: readonly ChartMutant<StateConfig>[],
  machineOf: (rest: StateConfig) => typeof server,
) => mutants.filter(({ rest }) => !isKilled(machineOf(rest))).map(({ lacks }) => lacks);

describe('Removing any part of the charts fails some case', () => {
  it('and no case fails if nothing is removed', () => {
    expect(isKilled(serverWith({}))).toBe(false);
  });

  for (const role of Object.keys(roles) as Role[]) {
    it(`in the chart of the ${role}`, () => {
      const mutants = sampleOf([...withoutOnePart(roles[role])], 6);
      const removedParts = new Set(mutants.map(({ lacks }) => lacks));
      const redundant = Object.keys(redundantParts[role]).filter((lacks) =>
        removedParts.has(lacks),
      );
      expect(survivorsOf(mutants, (rest) => serverWith({ [role]: rest }))).toEqual(redundant);
      if (triesAll) expect(redundant).toEqual(Object.keys(redundantParts[role]));
    });
  }

  it('in the transitions that apply in every role', () => {
    const mutants = [...withoutOnePart({ on: everyRole.on! })];
    expect(mutants.length).toBeGreaterThan(9);
    expect(survivorsOf(mutants, ({ on }) => serverWith({}, on))).toEqual([]);
  });

  it('in the shared updateTerm transition', () => {
    const mutants = [...withoutOneField(updateTerm)];
    const survivors = mutants.filter(
      ({ rest }) => !isKilled(serverWith(withOtherUpdateTerm(rest))),
    );
    expect(mutants).toHaveLength(4);
    expect(survivors).toEqual([]);
  });
});
