/**
 * The rules of the paper's Figures 2 and 13, each named after the effect of omitting it.
 * `asyncRaft.ts` and `tickRaft.ts` have a switch for each. The example has only ten, so its value
 * here is the name of such a switch, or an edit of its source.
 */
import assert from 'node:assert';
import { readFileSync } from 'node:fs';
import { compileFunction } from 'node:vm';
import type { MakePeer } from '../../protocols/ownRaft/raftPeer.js';

const edits = {
  // State
  forgetsTerm: ['save({ term: this.term,', 'save({'],
  forgetsVote: 'forgetsVote',
  forgetsOwnVote: ['votes: [me] });\n    this.persist();', 'votes: [me] });'],
  forgetsEntries: 'forgetsEntries',
  leaderForgetsEntries: ['push(entry);\n    this.persist();', 'push(entry);'],
  savesAfterResponse: ["Entries') this.persist()", "Entries') setTimeout(() => this.persist(), 1)"],
  keepsNextIndex: ['this.nextIndex = ', 'this.nextIndex ??= '],
  keepsMatchIndex: ['this.matchIndex = ', 'this.matchIndex ??= '],
  // RequestVote
  grantsOldRequest: [/term === this.term && ([^]*?)granted \}/u, '$1granted, term }'],
  votesTwice: ['(this.votedFor ?? from) === from && ', ''],
  resetsVoteInSameTerm: ["this.role = 'follower';", '$& this.votedFor = null;'],
  comparesLengths: 'prefersLongerLog',
  comparesTermsOnly: ['lastIndex >= this.last.index', 'true'],
  votesWithoutSnapshot: ['isUpToDate = ', '$& this.log.length === 1 ? true : '],
  // AppendEntries
  continuesAfterRejection: ['return false;', ''],
  acceptsGap: ['(!previous || (', '(previous && ('],
  skipsTermCheck: 'skipsTermCheck',
  keepsConflicts: ['?.term !== entry.term', ' === undefined'],
  keepsEntriesAfterConflict: [
    'entries.slice(fresh)',
    '$&, this.log.slice(prevIndex + entries.length + 1 - baseIndex)',
  ],
  alwaysTruncates: 'alwaysTruncates',
  appendsDuplicates: ['const matchIndex =', 'if (fresh < 0) this.log.push(...entries); $&'],
  commitsWholeLog: ['leaderCommit, matchIndex', 'leaderCommit, this.last.index'],
  // All servers
  keepsRole: ["role: 'follower', term", 'term'],
  keepsOldVote: [', votedFor: null });', '});'],
  // Followers and candidates
  keepsTimer: ['this.resetElectionTimer();\n    return true', 'return true'],
  campaignsInSameTerm: ['this.term + 1', 'this.term || 1'],
  recordsNoOwnVote: ['votedFor: me', 'votedFor: null'],
  keepsOldVotes: ['votes: [me]', 'votes: this.votes ?? [me]'],
  countsOldVote: 'countsOldVote',
  countsVoteTwice: 'countsVoteTwice',
  countsRefusals: [' || !granted', ''],
  electedByHalf: ['votes.length <=', 'votes.length <'],
  campaignsOnce: ['campaign() {', "$& if (this.role === 'candidate') return;"],
  // Leaders
  sendsNoHeartbeats: ['() => this.broadcast()', '() => {}'],
  neverRetries: ['retryFrom < this.nextIndex[from]', 'false'],
  matchesCurrentLog: 'guessesMatch',
  countsOldAppend: [' || term !== this.term', ''],
  commitsOnHalf: ['peers.length >> 1', 'peers.length - 1 >> 1'],
  commitsOldTerm: 'figure8',
  // InstallSnapshot
  forgetsSnapshot: ['}, this.lastSnapshot)', '})'],
  installsOldSnapshot: 'installsOldSnapshot',
  dropsSuffix: ['this.compact(base, snapshot);', 'this.log.length = 1; $&'],
  keepsWrongSuffix: ['this.entryAt(index)?.term === term ?', 'true ?'],
  ignoresSnapshotState: ['this.host.apply({ index: base.index, snapshot });', ''],
} as const;

export type Omission = keyof typeof edits;

export const omissions = Object.keys(edits) as Omission[];

/** Returns the Raft of the examples, without one rule. */
export function exampleRaft(omitted?: Omission): MakePeer {
  const source = readFileSync('examples/ownRaft/raft.js', 'utf8').replaceAll('export ', '');
  const edit = omitted && edits[omitted];
  const edited = typeof edit === 'object' ? source.replace(edit[0], edit[1]) : source;
  assert(typeof edit !== 'object' || edited !== source, `the edit ${omitted} matches nothing`);
  const Raft = compileFunction(`${edited}; return Raft;`)();
  return (host) => new Raft(host, edit);
}
