/**
 * Defines the history variables, as in raft.tla. They record past elections, commits and action
 * counts for the invariants. The servers cannot see them.
 */

import { roleOf, type ServerSnapshot } from '../../machines/server.js';
import type { ServerId } from '../../machines/state/entry.js';

export interface Election {
  readonly term: number;
  readonly server: ServerId;
}

/** An entry that some server considered committed. */
export interface Commit {
  readonly index: number;
  readonly term: number;
  /** The lowest term in which a server considered it committed. */
  readonly inTerm: number;
}

export interface ActionCounts {
  readonly requests: number;
  readonly crashes: number;
  readonly duplicates: number;
  readonly drops: number;
  readonly stepDowns: number;
}

export interface HistoryVariables {
  /** The elections so far, sorted by term and then by server. */
  readonly elections: readonly Election[];
  /** The entries committed so far, sorted by index and then by term. */
  readonly commits: readonly Commit[];
  readonly spent: ActionCounts;
}

export const noHistory: HistoryVariables = {
  elections: [],
  commits: [],
  spent: { requests: 0, crashes: 0, duplicates: 0, drops: 0, stepDowns: 0 },
};

export interface HistoryDelta {
  readonly election: Election | undefined;
  readonly commits: readonly Commit[];
}

/** Returns the election and the commits that a step adds to the history, if there are any. */
export function historyDeltaOf(
  before: ServerSnapshot,
  after: ServerSnapshot,
): HistoryDelta | undefined {
  const { id, currentTerm, commitIndex, log } = after.context;
  const isElected = roleOf(after) === 'leader' && roleOf(before) !== 'leader';
  const election = isElected ? { term: currentTerm, server: id } : undefined;
  const commits: Commit[] = [];
  for (let index = before.context.commitIndex + 1; index <= commitIndex; index++) {
    // Skip entries that arrived in a snapshot: they were recorded when another server committed
    // them.
    const term = log.termAt(index);
    if (term !== undefined) commits.push({ index, term, inTerm: currentTerm });
  }
  return isElected || commits.length > 0 ? { election, commits } : undefined;
}

/** Reconstructs a history from running servers: their leaders and committed entries. */
export function historyFromSnapshots(snapshots: readonly ServerSnapshot[]): HistoryVariables {
  return snapshots.reduce((history, snapshot) => {
    const { id: server, currentTerm: term, commitIndex, log, leadership } = snapshot.context;
    const commits: Commit[] = [];
    for (let index = log.firstIndex; index <= commitIndex; index++) {
      commits.push({ index, term: log.termAt(index)!, inTerm: term });
    }
    return withDelta(history, { election: leadership && { term, server }, commits });
  }, noHistory);
}

export function withDelta(
  history: HistoryVariables,
  { election, commits }: HistoryDelta,
): HistoryVariables {
  let { elections, commits: allCommits } = history;
  if (election !== undefined) {
    const { term, server } = election;
    const isKnown = elections.some((other) => other.term === term && other.server === server);
    if (!isKnown) elections = [...elections, election].sort(byTerm);
  }
  for (const commit of commits) allCommits = withCommit(allCommits, commit);
  return { ...history, elections, commits: allCommits };
}

export function withActionCounted(
  history: HistoryVariables,
  counter: keyof ActionCounts,
): HistoryVariables {
  const { spent } = history;
  return { ...history, spent: { ...spent, [counter]: spent[counter] + 1 } };
}

function withCommit(commits: readonly Commit[], commit: Commit): readonly Commit[] {
  const { index, term, inTerm } = commit;
  const existing = commits.find((other) => other.index === index && other.term === term);
  if (existing !== undefined && existing.inTerm <= inTerm) return commits;
  return [...commits.filter((other) => other !== existing), commit].sort(byIndex);
}

function byTerm(a: Election, b: Election): number {
  return a.term - b.term || (a.server < b.server ? -1 : 1);
}

function byIndex(a: Commit, b: Commit): number {
  return a.index - b.index || a.term - b.term;
}
