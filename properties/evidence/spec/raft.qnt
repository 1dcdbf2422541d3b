/// Raft, from "In Search of an Understandable Consensus Algorithm" (extended version; cited as §)
/// and from Ongaro's thesis, "Consensus: Bridging Theory and Practice" (cited as thesis §).
///
/// A rule is a pure function from one server's state and an input to an `Outcome`. What the paper
/// leaves to an implementation is a parameter, or the choice of when to use the rule. There are no
/// clocks and no nextIndex, and any message may be lost, delayed or duplicated.
///
/// A rule changes memory and queues writes. `persist` makes writes durable, in order, and a message
/// stays in its server until `maySend` holds. cluster.qnt runs the rules and states the invariants.
module raft {
  // ---- State (Figure 2) ----

  type ServerId = str
  pure val NIL: ServerId = ""

  /// `oldVoters` is empty, except in a joint configuration (§6).
  type Config = { voters: Set[ServerId], oldVoters: Set[ServerId], nonVoters: Set[ServerId] }
  type Content = NoOp | Command(str) | Configuration(Config)
  type Entry = { term: int, content: Content }

  /// Summarizes a log up to `index`, as the metadata of a snapshot does (§7).
  type Prefix = { index: int, term: int, config: Config, configIndex: int }
  /// `base` summarizes the discarded entries, and `last` the whole log. The first index is 1.
  type Log = { base: Prefix, entries: List[Entry], last: Prefix }
  type Durable = { currentTerm: int, votedFor: ServerId, log: Log, snapshot: Prefix }

  /// A read that `origin` received. It needs acknowledgments of a round later than `round`.
  type Read = { id: int, origin: ServerId, index: int, round: int }

  type Server = {
    id: ServerId,
    // The persistent state, as it is in memory.
    currentTerm: int, votedFor: ServerId, log: Log, snapshot: Prefix,
    // What survives a crash, and the states that the disk has yet to reach, oldest first.
    disk: Durable, writes: List[Durable],
    // Volatile state. The role is "follower", "preCandidate", "candidate" or "leader".
    role: str, commitIndex: int, lastApplied: int, votes: Set[ServerId], confirmedReads: List[Read],
    // Volatile state of a leader. A missing key stands for 0.
    matchIndex: ServerId -> int, transferee: ServerId,
    round: int, ackedRound: ServerId -> int, pendingReads: List[Read],
  }

  /// A field that a kind does not use keeps the value that `message` gives it.
  ///
  ///   kind                     index, logTerm               other fields
  ///   PreVote                  lastLogIndex, lastLogTerm    term is the proposed term
  ///   PreVoteResponse                                       success; a grant echoes the term
  ///   RequestVote              lastLogIndex, lastLogTerm    transfer
  ///   RequestVoteResponse                                   success
  ///   AppendEntries            prevLogIndex, prevLogTerm    entries, leaderCommit, round
  ///   AppendEntriesResponse    the last entry that matches  success, round
  ///   InstallSnapshot                                       snapshot, done, round
  ///   InstallSnapshotResponse  the last entry that matches  success, round
  ///   TimeoutNow
  ///   ReadIndex                                             readId
  ///   ReadIndexResponse        the read index               readId
  type Message = {
    kind: str, src: ServerId, dest: ServerId, term: int, index: int, logTerm: int, success: bool,
    entries: List[Entry], leaderCommit: int, snapshot: Prefix, done: bool, transfer: bool,
    round: int, readId: int,
  }

  /// `rule` names the case that applied. The server may send any of `messages`, or none.
  type Outcome = { allowed: bool, rule: str, state: Server, messages: List[Message] }

  pure def outcome(rule: str, s: Server, messages: List[Message]): Outcome =
    { allowed: true, rule: rule, state: s, messages: messages }
  pure def forbidden(s: Server): Outcome = { allowed: false, rule: "", state: s, messages: [] }

  pure def min(a: int, b: int): int = if (a < b) a else b
  pure def max(a: int, b: int): int = if (a > b) a else b
  pure def at(m: ServerId -> int, id: ServerId): int = if (m.keys().contains(id)) m.get(id) else 0
  pure def raise(m: ServerId -> int, id: ServerId, n: int): ServerId -> int =
    m.put(id, max(m.at(id), n))

  // ---- Configurations and logs ----

  pure val NO_CONFIG: Config = { voters: Set(), oldVoters: Set(), nonVoters: Set() }
  pure def isJoint(c: Config): bool = c.oldVoters != Set()
  pure def allVoters(c: Config): Set[ServerId] = c.voters.union(c.oldVoters)
  pure def isMajority(ids: Set[ServerId], voters: Set[ServerId]): bool =
    2 * ids.intersect(voters).size() > voters.size()
  /// A joint configuration needs both majorities (§6). Non-voters never count (thesis §4.2.1).
  pure def isQuorum(ids: Set[ServerId], c: Config): bool =
    ids.isMajority(c.voters) and (c.isJoint() implies ids.isMajority(c.oldVoters))

  pure def emptyPrefix(c: Config): Prefix = { index: 0, term: 0, config: c, configIndex: 0 }
  pure def emptyLog(base: Prefix): Log = { base: base, entries: [], last: base }
  pure def extend(p: Prefix, e: Entry): Prefix = {
    pure val longer = { ...p, index: p.index + 1, term: e.term }
    match e.content {
      | Configuration(c) => { ...longer, config: c, configIndex: longer.index }
      | _ => longer
    }
  }
  pure def withEntry(log: Log, e: Entry): Log =
    { ...log, entries: log.entries.append(e), last: log.last.extend(e) }

  // The indexes that the next five functions take are between base.index and last.index.
  pure def termAt(log: Log, i: int): int =
    if (i == log.base.index) log.base.term else log.entries[i - log.base.index - 1].term
  pure def between(log: Log, after: int, upTo: int): List[Entry] =
    log.entries.slice(after - log.base.index, upTo - log.base.index)
  pure def prefixAt(log: Log, i: int): Prefix =
    log.between(log.base.index, i).foldl(log.base, (p, e) => p.extend(e))
  pure def keepThrough(log: Log, i: int): Log =
    { ...log, entries: log.between(log.base.index, i), last: log.prefixAt(i) }
  pure def discardThrough(log: Log, i: int): Log =
    { ...log, base: log.prefixAt(i), entries: log.between(i, log.last.index) }

  /// A discarded entry is committed, so it matches the entry of any current leader (§5.4.3, §7).
  pure def holds(log: Log, i: int, term: int): bool =
    i < log.base.index or (i <= log.last.index and log.termAt(i) == term)
  /// Whether a log that ends with this entry is at least as up-to-date as `log` (§5.4.1).
  pure def isUpToDate(i: int, term: int, log: Log): bool =
    term > log.last.term or (term == log.last.term and i >= log.last.index)

  /// A server uses the latest configuration in its log, committed or not (§6).
  pure def config(s: Server): Config = s.log.last.config
  pure def isConfigCommitted(s: Server): bool = s.log.last.configIndex <= s.commitIndex
  /// A server may be needed until the configuration that removes it is committed (thesis §4.2.2).
  pure def mayLead(s: Server): bool =
    s.config().allVoters().contains(s.id) or not(s.isConfigCommitted())
  pure def isLeader(s: Server): bool = s.role == "leader"

  pure val NO_SNAPSHOT: Prefix = emptyPrefix(NO_CONFIG)
  pure val BLANK: Message = {
    kind: "", src: NIL, dest: NIL, term: 0, index: 0, logTerm: 0, success: false, entries: [],
    leaderCommit: 0, snapshot: NO_SNAPSHOT, done: false, transfer: false, round: 0, readId: 0,
  }
  pure def message(s: Server, kind: str, dest: ServerId): Message =
    { ...BLANK, kind: kind, src: s.id, dest: dest, term: s.currentTerm }

  // ---- Durability (Figure 2, thesis §3.8 and §10.2.1) ----

  pure def recover(id: ServerId, d: Durable): Server = {
    id: id, currentTerm: d.currentTerm, votedFor: d.votedFor, log: d.log, snapshot: d.snapshot,
    disk: d, writes: [], role: "follower", commitIndex: d.snapshot.index,
    lastApplied: d.snapshot.index, votes: Set(), confirmedReads: [], matchIndex: Map(),
    transferee: NIL, round: 0, ackedRound: Map(), pendingReads: [],
  }

  /// A server that joins an existing cluster starts with `NO_CONFIG`.
  pure def initialServer(id: ServerId, c: Config): Server = recover(id,
    { currentTerm: 0, votedFor: NIL, log: emptyLog(emptyPrefix(c)), snapshot: emptyPrefix(c) })

  /// Queues one atomic write: a term, a vote, a truncation, one entry, a snapshot or a compaction.
  pure def write(s: Server): Server = { ...s, writes: s.writes.append(
    { currentTerm: s.currentTerm, votedFor: s.votedFor, log: s.log, snapshot: s.snapshot }) }
  pure def appendEntry(s: Server, e: Entry): Server = write({ ...s, log: s.log.withEntry(e) })

  /// The oldest `count` writes become durable.
  pure def persist(s: Server, count: int): Outcome =
    if (count < 1 or count > s.writes.length()) forbidden(s)
    else outcome("persist",
      { ...s, disk: s.writes[count - 1], writes: s.writes.slice(count, s.writes.length()) }, [])

  /// A crash loses the volatile state, the queued writes and the messages that wait for them.
  pure def restart(s: Server): Outcome = outcome("restart", recover(s.id, s.disk), [])

  /// Whether `m`, which a rule of `s` returned since the last restart, may leave the server.
  /// A message waits for its term, a vote for `votedFor`, and an acknowledgment for its entries. A
  /// later term on disk implies the earlier writes. Pre-votes promise nothing, and a leader sends
  /// entries while it writes them (thesis §10.2.1).
  pure def maySend(s: Server, m: Message): bool =
    if (m.kind == "PreVote" or m.kind == "PreVoteResponse") true
    else if (s.disk.currentTerm != m.term) s.disk.currentTerm > m.term
    else if (m.kind == "RequestVote") s.disk.votedFor == s.id
    else if (m.kind == "RequestVoteResponse") m.success implies s.disk.votedFor == m.dest
    else m.success implies s.disk.log.holds(m.index, m.logTerm)

  // ---- Elections (§5.2, §5.4.1, thesis §9.6) ----

  pure def becomeFollower(s: Server): Server = if (s.role == "follower") s else {
    ...s, role: "follower", votes: Set(), matchIndex: Map(), transferee: NIL, round: 0,
    ackedRound: Map(), pendingReads: [],
  }

  /// A server that sees a later term adopts it as a follower (§5.1).
  pure def updateTerm(s: Server, term: int): Server =
    if (term <= s.currentTerm) s
    else write({ ...s.becomeFollower(), currentTerm: term, votedFor: NIL })

  pure def voteRequests(s: Server, kind: str, term: int, transfer: bool): List[Message] =
    s.config().allVoters().exclude(Set(s.id)).fold([], (requests, dest) => requests.append({
      ...s.message(kind, dest),
      term: term, index: s.log.last.index, logTerm: s.log.last.term, transfer: transfer,
    }))

  /// The election timer fires. The server asks for pre-votes, and keeps its term (thesis §9.6).
  pure def timeout(s: Server): Outcome =
    if (s.isLeader() or not(s.mayLead())) forbidden(s)
    else outcome("timeout", { ...s, role: "preCandidate", votes: Set(s.id) },
      s.voteRequests("PreVote", s.currentTerm + 1, false))

  pure def wouldVoteFor(s: Server, m: Message): bool = and {
    m.term > s.currentTerm or (m.term == s.currentTerm and s.votedFor.in(Set(NIL, m.src))),
    isUpToDate(m.index, m.logTerm, s.log),
  }

  /// A pre-vote changes no state (thesis §9.6).
  pure def handlePreVote(s: Server, m: Message, leaderIsAlive: bool): Outcome = {
    pure val reply = s.message("PreVoteResponse", m.src)
    if (leaderIsAlive or not(s.wouldVoteFor(m))) outcome("refusePreVote", s, [reply])
    else outcome("grantPreVote", s, [{ ...reply, term: m.term, success: true }])
  }

  pure def handlePreVoteResponse(s: Server, m: Message): Outcome =
    if (m.success and s.role == "preCandidate" and m.term == s.currentTerm + 1)
      outcome("countPreVote", { ...s, votes: s.votes.union(Set(m.src)) }, [])
    else outcome("discardPreVote", if (m.success) s else s.updateTerm(m.term), [])

  pure def campaign(s: Server): Server = write(
    { ...s, role: "candidate", currentTerm: s.currentTerm + 1, votedFor: s.id, votes: Set(s.id) })

  /// A quorum of pre-votes starts the election (§5.2, thesis §9.6).
  pure def becomeCandidate(s: Server): Outcome =
    if (s.role != "preCandidate" or not(s.votes.isQuorum(s.config()))) forbidden(s)
    else outcome("becomeCandidate", s.campaign(),
      s.voteRequests("RequestVote", s.currentTerm + 1, false))

  /// A server votes once in a term (§5.2), for a log that is as up-to-date as its own (§5.4.1). It
  /// does not consult its configuration (thesis §4.1).
  pure def handleRequestVote(s: Server, m: Message): Outcome = {
    pure val reply = s.message("RequestVoteResponse", m.src)
    if (not(s.wouldVoteFor(m))) outcome("refuseVote", s, [reply])
    else outcome("grantVote", if (s.votedFor == m.src) s else write({ ...s, votedFor: m.src }),
      [{ ...reply, success: true }])
  }

  pure def handleRequestVoteResponse(s: Server, m: Message): Outcome =
    if (m.success and s.role == "candidate" and m.term == s.currentTerm)
      outcome("countVote", { ...s, votes: s.votes.union(Set(m.src)) }, [])
    else outcome("discardVote", s, [])

  pure def appendOwn(s: Server, content: Content): Server =
    s.appendEntry({ term: s.currentTerm, content: content })

  /// A candidate with a quorum and a durable term leads (§5.2), and appends a no-op (§8).
  pure def becomeLeader(s: Server): Outcome =
    if (s.role == "candidate" and s.votes.isQuorum(s.config())
        and s.disk.currentTerm == s.currentTerm)
      outcome("becomeLeader", appendOwn({ ...s, role: "leader", votes: Set() }, NoOp), [])
    else forbidden(s)

  /// A leader steps down if `heard`, the servers that answered it within an election timeout, are
  /// not a quorum (thesis §6.2).
  pure def stepDownWithoutQuorum(s: Server, heard: Set[ServerId]): Outcome =
    if (not(s.isLeader()) or heard.union(Set(s.id)).isQuorum(s.config())) forbidden(s)
    else outcome("stepDownWithoutQuorum", s.becomeFollower(), [])

  // ---- Replication and commitment (§5.3, §5.4.2) ----

  /// A leader that transfers leadership (thesis §3.10) or is removed (§6) accepts no requests.
  pure def acceptsRequests(s: Server): bool = s.isLeader() and s.transferee == NIL and s.mayLead()

  pure def clientRequest(s: Server, command: str): Outcome =
    if (s.acceptsRequests()) outcome("clientRequest", s.appendOwn(Command(command)), [])
    else forbidden(s)

  /// The leader sends the `count` entries after `prevLogIndex`. A heartbeat has none (§5.2).
  pure def appendEntries(s: Server, dest: ServerId, prevLogIndex: int, count: int): Outcome =
    if (s.isLeader() and dest != s.id and prevLogIndex >= s.log.base.index and count >= 0
        and prevLogIndex + count <= s.log.last.index)
      outcome("appendEntries", s, [{
        ...s.message("AppendEntries", dest),
        index: prevLogIndex, logTerm: s.log.termAt(prevLogIndex), leaderCommit: s.commitIndex,
        entries: s.log.between(prevLogIndex, prevLogIndex + count), round: s.round,
      }])
    else forbidden(s)

  /// Only a conflict removes entries, so a delayed request never shortens the log (Figure 2).
  pure def acceptEntry(s: Server, i: int, e: Entry): Server =
    if (s.log.holds(i, e.term)) s
    else if (i > s.log.last.index) s.appendEntry(e)
    else write({ ...s, log: s.log.keepThrough(i - 1) }).appendEntry(e)

  /// Steps 2 to 5 of the receiver in Figure 2. The commit index never decreases.
  pure def handleAppendEntries(s: Server, m: Message): Outcome = {
    pure val reply = { ...s.message("AppendEntriesResponse", m.src), round: m.round }
    pure val count = m.entries.length()
    pure val lastNew = m.index + count
    pure val lastNewTerm = if (count == 0) m.logTerm else m.entries[count - 1].term
    pure val merged =
      range(0, count).foldl(s, (t, k) => t.acceptEntry(m.index + k + 1, m.entries[k]))
    if (not(s.log.holds(m.index, m.logTerm))) outcome("rejectEntries", s, [reply])
    else outcome("acceptEntries",
      { ...merged, commitIndex: max(s.commitIndex, min(m.leaderCommit, lastNew)) },
      [{ ...reply, success: true, index: lastNew, logTerm: lastNewTerm }])
  }

  /// Handles the response to AppendEntries or InstallSnapshot. A rejection in the leader's term
  /// still acknowledges the leader (thesis §6.4).
  pure def handleAppendEntriesResponse(s: Server, m: Message): Outcome = {
    pure val acked = { ...s, ackedRound: s.ackedRound.raise(m.src, m.round) }
    if (not(s.isLeader()) or m.term != s.currentTerm) outcome("dropStaleResponse", s, [])
    else if (not(m.success)) outcome("recordRejection", acked, [])
    else outcome("recordMatch", { ...acked, matchIndex: s.matchIndex.raise(m.src, m.index) }, [])
  }

  /// The leader counts itself only as a voter (§6) that has written the entry (thesis §10.2.1).
  pure def isOnQuorum(s: Server, i: int): bool = s.config().allVoters().filter(id =>
    if (id == s.id) s.disk.log.holds(i, s.log.termAt(i)) else s.matchIndex.at(id) >= i
  ).isQuorum(s.config())

  /// A leader commits by counting replicas only an entry of its own term (§5.4.2, Figure 8).
  pure def advanceCommitIndex(s: Server, i: int): Outcome =
    if (s.isLeader() and i > s.commitIndex and i <= s.log.last.index
        and s.log.termAt(i) == s.currentTerm and s.isOnQuorum(i))
      outcome("advanceCommitIndex", { ...s, commitIndex: i }, [])
    else forbidden(s)

  /// The state machine applies the committed entries up to `i`, in order (§5.3).
  pure def applyEntries(s: Server, i: int): Outcome =
    if (i <= s.lastApplied or i > s.commitIndex) forbidden(s)
    else outcome("applyEntries", { ...s, lastApplied: i }, [])

  // ---- Snapshots (§7, Figure 13) ----

  /// Any server may snapshot a state that it has applied. The snapshot records the configuration
  /// at that index, which a server that joined knows only from its first configuration entry on.
  pure def takeSnapshot(s: Server, i: int): Outcome =
    if (i <= s.snapshot.index or i > s.lastApplied or s.log.prefixAt(i).config == NO_CONFIG)
      forbidden(s)
    else outcome("takeSnapshot", write({ ...s, snapshot: s.log.prefixAt(i) }), [])

  /// A server may discard the entries that its snapshot covers, or only the older ones.
  pure def compactLog(s: Server, i: int): Outcome =
    if (i <= s.log.base.index or i > s.snapshot.index) forbidden(s)
    else outcome("compactLog", write({ ...s, log: s.log.discardThrough(i) }), [])

  /// The leader sends a chunk of its snapshot. `done` marks the chunk that completes it.
  pure def installSnapshot(s: Server, dest: ServerId, done: bool): Outcome =
    if (not(s.isLeader()) or dest == s.id or s.snapshot.index == 0) forbidden(s)
    else outcome("installSnapshot", s,
      [{ ...s.message("InstallSnapshot", dest), snapshot: s.snapshot, done: done, round: s.round }])

  /// A log that holds the snapshot's last entry keeps what follows; any other log is discarded.
  /// With `prefersLog`, a server that holds that entry applies its own entries instead.
  pure def handleInstallSnapshot(s: Server, m: Message, prefersLog: bool): Outcome = {
    pure val p = m.snapshot
    pure val reply = { ...s.message("InstallSnapshotResponse", m.src), round: m.round }
    pure val ack = [{ ...reply, success: true, index: p.index, logTerm: p.term }]
    pure val informed = { ...s, commitIndex: max(s.commitIndex, p.index) }
    pure val loaded = { ...informed, snapshot: p, lastApplied: max(s.lastApplied, p.index) }
    if (not(m.done)) outcome("receiveSnapshotChunk", s, [reply])
    else if (not(s.log.holds(p.index, p.term)))
      outcome("replaceLogWithSnapshot", write({ ...loaded, log: emptyLog(p) }), ack)
    else if (prefersLog or p.index <= s.snapshot.index) outcome("skipSnapshot", informed, ack)
    else outcome("keepLogAfterSnapshot",
      write({ ...loaded, log: s.log.discardThrough(p.index) }), ack)
  }

  // ---- Membership changes (§6, thesis §4.2 and §4.3) ----

  /// The leader appends a configuration once the previous one is committed. The voters change only
  /// through a joint configuration. Non-voters are in no quorum, so any entry may change them.
  pure def changeConfiguration(s: Server, c: Config): Outcome = {
    pure val old = s.config()
    pure val changed = s.appendOwn(Configuration(c))
    if (not(s.isLeader() and s.isConfigCommitted()) or c.voters == Set()) forbidden(s)
    else if (old.isJoint())
      if (c.voters == old.voters and not(c.isJoint())) outcome("leaveJointConsensus", changed, [])
      else forbidden(s)
    else if (not(s.acceptsRequests())) forbidden(s)
    else if (c.oldVoters == old.voters) outcome("enterJointConsensus", changed, [])
    else if (c.voters == old.voters and not(c.isJoint())) outcome("changeNonVoters", changed, [])
    else forbidden(s)
  }

  /// A leader steps down once it has committed a configuration in which it has no vote (§6).
  pure def stepDownRemoved(s: Server): Outcome =
    if (s.isLeader() and not(s.mayLead())) outcome("stepDownRemoved", s.becomeFollower(), [])
    else forbidden(s)

  // ---- Leadership transfer (thesis §3.10) ----

  pure def transferLeadership(s: Server, target: ServerId): Outcome =
    if (s.isLeader() and target != s.id and s.config().allVoters().contains(target))
      outcome("transferLeadership", { ...s, transferee: target }, [])
    else forbidden(s)

  /// The leader sends TimeoutNow once the target's log matches its own.
  pure def timeoutNow(s: Server): Outcome =
    if (s.transferee == NIL or s.matchIndex.at(s.transferee) < s.log.last.index) forbidden(s)
    else outcome("timeoutNow", s, [s.message("TimeoutNow", s.transferee)])

  pure def abortTransfer(s: Server): Outcome =
    if (s.transferee == NIL) forbidden(s)
    else outcome("abortTransfer", { ...s, transferee: NIL }, [])

  /// The target starts an election at once, with permission to disrupt (thesis §4.2.3).
  pure def handleTimeoutNow(s: Server, m: Message): Outcome =
    if (m.term != s.currentTerm or s.isLeader() or not(s.mayLead()))
      outcome("dropTimeoutNow", s, [])
    else outcome("handleTimeoutNow", s.campaign(),
      s.voteRequests("RequestVote", s.currentTerm + 1, true))

  // ---- ReadIndex (§8, thesis §6.4). A read's `id` is never reused, even after a restart. ----

  /// Steps 1 and 2: a leader that has committed an entry of its term records its commit index.
  pure def readIndex(s: Server, id: int, origin: ServerId): Outcome =
    if (not(s.isLeader()) or s.log.termAt(s.commitIndex) != s.currentTerm) forbidden(s)
    else outcome("readIndex", { ...s, pendingReads: s.pendingReads.append(
      { id: id, origin: origin, index: s.commitIndex, round: s.round }) }, [])

  /// Step 3: later requests belong to a new round of heartbeats, which serves all earlier reads.
  pure def startRound(s: Server, round: int): Outcome =
    if (not(s.isLeader()) or round <= s.round) forbidden(s)
    else outcome("startRound", { ...s, round: round }, [])

  /// Step 3: a quorum has acknowledged a round that started after the read arrived.
  pure def confirmRead(s: Server, id: int): Outcome = {
    pure val found = s.pendingReads.select(r => r.id == id)
    pure val read = found[0]
    pure val acks = s.ackedRound.keys().filter(peer => s.ackedRound.get(peer) > read.round)
    pure val rest = { ...s, pendingReads: s.pendingReads.select(r => r.id != id) }
    if (found == [] or not(acks.union(Set(s.id)).isQuorum(s.config()))) forbidden(s)
    else if (read.origin == s.id)
      outcome("confirmRead", { ...rest, confirmedReads: s.confirmedReads.append(read) }, [])
    else outcome("confirmFollowerRead", rest,
      [{ ...s.message("ReadIndexResponse", read.origin), index: read.index, readId: id }])
  }

  /// Steps 4 and 5: the server answers once its state machine has reached the read index.
  pure def serveRead(s: Server, id: int): Outcome =
    if (s.confirmedReads.select(r => r.id == id and r.index <= s.lastApplied) == []) forbidden(s)
    else outcome("serveRead",
      { ...s, confirmedReads: s.confirmedReads.select(r => r.id != id) }, [])

  /// A follower asks the leader for a read index, and then performs steps 4 and 5 itself.
  pure def askReadIndex(s: Server, id: int, dest: ServerId): Outcome =
    if (dest == s.id) forbidden(s)
    else outcome("askReadIndex", s, [{ ...s.message("ReadIndex", dest), readId: id }])

  pure def handleReadIndexResponse(s: Server, m: Message): Outcome =
    outcome("handleReadIndexResponse", { ...s, confirmedReads: s.confirmedReads.append(
      { id: m.readId, origin: s.id, index: m.index, round: 0 }) }, [])

  // ---- All rules ----

  /// Handles a message. `leaderIsAlive` says that the server has heard from a leader within the
  /// minimum election timeout: it then neither votes nor adopts a candidate's term (thesis §4.2.3).
  pure def receive(s: Server, m: Message, leaderIsAlive: bool, prefersLog: bool): Outcome = {
    pure val t = s.updateTerm(m.term)
    if (m.dest != s.id) forbidden(s)
    else if (m.kind == "AppendEntries" or m.kind == "InstallSnapshot")
      // The rejection of a stale request (§5.1) acknowledges no round: rounds restart in each term.
      if (m.term < s.currentTerm) {
        pure val kind =
          if (m.kind == "AppendEntries") "AppendEntriesResponse" else "InstallSnapshotResponse"
        outcome("rejectStaleLeader", s, [s.message(kind, m.src)])
      } else if (t.isLeader()) forbidden(s)
      else if (m.kind == "AppendEntries") t.becomeFollower().handleAppendEntries(m)
      else t.becomeFollower().handleInstallSnapshot(m, prefersLog)
    else if (m.kind == "AppendEntriesResponse" or m.kind == "InstallSnapshotResponse")
      t.handleAppendEntriesResponse(m)
    else if (m.kind == "PreVote") s.handlePreVote(m, leaderIsAlive)
    else if (m.kind == "PreVoteResponse") s.handlePreVoteResponse(m)
    else if (m.kind == "RequestVote")
      if (leaderIsAlive and not(m.transfer))
        outcome("disregardCandidate", s, [s.message("RequestVoteResponse", m.src)])
      else t.handleRequestVote(m)
    else if (m.kind == "RequestVoteResponse") t.handleRequestVoteResponse(m)
    else if (m.kind == "TimeoutNow") t.handleTimeoutNow(m)
    else if (m.kind == "ReadIndexResponse") t.handleReadIndexResponse(m)
    else if (m.kind == "ReadIndex") {
      pure val accepted = t.readIndex(m.readId, m.src)
      if (accepted.allowed) accepted else outcome("dropReadIndex", t, [])
    } else forbidden(s)
  }

  /// A rule with its parameters.
  type Input =
    | Receive({ message: Message, leaderIsAlive: bool, prefersLog: bool })
    | Persist(int) | Restart
    | Timeout | BecomeCandidate | BecomeLeader | StepDownWithoutQuorum(Set[ServerId])
    | ClientRequest(str) | AppendEntries({ dest: ServerId, prevLogIndex: int, count: int })
    | AdvanceCommitIndex(int) | ApplyEntries(int)
    | TakeSnapshot(int) | CompactLog(int) | InstallSnapshot({ dest: ServerId, done: bool })
    | ChangeConfiguration(Config) | StepDownRemoved
    | TransferLeadership(ServerId) | TimeoutNow | AbortTransfer
    | ReadIndex(int) | StartRound(int) | ConfirmRead(int) | ServeRead(int)
    | AskReadIndex({ id: int, dest: ServerId })

  pure def transition(s: Server, input: Input): Outcome = match input {
    | Receive(p) => s.receive(p.message, p.leaderIsAlive, p.prefersLog)
    | Persist(count) => s.persist(count)
    | AppendEntries(p) => s.appendEntries(p.dest, p.prevLogIndex, p.count)
    | AdvanceCommitIndex(i) => s.advanceCommitIndex(i)
    | ApplyEntries(i) => s.applyEntries(i)
    | ClientRequest(command) => s.clientRequest(command)
    | Timeout => s.timeout()
    | BecomeCandidate => s.becomeCandidate()
    | BecomeLeader => s.becomeLeader()
    | StepDownWithoutQuorum(heard) => s.stepDownWithoutQuorum(heard)
    | Restart => s.restart()
    | TakeSnapshot(i) => s.takeSnapshot(i)
    | CompactLog(i) => s.compactLog(i)
    | InstallSnapshot(p) => s.installSnapshot(p.dest, p.done)
    | ChangeConfiguration(c) => s.changeConfiguration(c)
    | StepDownRemoved => s.stepDownRemoved()
    | TransferLeadership(target) => s.transferLeadership(target)
    | TimeoutNow => s.timeoutNow()
    | AbortTransfer => s.abortTransfer()
    | ReadIndex(id) => s.readIndex(id, s.id)
    | StartRound(round) => s.startRound(round)
    | ConfirmRead(id) => s.confirmRead(id)
    | ServeRead(id) => s.serveRead(id)
    | AskReadIndex(p) => s.askReadIndex(p.id, p.dest)
  }
}
