/** Mutants of elections and votes (§5.2, §5.4.1, thesis §4.2.3 and §9.6). */

import * as election from '../../../machines/rules/election.js';
import type { EventOf, RuleResult, ServerContext } from '../../../machines/state/context.js';
import { rule } from '../../../machines/xstate/rule.js';
import { buggyMachines } from '../../search/playground/buggyMachines.js';
import { type GuardArguments, type Mutant, provide } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

export const voteMutants: readonly Mutant[] = [
  {
    id: 'grace-unbounded',
    bug: 'A server that was frozen in an entry ignores elections for as long again.',
    breaks: ['Progress'],
    text: replaceIn('machines/rules/grace.ts', 'event.atMs + graceMs', 'event.atMs + event.ms'),
  },
  {
    id: 'B1',
    bug: 'A vote is sent before it is saved.',
    breaks: ['Durable Votes', 'Election Safety', 'Leader Completeness', 'State Machine Safety'],
    pinned: mutantSchedules.B1!,
    machine: provide({ actions: { grantVote: rule(grantVoteUnsaved) } }),
  },
  {
    id: 'B2',
    bug: 'A candidate counts its own vote and requests others before its term is saved.',
    breaks: ['Durable Votes', 'Monotonic Term', 'Election Safety'],
    pinned: mutantSchedules.B2!,
    text: [
      ...replaceIn(
        'machines/rules/election.ts',
        'broadcast(context, request, write.number)',
        'broadcast(context, request, 0)',
      ),
      ...replaceIn(
        'machines/rules/election.ts',
        'leaderId: undefined, votesGranted: [],',
        'leaderId: undefined, votesGranted: [id],',
      ),
    ],
  },
  {
    id: 'B3',
    bug: 'Term and vote are two writes, and the response waits only for the first.',
    breaks: ['Whole Recovery', 'Durable Votes', 'Election Safety', 'Leader Completeness'],
    pinned: mutantSchedules.B3!,
    text: replaceIn(
      'actors/store/wal/walStore.ts',
      'batches.addVote(write.currentTerm, write.votedFor);',
      `{
          batches.addVote(write.currentTerm, undefined);
          batches.endWrite(write.number);
          this.#writeNextBatch();
          batches.addVote(write.currentTerm, write.votedFor);
        }`,
    ),
  },
  {
    id: 'B5',
    bug: 'A candidate votes for another candidate of the same term.',
    breaks: ['Durable Votes', 'Election Safety'],
    text: [
      ...replaceIn(
        'machines/candidate.ts',
        "RequestVoteRequest: [updateTerm, { actions: 'refuseVote' }]",
        `RequestVoteRequest: [
          updateTerm,
          { guard: 'mayGrantVote', actions: 'grantVote' },
          { actions: 'refuseVote' },
        ]`,
      ),
      ...replaceIn(
        'machines/rules/election.ts',
        'return context.votedFor === undefined || context.votedFor === event.from;',
        `const ofItself = context.votedFor === context.id;
          return context.votedFor === undefined || context.votedFor === event.from || ofItself;`,
      ),
      ...replaceIn(
        'machines/rules/election.ts',
        `invariant(
          context.votedFor === undefined, 'Election Safety', 'a second vote in one term');`,
        '',
      ),
    ],
  },
  {
    id: 'double-vote',
    bug: 'A server votes for a second candidate in one term.',
    breaks: ['Durable Votes', 'Election Safety'],
    machine: provide({
      guards: {
        mayGrantVote: ({ context, event }: GuardArguments) =>
          event.type === 'RequestVoteRequest' &&
          event.term === context.currentTerm &&
          election.isUpToDate(context, event),
      },
      actions: {
        grantVote: rule((context: ServerContext, event: EventOf<'RequestVoteRequest'>) =>
          election.grantVote({ ...context, votedFor: undefined }, event),
        ),
      },
    }),
  },
  {
    id: 'B6',
    bug: 'A vote that arrives twice counts twice.',
    breaks: ['Election Safety', 'Leader Completeness'],
    machine: buggyMachines.B6!,
    pinned: mutantSchedules.B6!,
  },
  {
    id: 'B8',
    bug: 'Logs are compared by their length before the term of their last entry.',
    breaks: ['Leader Completeness', 'State Machine Safety'],
    pinned: mutantSchedules.B8!,
    machine: buggyMachines.B8!,
  },
  {
    id: 'B9',
    bug: 'A quorum is one server less than a majority.',
    breaks: ['Election Safety', 'Leader Completeness'],
    text: replaceIn(
      'machines/state/quorum.ts',
      'if (agreeingCount <= voters.length / 2)',
      'if (agreeingCount < Math.floor(voters.length / 2))',
    ),
    unitTest: 'machines/state/quorum.test.ts',
  },
  {
    id: 'B10',
    bug: 'A pre-candidate ignores a newer term in a pre-vote response.',
    breaks: ['Progress'],
    pinned: mutantSchedules.B10!,
    text: replaceIn(
      'machines/preCandidate.ts',
      "PreVoteResponse: [updateTerm, { guard: 'isForThisPreVote',",
      "PreVoteResponse: [{ guard: 'isForThisPreVote',",
    ),
  },
  {
    id: 'B11',
    bug: 'Granting a pre-vote counts as contact with a leader.',
    breaks: ['Progress'],
    text: replaceIn(
      'machines/rules/election.ts',
      'if (!shouldYield(context)) return { patch: {}, effects: [response] };',
      `const patch = { leaderContactMs: event.atMs };
          if (!shouldYield(context)) return { patch, effects: [response] };`,
    ),
  },
  {
    id: 'B12',
    bug: 'A follower that rejects entries does not reset its election timer.',
    breaks: ['Election Timeouts'],
    unitTest: 'machines/rules/timers.test.ts',
    text: replaceIn(
      'machines/rules/following.ts',
      'effects: [rejectionResponse(context, event), followerTimer(context)],',
      'effects: [rejectionResponse(context, event)],',
    ),
  },
  {
    id: 'B13',
    bug: 'A follower in contact with its leader still votes for other candidates.',
    breaks: ['Fresh Reads'],
    pinned: mutantSchedules.B13!,
    text: replaceIn(
      'machines/rules/election.ts',
      'return event.atMs - context.leaderContactMs < followerTimer(context).minMs;',
      'return false;',
    ),
    unitTest: 'machines/rules/stickiness.test.ts',
  },
  {
    id: 'B14',
    bug: 'A leader without a quorum keeps leading, and its heartbeats block elections.',
    breaks: ['Progress'],
    pinned: mutantSchedules.B14!,
    machine: provide({ guards: { hasLostQuorum: () => false } }),
  },
  {
    id: 'campaign-within-lease',
    bug: 'A follower whose leader has disconnected campaigns without waiting for its lease to end.',
    breaks: ['Leases Are Kept'],
    searchSpace: 'raft/aimed',
    text: replaceIn(
      'machines/rules/following.ts',
      'Math.min(timer.minMs, Math.floor(atMs - leaderContactMs))',
      'timer.minMs',
    ),
  },
  {
    id: 'quorum-check-ignores-joint',
    bug: 'During a change of the members, a leader checks its quorum in only one set of voters.',
    breaks: ['Leaders Need a Quorum'],
    searchSpace: 'raft/aimed',
    text: replaceIn(
      'machines/rules/election.ts',
      'isQuorum(configuration.voters, (other) =>',
      'isQuorum(configuration.voters.slice(-1), (other) =>',
    ),
  },
  {
    id: 'slow-votes',
    bug: 'A candidate does not extend its timeout when votes are slow to save.',
    breaks: ['Progress'],
    pinned: mutantSchedules['slow-votes']!,
    text: [
      ...replaceIn(
        'machines/rules/timeouts.ts',
        `return electionTimer(context, estimatedElectionMs(context)
          * backoffFactor, backoffFactor);`,
        'return electionTimer(context, 0 * backoffFactor);',
      ),
      ...replaceIn(
        'machines/rules/timeouts.ts',
        'return 2 * (pace.syncMs + pace.pauseMs) + pace.roundTripMs;',
        'return 0 * pace.syncMs;',
      ),
    ],
  },
  {
    id: 'B15',
    bug: 'Election timeouts are not randomized.',
    breaks: ['Election Timeouts'],
    unitTest: 'machines/rules/timers.test.ts',
    text: [
      ...replaceIn(
        'machines/rules/timeouts.ts',
        'maxMs: Math.ceil(electionTimeoutMaxMs * factor),',
        'maxMs: Math.ceil(electionTimeoutMinMs * factor),',
      ),
      ...replaceIn('machines/rules/timeouts.ts', 'retryMaxMs: maxMs }', 'retryMinMs: maxMs }'),
    ],
  },
];

type VoteRequest = EventOf<'RequestVoteRequest'>;

function grantVoteUnsaved(context: ServerContext, event: VoteRequest): RuleResult {
  const { patch, effects } = election.grantVote(context, event);
  return { patch, effects: effects.map((e) => (e.type === 'send' ? { ...e, awaits: 0 } : e)) };
}
