/**
 * Builds the machines without the part that a golden script names in its `removes:` line: a part of
 * a chart (`follower RequestVoteRequest line 3, guard mayGrantVote`) or a condition (`isUpToDate in
 * mayGrantVote`). The removal must change the script's trace.
 */

import { createMachine } from 'xstate';
import { Applier } from '../../../actors/applying/applier.js';
import { SessionTable } from '../../../actors/applying/sessions.js';
import { candidate } from '../../../machines/candidate.js';
import { clientMachine } from '../../../machines/client/client.js';
import { follower } from '../../../machines/follower.js';
import { leader } from '../../../machines/leader.js';
import { preCandidate } from '../../../machines/preCandidate.js';
import { raft } from '../../../machines/raft.js';
import * as election from '../../../machines/rules/election.js';
import * as following from '../../../machines/rules/following.js';
import * as leading from '../../../machines/rules/leading.js';
import * as changing from '../../../machines/rules/membership.js';
import * as snapshots from '../../../machines/rules/snapshots.js';
import { server } from '../../../machines/server.js';
import {
  type EventOf,
  initialContext,
  type RuleResult,
  type ServerContext,
  type ServerEvent,
} from '../../../machines/state/context.js';
import type { Effect } from '../../../machines/state/effects.js';
import { Log } from '../../../machines/state/log.js';
import { rule } from '../../../machines/xstate/rule.js';
import { type StateConfig, withoutOnePart } from '../../../testSupport/charts/chartMutants.js';
import { allMutants as mutants } from '../mutants/allMutants.js';
import { type GuardArguments, type Mutant, provide } from '../mutants/mutant.js';
import type { GoldenMachines } from './goldenCluster.js';

type ConditionMutant = Pick<Mutant, 'machine' | 'part'>;

type AppendRequest = EventOf<'AppendEntriesRequest'>;
type AppendResponse = EventOf<'AppendEntriesResponse'>;

function guard<T extends ServerEvent['type'] = 'RequestVoteRequest'>(
  name: string,
  predicate: (args: GuardArguments<T>) => boolean,
): ConditionMutant {
  return { machine: provide({ guards: { [name]: predicate } }) };
}

const action = (
  name: string,
  step: (context: ServerContext, event: never) => RuleResult,
): ConditionMutant => ({
  machine: provide({ actions: { [name]: rule(step) } }),
});

/** Reuses a mutant from `properties/evidence/mutants`. */
const knownBug = (id: string): ConditionMutant => mutants.find((mutant) => mutant.id === id)!;

/** The mutant for each condition, by name. */
const withoutCondition: Readonly<Record<string, ConditionMutant>> = {
  'isVoteFree in mayGrantVote': guard('mayGrantVote', ({ context, event }) =>
    election.isUpToDate(context, event),
  ),
  'isUpToDate in mayGrantVote': guard('mayGrantVote', ({ context, event }) =>
    election.canVoteFor(context, event),
  ),
  'isUpToDate in mayGrantPreVote': guard(
    'mayGrantPreVote',
    ({ context, event }) => event.term > context.currentTerm,
  ),
  'isTransfer in isDisturbing': guard('isDisturbing', ({ context, event }) =>
    election.hearsFromLeader(context, event),
  ),
  'lastLogTerm in isUpToDate': knownBug('B8'),
  'awaits in grantVote': knownBug('B1'),
  'includes in countVote': knownBug('B6'),
  'hasLostQuorum in the leader': knownBug('B14'),

  'awaits in acceptEntries': action('acceptEntries', acceptUnsaved),
  'truncate in acceptEntries': action('acceptEntries', acceptWithoutTruncating),
  'withoutKnown in acceptEntries': knownBug('B19'),
  'matchIndex in acceptEntries': action('acceptEntries', claimWholeLog),
  'leaderCommit in acceptEntries': action('acceptEntries', learnNoCommit),
  'configuration in acceptEntries': action('acceptEntries', keepMembers),
  'commitIndex in acceptEntries': knownBug('B18'),
  'conflictTerm in backTrack': action('backTrack', backTrackByOne),
  'currentTerm in advanceCommitIndex': knownBug('B16'),
  'durableIndex in advanceCommitIndex': knownBug('B24'),

  'resendChunk in sendHeartbeats': action('sendHeartbeats', heartbeatWithoutChunks),
  'commitIndex in isCovered': knownBug('B53'),
  'keepsSuffix in installSnapshot': action('installSnapshot', discardLog),
  'termAt in installSnapshot': knownBug('B51'),

  'round in startReadRound': knownBug('B36'),
  'noOpIndex in startReadRound': knownBug('B34'),
  'round in recordMatch': action('recordMatch', assumeLatestRound),
  'answeredSentMs in holdsLease': knownBug('B38'),
  'hasToldTimeoutNow in holdsLease': knownBug('B40'),

  'matchIndex in toldSuccessor': knownBug('B64'),

  'isAtRest in mayChange': guard('mayChange', () => true),
  'retired in mayChange': guard<'ChangeMembers'>('mayChange', ({ context, event }) =>
    changing.mayChange(withoutRetired(context), event),
  ),
  'hasCaughtUp in isChangeDue': guard(
    'isChangeDue',
    ({ context: { configuration, commitIndex } }) =>
      configuration.wanted.length > 0 && configuration.index <= commitIndex,
  ),
  'any leader in isChangeDue': knownBug('B48'),
  'retired in mayCampaign': knownBug('members-last-entry'),
  'learners in mayGrantPreVote': guard(
    'mayGrantPreVote',
    ({ context, event }) =>
      election.mayCampaign(context) &&
      event.term > context.currentTerm &&
      election.isUpToDate(context, event),
  ),
  'isQuorum of both halves in advanceCommitIndex': action('recordMatch', countNewMembersOnly),

  'remember in Sessions': knownBug('B65'),
  'firstUnacknowledged in Sessions': {
    part: {
      target: SessionTable.prototype,
      method: 'admit',
      wrap: (admit) =>
        function (entry) {
          return admit.call(this, { ...entry, firstUnacknowledged: 1 });
        },
    },
  },
  'sessions in the snapshot': {
    part: {
      target: Applier.prototype,
      method: 'adoptSnapshot',
      wrap: (become) =>
        function (head) {
          return become.call(this, { ...head, sessions: [] });
        },
    },
  },
};

function acceptUnsaved(context: ServerContext, event: AppendRequest): RuleResult {
  const { patch, effects } = following.acceptEntries(context, event);
  return { patch, effects: effects.map((e) => (e.type === 'send' ? { ...e, awaits: 0 } : e)) };
}

function acceptWithoutTruncating(context: ServerContext, event: AppendRequest): RuleResult {
  const existing = event.entries.filter(({ index }) => index <= context.log.lastIndex);
  const entries = event.entries.slice(existing.length);
  const prevLogIndex = event.prevLogIndex + existing.length;
  return following.acceptEntries(context, { ...event, prevLogIndex, entries });
}

function claimWholeLog(context: ServerContext, event: AppendRequest): RuleResult {
  const { patch, effects } = following.acceptEntries(context, event);
  const { lastIndex: matchIndex } = patch.log ?? context.log;
  const withMatchIndex = (effect: Effect): Effect =>
    effect.type === 'send' && effect.message.type === 'AppendEntriesResponse'
      ? { ...effect, message: { ...effect.message, matchIndex } }
      : effect;
  return { patch, effects: effects.map(withMatchIndex) };
}

function keepMembers(context: ServerContext, event: AppendRequest): RuleResult {
  const { patch, effects } = following.acceptEntries(context, event);
  const { configuration } = context;
  return { patch: { ...patch, configuration }, effects };
}

function backTrackByOne(context: ServerContext, event: AppendResponse): RuleResult {
  const conflictIndex = event.matchIndex;
  return leading.backTrack(context, { ...event, conflictTerm: 0, conflictIndex });
}

function learnNoCommit(context: ServerContext, event: AppendRequest): RuleResult {
  return following.acceptEntries(context, { ...event, leaderCommit: 0 });
}

function heartbeatWithoutChunks(
  context: ServerContext,
  event: EventOf<'timer.heartbeat'>,
): RuleResult {
  const { patch, effects } = leading.sendHeartbeats(context, event);
  return { patch, effects: effects.filter(({ type }) => type !== 'sendChunk') };
}

function discardLog(context: ServerContext, event: EventOf<'snapshotStored'>): RuleResult {
  return snapshots.installSnapshot({ ...context, log: Log.empty() }, event);
}

function assumeLatestRound(context: ServerContext, event: AppendResponse): RuleResult {
  return leading.recordMatch(context, { ...event, round: context.leadership!.round });
}

function withoutRetired(context: ServerContext): ServerContext {
  return { ...context, configuration: { ...context.configuration, retired: [] } };
}

function countNewMembersOnly(context: ServerContext, event: AppendResponse): RuleResult {
  const { configuration: current } = context;
  const configuration = { ...current, voters: current.voters.slice(0, 1) };
  return leading.recordMatch({ ...context, configuration }, event);
}

/** Machines with one part removed, or with a method replaced. */
export type Removal = GoldenMachines & Pick<Mutant, 'part'>;

export const intactMachines: GoldenMachines = { server, client: clientMachine };

const roles: Readonly<Record<string, StateConfig>> = { follower, preCandidate, candidate, leader };
const everyRole = 'every role';

/** Returns the machines without the named part. For an unknown name, throws with the known ones. */
export function machinesWithout(name: string): Removal {
  const condition = withoutCondition[name];
  if (condition !== undefined) {
    const { machine = server, part } = condition;
    return { ...intactMachines, server: machine, ...(part && { part }) };
  }
  const chart = [...Object.keys(roles), everyRole, 'client'].find((chartName) =>
    name.startsWith(`${chartName} `),
  );
  const parts = chart === undefined ? [] : [...withoutOnePart(stateOf(chart))];
  const match = parts.find(({ lacks }) => `${chart} ${lacks}` === name);
  if (match === undefined) {
    const partNames = parts.map(({ lacks }) => `${chart} ${lacks}`);
    const knownNames = chart === undefined ? Object.keys(withoutCondition) : partNames;
    throw new Error(`nothing is called "${name}"; there are:\n  ${knownNames.join('\n  ')}`);
  }
  return { ...intactMachines, ...withState(chart!, match.rest) };
}

function stateOf(chart: string): StateConfig {
  if (chart === 'client') return clientMachine.config as unknown as StateConfig;
  if (chart === everyRole) return { on: (server.config as unknown as StateConfig).on! };
  return roles[chart]!;
}

function withState(chart: string, state: StateConfig): Partial<GoldenMachines> {
  if (chart === 'client') {
    const machine = createMachine(state as never).provide(clientMachine.implementations as never);
    return { client: machine as unknown as typeof clientMachine };
  }
  const isAll = chart === everyRole;
  const machine = raft.createMachine({
    id: 'raft',
    initial: 'follower',
    context: initialContext,
    on: (isAll ? state.on : server.config.on) as never,
    states: { ...roles, ...(isAll ? {} : { [chart]: state }) } as never,
    options: { maxIterations: 50 },
  });
  return { server: machine as unknown as typeof server };
}
