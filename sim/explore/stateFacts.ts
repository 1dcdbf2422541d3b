/**
 * Describes a state as a set of facts about servers. The search treats states with equal facts as
 * equal, and permutes servers by renaming them in each fact.
 *
 * Facts omit what cannot affect the invariants: times, read rounds, absolute write numbers (only
 * the distance from the durable write counts), and entry contents (by Log Matching, index and term
 * identify an entry).
 */

import { pushAll } from '../../machines/basics/arrays.js';
import type { ServerSnapshot } from '../../machines/server.js';
import type { ServerContext } from '../../machines/state/context.js';
import type { Entry, ServerId } from '../../machines/state/entry.js';
import type { Log } from '../../machines/state/log.js';
import type { Message } from '../../machines/state/messages.js';
import type { ExploredServer } from './exploredServer.js';
import type { HistoryVariables } from './history.js';

/** One piece of a cluster's state, described as text, and the zero to two servers it concerns. */
export interface Fact {
  readonly text: string;
  readonly subject?: ServerId | undefined;
  readonly object?: ServerId | undefined;
}

export function factsOfServer(server: ExploredServer): Fact[] {
  const { snapshot, durable, pendingWrites, heldSends, durableWrite } = server;
  const { context } = snapshot;
  const { id: subject, currentTerm, votedFor, leaderId, commitIndex, log } = context;
  const state = stateText(snapshot);
  const facts: Fact[] = [
    { text: `${state} of term ${currentTerm}, log ${termsText(log)} to ${commitIndex}`, subject },
    { text: 'voted for', subject, object: votedFor },
    { text: 'follows', subject, object: leaderId },
  ];
  for (const object of context.votesGranted)
    facts.push({ text: 'has the vote of', subject, object });
  for (const object of context.votesRefused)
    facts.push({ text: 'was refused by', subject, object });
  pushAll(facts, [...factsOfMembers(context), ...leaderFacts(context, durableWrite)]);
  if (pendingWrites.length === 0 && heldSends.length === 0) return facts;
  const unsyncedWriteCount = Math.max(0, context.voteNumber - durableWrite);
  facts.push(
    { text: `has saved term ${durable.currentTerm}, log ${termsText(durable.log)}`, subject },
    {
      text: `has saved all but ${unsyncedWriteCount} writes of its vote, which is for`,
      subject,
      object: durable.votedFor,
    },
  );
  for (const { number, currentTerm: term, votedFor: object, entries, lastIndex } of pendingWrites) {
    const distance = number - durableWrite;
    const text = `writes ${distance}: ${term} ${entriesText(entries)} ${lastIndex}`;
    facts.push({ text, subject, object });
  }
  for (const { awaits, message, to: object } of heldSends) {
    const text = `holds back until ${awaits - durableWrite}: ${describeMessage(message)}`;
    facts.push({ text, subject, object });
  }
  return facts;
}

export function factOfMessage(to: ServerId, message: Message): Fact {
  return { text: describeMessage(message), subject: message.from, object: to };
}

export function factsOfHistory({ elections, commits, spent }: HistoryVariables): Fact[] {
  const { requests, crashes, duplicates, drops, stepDowns } = spent;
  return [
    ...elections.map(({ term, server: subject }) => ({
      text: `was elected in term ${term}`,
      subject,
    })),
    ...commits.map(({ index, term, inTerm }) => ({
      text: `${index}@${term} was committed in term ${inTerm}`,
    })),
    { text: `spent ${requests} ${crashes} ${duplicates} ${drops} ${stepDowns}` },
  ];
}

/** Describes a message in one line, without its sender and receiver. */
export function describeMessage(message: Message): string {
  const { type, term } = message;
  switch (message.type) {
    case 'PreVoteRequest':
    case 'RequestVoteRequest':
      return `${type} term ${term}, log to ${message.lastLogIndex}@${message.lastLogTerm}`;
    case 'PreVoteResponse':
      return `${type} term ${term}, ${voteText(message)} for ${message.forTerm}`;
    case 'RequestVoteResponse':
      return `${type} term ${term}, ${voteText(message)}`;
    case 'AppendEntriesRequest': {
      const { prevLogIndex, prevLogTerm, entries, leaderCommit } = message;
      const previous = `after ${prevLogIndex}@${prevLogTerm}`;
      return `${type} term ${term}, ${previous} [${entriesText(entries)}], commit ${leaderCommit}`;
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

/**
 * Returns the facts about a server's membership configuration, or no facts for the initial
 * configuration. These facts are needed because the terms in the log do not reveal membership
 * changes.
 */
function factsOfMembers({ id: subject, configuration }: ServerContext): Fact[] {
  const { index, members, outgoing, wanted, retired } = configuration;
  if (index <= 1) return [];
  return [
    ...members.map(({ id: object, role }) => ({
      text: `has for a ${role} by ${index}`,
      subject,
      object,
    })),
    ...outgoing.map(({ id: object }) => ({ text: 'still asks', subject, object })),
    ...wanted.map((object) => ({ text: 'wants', subject, object })),
    ...retired.map((object) => ({ text: 'has removed', subject, object })),
  ];
}

function leaderFacts({ id: subject, leadership }: ServerContext, durableWrite: number): Fact[] {
  if (leadership === undefined) return [];
  const { noOpIndex, noOpWrite, durableIndex, progress } = leadership;
  const unsyncedWriteCount = Math.max(0, noOpWrite - durableWrite);
  const leaderFact = {
    text: `leads from ${noOpIndex}, less ${unsyncedWriteCount}, saved to ${durableIndex}`,
    subject,
  };
  const followers = Object.entries(progress).map(([object, follower]) => {
    const { state, matchIndex, nextIndex, isProbed, inFlight } = follower;
    const inFlightIndexes = inFlight.map((sent) => sent.lastIndex).join(' ');
    return {
      text: `${state} ${matchIndex} ${nextIndex} ${isProbed} ${inFlightIndexes}`,
      subject,
      object,
    };
  });
  return [leaderFact, ...followers];
}

function stateText({ value }: ServerSnapshot): string {
  return typeof value === 'string' ? value : Object.entries(value).flat().join(' ');
}

function termsText(log: Log): string {
  let terms = `${log.base.index}@${log.base.term}`;
  for (let index = log.firstIndex; index <= log.lastIndex; index++)
    terms += ` ${log.termAt(index)}`;
  return terms;
}

function entriesText(entries: readonly Entry[]): string {
  return entries.map(({ index, term }) => `${index}@${term}`).join(' ');
}

function voteText({ voteGranted }: { readonly voteGranted: boolean }): string {
  return voteGranted ? 'granted' : 'refused';
}
