/** The server's machine with each bug that the playground offers. They are mutants too. */

import * as election from '../../../machines/rules/election.js';
import * as following from '../../../machines/rules/following.js';
import * as leading from '../../../machines/rules/leading.js';
import * as reading from '../../../machines/rules/reads.js';
import { server } from '../../../machines/server.js';
import type {
  EventOf,
  RuleResult,
  ServerContext,
  ServerEvent,
} from '../../../machines/state/context.js';
import type { Effect } from '../../../machines/state/effects.js';
import { quorumValue } from '../../../machines/state/quorum.js';
import { rule } from '../../../machines/xstate/rule.js';

/** What a guard of the server's machine receives for an event of type `T`. */
export interface GuardArguments<T extends ServerEvent['type'] = ServerEvent['type']> {
  readonly context: ServerContext;
  readonly event: EventOf<T>;
}

/** Returns the server's machine with some guards or actions replaced by name. */
export function provide(implementations: object): typeof server {
  return server.provide(implementations as never) as typeof server;
}

type VoteArguments = GuardArguments<'RequestVoteRequest'>;
type VoteRequest = EventOf<'RequestVoteRequest'>;

/** By the ids of `ui/playground/knownBugs.ts`. */
export const buggyMachines: Readonly<Record<string, typeof server>> = {
  B6: provide({
    actions: { countVote: rule(countAnyVote) },
    guards: {
      hasMajority: ({ context }: VoteArguments) =>
        context.votesGranted.length > context.configuration.voters[0]!.length / 2,
    },
  }),
  B8: provide({
    guards: {
      mayGrantVote: ({ context, event }: VoteArguments) =>
        election.canVoteFor(context, event) && isUpToDateByLength(context, event),
      mayGrantPreVote: ({ context, event }: VoteArguments) =>
        event.term > context.currentTerm && isUpToDateByLength(context, event),
    },
  }),
  B16: provide({ actions: { recordMatch: rule(commitAnyTerm) } }),
  B19: provide({ actions: { acceptEntries: rule(truncateAlways) } }),
  B24: provide({
    actions: {
      becomeLeader: rule(countingUnsavedEntries(leading.becomeLeader)),
      clientRequest: rule(countingUnsavedEntries(leading.clientRequest)),
    },
  }),
  B36: provide({ actions: { startReadRound: rule(reading.confirmByLease) } }),
};

function isUpToDateByLength({ log }: ServerContext, event: VoteRequest): boolean {
  if (event.lastLogIndex !== log.lastIndex) return event.lastLogIndex > log.lastIndex;
  return event.lastLogTerm >= log.lastTerm;
}

function countAnyVote(
  context: ServerContext,
  { from }: EventOf<'RequestVoteResponse'>,
): RuleResult {
  return { patch: { votesGranted: [...context.votesGranted, from] }, effects: [] };
}

function commitAnyTerm(
  context: ServerContext,
  event: EventOf<'AppendEntriesResponse'>,
): RuleResult {
  const outcome = leading.recordMatch(context, event);
  const { leadership = context.leadership!, commitIndex = context.commitIndex } = outcome.patch;
  const quorumIndex = quorumValue(context.configuration.voters, (id) =>
    id === context.id ? leadership!.durableIndex : (leadership!.progress[id]?.matchIndex ?? 0),
  );
  if (quorumIndex <= commitIndex) return outcome;
  const apply: Effect = { type: 'apply', commitIndex: quorumIndex };
  return {
    patch: { ...outcome.patch, commitIndex: quorumIndex },
    effects: [...outcome.effects, apply],
  };
}

function truncateAlways(
  context: ServerContext,
  event: EventOf<'AppendEntriesRequest'>,
): RuleResult {
  const { log } = context;
  const isPrevInsideLog =
    event.prevLogIndex >= log.base.index && event.prevLogIndex < log.lastIndex;
  const shouldTruncate = isPrevInsideLog && event.entries.length > 0;
  const truncated = shouldTruncate
    ? { ...context, log: log.truncate(event.prevLogIndex + 1) }
    : context;
  return following.acceptEntries(truncated, event);
}

function countingUnsavedEntries<E>(step: (context: ServerContext, event: E) => RuleResult) {
  return (context: ServerContext, event: E): RuleResult => {
    const { patch, effects } = step(context, event);
    const leadership = { ...patch.leadership!, durableIndex: patch.log!.lastIndex };
    return { patch: { ...patch, leadership }, effects };
  };
}
