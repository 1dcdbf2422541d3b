/**
 * Describes a state as a set of facts about servers. The search treats states with equal facts as
 * equal, and permutes servers by renaming them in each fact.
 *
 * Facts omit what cannot affect the invariants: times, read rounds, absolute write numbers (only
 * the distance from the durable write counts), and entry contents (by Log Matching, index and term
 * identify an entry).
 */
import type { ServerContext } from '../../machines/context.js';
import type { Entry, ServerId } from '../../machines/entry.js';
import type { Log } from '../../machines/log.js';
import type { Message } from '../../machines/messages.js';
import type { ServerSnapshot } from '../../machines/server.js';
import type { ExploredServer } from './exploredServer.js';
import type { History } from './history.js';

/** A statement about zero, one or two servers. */
export interface Fact {
  readonly says: string;
  readonly of?: ServerId | undefined;
  readonly and?: ServerId | undefined;
}

/** Returns all facts about a server. */
export function factsOfServer(server: ExploredServer): Fact[] {
  const { snapshot, durable, writes, waiting, durableNumber } = server;
  const { context } = snapshot;
  const { id: of, currentTerm, votedFor, leaderId, commitIndex, log } = context;
  const facts: Fact[] = [
    {
      says: `${stateOf(snapshot)} of term ${currentTerm}, log ${termsOf(log)} to ${commitIndex}`,
      of,
    },
    { says: 'voted for', of, and: votedFor },
    { says: 'follows', of, and: leaderId },
  ];
  for (const and of context.votesGranted) facts.push({ says: 'has the vote of', of, and });
  for (const and of context.votesRefused) facts.push({ says: 'was refused by', of, and });
  facts.push(...factsOfMembers(context), ...factsOfOffice(context, durableNumber));
  if (writes.length === 0 && waiting.length === 0) return facts;
  const unsaved = Math.max(0, context.voteNumber - durableNumber);
  facts.push(
    { says: `has saved term ${durable.currentTerm}, log ${termsOf(durable.log)}`, of },
    {
      says: `has saved all but ${unsaved} writes of its vote, which is for`,
      of,
      and: durable.votedFor,
    },
  );
  for (const { number, currentTerm: term, votedFor: and, entries, lastIndex } of writes) {
    const place = number - durableNumber;
    facts.push({ says: `writes ${place}: ${term} ${listOf(entries)} ${lastIndex}`, of, and });
  }
  for (const { awaits, message, to: and } of waiting) {
    facts.push({ says: `holds back until ${awaits - durableNumber}: ${said(message)}`, of, and });
  }
  return facts;
}

/** Returns the fact for a message in flight, about its sender and receiver. */
export function factOfMessage(to: ServerId, message: Message): Fact {
  return { says: said(message), of: message.from, and: to };
}

/** Returns the facts about the history variables. */
export function factsOfHistory({ elections, commits, spent }: History): Fact[] {
  const { requests, crashes, duplicates, drops, stepDowns } = spent;
  return [
    ...elections.map(({ term, server: of }) => ({ says: `was elected in term ${term}`, of })),
    ...commits.map(({ index, term, inTerm }) => ({
      says: `${index}@${term} was committed in term ${inTerm}`,
    })),
    { says: `spent ${requests} ${crashes} ${duplicates} ${drops} ${stepDowns}` },
  ];
}

/** Describes a message in one line, without its sender and receiver. */
export function said(message: Message): string {
  const { type, term } = message;
  switch (message.type) {
    case 'PreVoteRequest':
    case 'RequestVoteRequest':
      return `${type} term ${term}, log to ${message.lastLogIndex}@${message.lastLogTerm}`;
    case 'PreVoteResponse':
      return `${type} term ${term}, ${granted(message)} for ${message.forTerm}`;
    case 'RequestVoteResponse':
      return `${type} term ${term}, ${granted(message)}`;
    case 'AppendEntriesRequest': {
      const { prevLogIndex, prevLogTerm, entries, leaderCommit } = message;
      const after = `after ${prevLogIndex}@${prevLogTerm}`;
      return `${type} term ${term}, ${after} [${listOf(entries)}], commit ${leaderCommit}`;
    }
    case 'AppendEntriesResponse': {
      const { success, matchIndex, conflictTerm, conflictIndex } = message;
      if (success) return `${type} term ${term}, match ${matchIndex}`;
      return `${type} term ${term}, no match ${matchIndex}: ${conflictIndex}@${conflictTerm}`;
    }
    default:
      return `${type} term ${term}`;
  }
}

/** Returns the facts about a changed membership, which the terms of the log do not reveal. */
function factsOfMembers({ id: of, configuration }: ServerContext): Fact[] {
  const { index, members, outgoing, wanted, retired } = configuration;
  if (index <= 1) return [];
  return [
    ...members.map(({ id: and, role }) => ({ says: `has for a ${role} by ${index}`, of, and })),
    ...outgoing.map(({ id: and }) => ({ says: 'still asks', of, and })),
    ...wanted.map((and) => ({ says: 'wants', of, and })),
    ...retired.map((and) => ({ says: 'has removed', of, and })),
  ];
}

function factsOfOffice({ id: of, leadership }: ServerContext, durableNumber: number): Fact[] {
  if (leadership === undefined) return [];
  const { noOpIndex, noOpWrite, durableIndex, progress } = leadership;
  const unsaved = Math.max(0, noOpWrite - durableNumber);
  const office = { says: `leads from ${noOpIndex}, less ${unsaved}, saved to ${durableIndex}`, of };
  const followers = Object.entries(progress).map(([and, known]) => {
    const { state, matchIndex, nextIndex, isProbed, inFlight } = known;
    const window = inFlight.map((sent) => sent.lastIndex).join(' ');
    return { says: `${state} ${matchIndex} ${nextIndex} ${isProbed} ${window}`, of, and };
  });
  return [office, ...followers];
}

function stateOf({ value }: ServerSnapshot): string {
  return typeof value === 'string' ? value : Object.entries(value).flat().join(' ');
}

/** Formats the terms of a log, starting with its base. */
function termsOf(log: Log): string {
  let terms = `${log.base.index}@${log.base.term}`;
  for (let index = log.firstIndex; index <= log.lastIndex; index++)
    terms += ` ${log.termAt(index)}`;
  return terms;
}

function listOf(entries: readonly Entry[]): string {
  return entries.map(({ index, term }) => `${index}@${term}`).join(' ');
}

function granted({ voteGranted }: { readonly voteGranted: boolean }): string {
  return voteGranted ? 'granted' : 'refused';
}
