/** The rules of the Raft paper that a failure can name, each with its place in the figure. */
export const paperRules = {
  persistence: 'Figure 2, State: save currentTerm, votedFor and the log before you respond.',
  monotonicTerm: 'Figure 2, State: currentTerm never decreases.',
  newerTerm: 'Figure 2, All Servers: a message of a newer term makes you a follower in that term.',
  applyOrder: 'Figure 2, All Servers: apply the entry after lastApplied, one at a time.',
  oneVote: 'Figure 2, RequestVote, rule 2: vote for at most one candidate in a term.',
  upToDate:
    'Figure 2, RequestVote, rule 2: vote only for a log that is at least as up to date as yours, ' +
    'by its last term first and its length second.',
  freshVote:
    'Figure 2, RequestVote, rule 2: grant your vote to an up-to-date log, unless you have voted ' +
    'in this term. A new term resets votedFor.',
  electionTimeout: 'Figure 2, Followers and Candidates: start a new election after each timeout.',
  retry: 'Figure 2, Leaders: if the logs do not match, decrease nextIndex and retry.',
  voteMajority: 'Figure 2, Candidates: lead only with the votes of a majority for this term.',
  leadersOnly:
    'Figure 2, Leaders: only the leader of a term sends AppendEntries in it. Check your role and ' +
    'term again after each wait.',
  staleLeader: 'Figure 2, AppendEntries, rule 1: reject a request of an older term.',
  previousEntry:
    'Figure 2, AppendEntries, rule 2: reject a request, even an empty one, unless your entry at ' +
    'prevLogIndex has prevLogTerm.',
  conflictsOnly:
    'Figure 2, AppendEntries, rule 3: delete entries only from a conflict of terms on.',
  appendEntries:
    "Figure 2, AppendEntries, rules 2 to 4: a follower's log equals the leader's up to the last " +
    'entry that it accepts.',
  followerCommit:
    'Figure 2, AppendEntries, rules 2 and 5: commit up to leaderCommit, but only entries that ' +
    "this request shows to be the leader's.",
  commitMajority:
    'Figure 2, Leaders: commit N only if matchIndex >= N on a majority. matchIndex is what a ' +
    'follower has confirmed in this term.',
  commitTerm: 'Figure 2, Leaders: commit N only if entry N is of your own term (see Figure 8).',
  snapshot: 'Figure 13, InstallSnapshot: replace the state only with that of a later index.',
  snapshotSuffix:
    'Figure 13, InstallSnapshot, rules 6 and 7: keep later entries only if your log has the ' +
    "snapshot's last entry, with the same term.",
} as const;

export type PaperRule = keyof typeof paperRules;
