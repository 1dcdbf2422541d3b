/// The steps of raftchart that raft.qnt does not allow. docs/internals/protocol.md gives the reason
/// for each.
///
/// Unlike raft.qnt, this file was written with knowledge of the code. search.qnt runs it under the
/// invariants. Trace validation counts how often each departure is used.
module departures {
  import raft.* from "./raft"

  /// A campaign also asks the non-voters. Their votes are in no quorum.
  pure def askNonVoters(s: Server, transfer: bool): Outcome = {
    pure val isPreVote = s.role == "preCandidate"
    if (not(isPreVote or s.role == "candidate")) forbidden(s)
    else outcome("askNonVoters", s, s.config().nonVoters.fold([], (sent, dest) => sent.append({
      ...s.message(if (isPreVote) "PreVote" else "RequestVote", dest),
      term: if (isPreVote) s.currentTerm + 1 else s.currentTerm,
      index: s.log.last.index, logTerm: s.log.last.term, transfer: transfer,
    })))
  }

  /// A server that campaigns returns to being a follower. It keeps its term and its vote.
  pure def abandonCampaign(s: Server): Outcome =
    if (s.role == "preCandidate" or s.role == "candidate")
      outcome("abandonCampaign", s.becomeFollower(), [])
    else forbidden(s)

  /// A server that cannot act on a leader's request still follows that leader.
  pure def followOnly(s: Server, m: Message): Outcome =
    if (m.term < s.currentTerm or s.updateTerm(m.term).isLeader()) forbidden(s)
    else outcome("followOnly", s.updateTerm(m.term).becomeFollower(), [])

  /// A heartbeat names the empty prefix, which every log holds, instead of a discarded entry.
  pure def heartbeatAtZero(s: Server, dest: ServerId): Outcome =
    if (not(s.isLeader()) or dest == s.id) forbidden(s)
    else outcome("heartbeatAtZero", s,
      [{ ...s.message("AppendEntries", dest), leaderCommit: s.commitIndex, round: s.round }])

  /// A follower acknowledges less than `reply` would. `maySend` then waits only for that prefix.
  pure def acknowledgePrefix(s: Server, reply: Message, i: int, term: int): Outcome =
    if (not(reply.success and i >= 0 and i < reply.index and s.log.holds(i, term))) forbidden(s)
    else outcome("acknowledgePrefix", s, [{ ...reply, index: i, logTerm: term }])

  /// A follower that has committed all that a snapshot covers acknowledges any chunk of it.
  pure def skipCoveredSnapshot(s: Server, m: Message): Outcome =
    if (m.snapshot.index > s.commitIndex) forbidden(s)
    else { ...s.receive({ ...m, done: true }, false, true), rule: "skipCoveredSnapshot" }

  /// A server installs a snapshot once it is stored, even if its term or role has changed since the
  /// last chunk arrived. A snapshot holds only committed entries.
  pure def installLate(s: Server, m: Message): Outcome =
    if (s.isLeader() or not(m.done) or m.term > s.currentTerm) forbidden(s)
    else { ...s.handleInstallSnapshot(m, m.snapshot.index <= s.commitIndex), rule: "installLate" }

  /// A snapshot is a file of its own, which may be durable before earlier writes of the log. A
  /// server that restarts with it adopts its term. `p` must be a committed prefix.
  pure def recoverSnapshot(s: Server, p: Prefix): Outcome =
    if (p.index <= s.snapshot.index) forbidden(s)
    else outcome("recoverSnapshot", recover(s.id, {
      currentTerm: max(s.currentTerm, p.term),
      votedFor: if (p.term > s.currentTerm) NIL else s.votedFor,
      log: if (s.log.holds(p.index, p.term)) s.log else emptyLog(p),
      snapshot: p,
    }), [])

  /// The store discards entries by whole files, so a restart finds more or fewer of those that the
  /// snapshot covers. `covered` must be the committed entries between `base` and the snapshot.
  pure def recoverCoveredEntries(s: Server, base: Prefix, covered: List[Entry]): Outcome =
    if (base.index + covered.length() != s.snapshot.index) forbidden(s)
    else outcome("recoverCoveredEntries", recover(s.id, { ...s.disk, log: {
      ...s.log, base: base,
      entries: covered.concat(s.log.between(s.snapshot.index, s.log.last.index)),
    } }), [])

  /// A read that arrives before the leader's no-op is committed takes the no-op's index.
  pure def readAtNoOp(s: Server, id: int): Outcome =
    if (not(s.isLeader()) or s.log.termAt(s.commitIndex) == s.currentTerm) forbidden(s)
    else {
      pure val index =
        s.log.base.index + s.log.entries.select(e => e.term < s.currentTerm).length() + 1
      outcome("readAtNoOp", { ...s, pendingReads: s.pendingReads.append(
        { id: id, origin: s.id, index: index, round: s.round }) }, [])
    }

  /// A leader with a lease confirms a read at once. Without clocks, the lease itself is unchecked.
  pure def readByLease(s: Server, id: int): Outcome =
    if (not(s.readIndex(id, s.id).allowed)) forbidden(s)
    else outcome("readByLease", { ...s, confirmedReads: s.confirmedReads.append(
      { id: id, origin: s.id, index: s.commitIndex, round: s.round }) }, [])

  /// A removed leader accepts commands whenever it is not transferring leadership. It is in no
  /// quorum, as before its removal was committed.
  pure def requestAfterRemoval(s: Server, command: str): Outcome =
    if (not(s.isLeader()) or s.mayLead() or s.transferee != NIL) forbidden(s)
    else outcome("requestAfterRemoval", s.appendOwn(Command(command)), [])
}
