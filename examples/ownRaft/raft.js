/**
 * A minimal Raft with snapshots, after Figures 2 and 13 of the paper. `new Raft(host)` is correct.
 * `new Raft(host, 'figure8')` has one of ten classic bugs.
 */
export const bugs = {
  forgetsVote: 'does not persist its vote',
  countsVoteTwice: 'counts a duplicate of a vote',
  countsOldVote: 'counts a vote of an earlier term',
  prefersLongerLog: 'compares logs by length alone when it votes',
  skipsTermCheck: 'appends without comparing the term of the previous entry',
  alwaysTruncates: 'lets a late AppendEntries remove newer entries',
  forgetsEntries: 'acknowledges entries that it has not persisted',
  guessesMatch: 'takes an acknowledgement for one of its whole current log',
  figure8: 'commits an entry of an earlier term by counting its replicas',
  installsOldSnapshot: 'installs a snapshot that is older than its state',
};

const heartbeatMs = 100;
const electionTimeoutMs = 300;

export class Raft {
  role = 'follower';
  term = 0;
  votedFor = null;
  /** The first entry stands for the snapshot. */
  log = [{ index: 0, term: 0 }];

  constructor(host, bug) {
    this.host = host;
    this.bug = bug;
    this.others = host.peers.filter((peer) => peer !== host.me);
    Object.assign(this, host.persister.readRaftState());
    this.lastSnapshot = host.persister.readSnapshot();
    this.commitIndex = this.log[0].index;
    this.resetElectionTimer();
  }

  // ---- What the tests call

  getState() {
    return { term: this.term, isLeader: this.role === 'leader' };
  }

  getLog() {
    return this.log.slice(1);
  }

  start(command) {
    if (this.role !== 'leader') return { isLeader: false };
    const entry = { index: this.last.index + 1, term: this.term, command };
    this.log.push(entry);
    this.persist();
    this.broadcast();
    return { index: entry.index, term: entry.term, isLeader: true };
  }

  snapshot(index, snapshot) {
    if (index > this.log[0].index) this.compact(this.entryAt(index), snapshot);
  }

  receive(message, from) {
    if (message.term > this.term) {
      if (this.role === 'leader') this.resetElectionTimer();
      Object.assign(this, { role: 'follower', term: message.term, votedFor: null });
      this.persist();
    }
    this[`on${message.type}`](message, from);
  }

  // ---- Elections (§5.2, §5.4.1)

  resetElectionTimer() {
    this.setTimer(electionTimeoutMs * (1 + Math.random()), () => this.campaign());
  }

  campaign() {
    const { me } = this.host;
    Object.assign(this, { role: 'candidate', term: this.term + 1, votedFor: me, votes: [me] });
    this.persist();
    this.resetElectionTimer();
    const { index: lastIndex, term: lastTerm } = this.last;
    for (const peer of this.others) this.send(peer, 'RequestVote', { lastIndex, lastTerm });
  }

  onRequestVote({ term, lastIndex, lastTerm }, from) {
    const comparesLengths = lastTerm === this.last.term || this.bug === 'prefersLongerLog';
    const isUpToDate = comparesLengths ? lastIndex >= this.last.index : lastTerm > this.last.term;
    const granted = term === this.term && (this.votedFor ?? from) === from && isUpToDate;
    if (granted) {
      this.votedFor = from;
      this.persist();
      this.resetElectionTimer();
    }
    this.send(from, 'VoteReply', { granted });
  }

  onVoteReply({ term, granted }, from) {
    if (this.role !== 'candidate' || !granted) return;
    if (term !== this.term && this.bug !== 'countsOldVote') return;
    if (!this.votes.includes(from) || this.bug === 'countsVoteTwice') this.votes.push(from);
    if (2 * this.votes.length <= this.host.peers.length) return;
    this.role = 'leader';
    this.nextIndex = this.host.peers.map(() => this.last.index + 1);
    this.matchIndex = this.host.peers.map(() => 0);
    this.broadcast();
  }

  // ---- The leader (§5.3, §5.4.2)

  broadcast() {
    for (const peer of this.others) this.replicate(peer);
    this.setTimer(heartbeatMs, () => this.broadcast());
  }

  replicate(peer) {
    const [base] = this.log;
    const previous = this.entryAt(this.nextIndex[peer] - 1);
    if (!previous) return this.send(peer, 'InstallSnapshot', { base, snapshot: this.lastSnapshot });
    this.send(peer, 'AppendEntries', {
      prevIndex: previous.index,
      prevTerm: previous.term,
      entries: this.log.slice(previous.index + 1 - base.index),
      leaderCommit: this.commitIndex,
    });
  }

  onAppendReply({ term, matchIndex, retryFrom }, from) {
    if (this.role !== 'leader' || term !== this.term) return;
    if (retryFrom < this.nextIndex[from]) {
      this.nextIndex[from] = retryFrom;
      this.replicate(from);
    }
    if (matchIndex === undefined) return;
    const match = this.bug === 'guessesMatch' ? this.last.index : matchIndex;
    this.matchIndex[from] = Math.max(this.matchIndex[from], match);
    this.nextIndex[from] = this.matchIndex[from] + 1;
    this.matchIndex[this.host.me] = this.last.index;
    const index = this.matchIndex.toSorted((a, b) => b - a)[this.host.peers.length >> 1];
    if (this.entryAt(index)?.term === this.term || this.bug === 'figure8') this.commit(index);
  }

  // ---- Followers (§5.3, §7)

  /** Returns whether the sender leads the current term. A stale leader is sent that term. */
  follow(term, leader) {
    if (term < this.term) {
      this.send(leader, 'AppendReply', {});
      return false;
    }
    this.role = 'follower';
    this.resetElectionTimer();
    return true;
  }

  onAppendEntries({ term, prevIndex, prevTerm, entries, leaderCommit }, from) {
    if (!this.follow(term, from)) return;
    const baseIndex = this.log[0].index;
    if (prevIndex < baseIndex) return this.send(from, 'AppendReply', { matchIndex: baseIndex });
    const previous = this.entryAt(prevIndex);
    // Committed entries always match, so one retry is enough.
    if (!previous || (previous.term !== prevTerm && this.bug !== 'skipsTermCheck'))
      return this.send(from, 'AppendReply', { retryFrom: this.commitIndex + 1 });
    if (this.bug === 'alwaysTruncates') this.log.length = prevIndex + 1 - baseIndex;
    const fresh = entries.findIndex((entry) => this.entryAt(entry.index)?.term !== entry.term);
    if (fresh >= 0) {
      this.log = this.log.slice(0, entries[fresh].index - baseIndex).concat(entries.slice(fresh));
      if (this.bug !== 'forgetsEntries') this.persist();
    }
    const matchIndex = prevIndex + entries.length;
    this.commit(Math.min(leaderCommit, matchIndex));
    this.send(from, 'AppendReply', { matchIndex });
  }

  onInstallSnapshot({ term, base, snapshot }, from) {
    if (!this.follow(term, from)) return;
    if (base.index > this.commitIndex || this.bug === 'installsOldSnapshot') {
      this.compact(base, snapshot);
      this.commitIndex = base.index;
      this.host.apply({ index: base.index, snapshot });
    }
    this.send(from, 'AppendReply', { matchIndex: base.index });
  }

  // ---- The log, the timer and the host

  get last() {
    return this.log.at(-1);
  }

  entryAt(index) {
    return this.log[index - this.log[0].index];
  }

  commit(index) {
    while (this.commitIndex < index) this.host.apply(this.entryAt(++this.commitIndex));
  }

  compact({ index, term }, snapshot) {
    const kept = this.entryAt(index)?.term === term ? this.log : [];
    this.log = [{ index, term }, ...kept.filter((entry) => entry.index > index)];
    this.lastSnapshot = snapshot;
    this.persist();
  }

  persist() {
    const votedFor = this.bug === 'forgetsVote' ? null : this.votedFor;
    this.host.persister.save({ term: this.term, votedFor, log: this.log }, this.lastSnapshot);
  }

  setTimer(ms, run) {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => run(), ms);
  }

  send(to, type, fields) {
    this.host.send(to, { type, term: this.term, ...fields });
  }
}
