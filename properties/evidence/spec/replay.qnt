/// A schedule of cluster.qnt's actions that the statecharts can follow step by step.
///
/// The specification leaves open when a server uses a rule. The statecharts campaign, lead, commit
/// and confirm reads as soon as they can, so here those rules take priority. The inputs are limited
/// to those that need no departure. Every step is still a `perform` of cluster.qnt.
module replay {
  import raft.* from "./raft"
  import cluster.* from "./cluster"

  pure def members(s: Server): Set[ServerId] = s.config().allVoters().union(s.config().nonVoters)
  pure def isVoter(s: Server): bool = s.config().allVoters().contains(s.id)
  pure def hasCommittedNoOp(s: Server): bool = s.log.termAt(s.commitIndex) == s.currentTerm
  pure def isServing(s: Server): bool = s.acceptsRequests() and s.hasCommittedNoOp()

  /// The inputs that belong to the same step of the statechart as the last one.
  val followUps: List[Input] = {
    val s = actor
    val countsAcks = s.isLeader() and lastAction.rule.in(Set("recordMatch", "recordRejection",
      "persist", "startRound", "confirmRead", "advanceCommitIndex"))
    val commits = if (not(countsAcks) or reached("startRound")) [] else
      range(s.commitIndex, s.log.last.index).foldl([], (inputs, i) =>
        [AdvanceCommitIndex(i + 1)].concat(inputs))
    val confirmations = if (not(countsAcks) or s.pendingReads.length() == 0) []
      else [ConfirmRead(s.pendingReads[0].id)]
    if (reached("readIndex")) [StartRound(s.round + 1)]
    else if (reached("takeSnapshot")) [CompactLog(s.snapshot.index)]
    else if (s.role == "preCandidate") [BecomeCandidate].select(i => s.transition(i).allowed)
    else if (s.role == "candidate") [BecomeLeader].select(i => s.transition(i).allowed)
    else commits.concat(confirmations).select(i => s.transition(i).allowed)
  }
  val isSettled = followUps.length() == 0

  /// Whether the statecharts would ignore `m`, or handle it by a departure.
  pure def isSkipped(s: Server, m: Message): bool =
    if (m.kind == "TimeoutNow")
      not(s.isVoter()) or (m.term == s.currentTerm and s.role != "follower")
    else if (m.kind == "RequestVote") s.role == "preCandidate" and m.term == s.currentTerm
    else if (m.kind == "AppendEntriesResponse" or m.kind == "InstallSnapshotResponse")
      s.isLeader() and not(s.members().contains(m.src))
    else false

  action deliverOne = all {
    network.length() > 0,
    nondet die = DICE.oneOf()
    val k = (die / 1000) % network.length()
    val m = network[k]
    val s = servers.get(m.dest)
    val others = network.slice(0, k).concat(network.slice(k + 1, network.length()))
    val confirmsNoRead = m.kind == "InstallSnapshotResponse"
      or (m.kind == "AppendEntriesResponse" and not(m.success))
    val hearsLeader = (s.role == "follower" or s.isLeader()) and die % 1000 < 60
    val leaderIsAlive = if (m.term > s.currentTerm) hearsLeader else m.kind == "PreVote"
    // A skipped message is lost. Some server must act in each step, so its receiver restarts.
    if (s.isSkipped(m)) perform(m.dest, Restart, others)
    else perform(m.dest,
      Receive({
        message: if (confirmsNoRead) { ...m, round: 0 } else m,
        leaderIsAlive: leaderIsAlive, prefersLog: m.snapshot.index <= s.commitIndex,
      }),
      if (die % 20 == 0) network else others),
  }

  action writeAll = {
    nondet id = serversWhere(s => s.writes.length() > 0).oneOf()
    act(id, Persist(servers.get(id).writes.length()))
  }

  action campaignOnce = {
    nondet id = serversWhere(s => s.isVoter()).oneOf()
    act(id, Timeout)
  }

  action replicateOne = {
    nondet id = leaderIds.oneOf()
    val s = servers.get(id)
    nondet dest = s.members().exclude(Set(id)).oneOf()
    nondet die = DICE.oneOf()
    val lowest = max(s.matchIndex.at(dest), s.log.base.index)
    val prev = if (die % 4 > 0) lowest else upTo(s.log.base.index, s.log.last.index, die / 4)
    if (s.matchIndex.at(dest) < s.snapshot.index and die % 3 > 0)
      act(id, InstallSnapshot({ dest: dest, done: true }))
    else act(id, AppendEntries(
      { dest: dest, prevLogIndex: prev, count: upTo(0, s.log.last.index - prev, die / 1000) }))
  }

  /// A new server is a non-voter first, and an id is never reused.
  action changeMembers(s: Server, die: int): bool = {
    val c = s.config()
    if (c.isJoint()) act(s.id, ChangeConfiguration({ ...c, oldVoters: Set() }))
    else if (c.nonVoters != Set()) act(s.id, ChangeConfiguration(
      { voters: c.voters.union(c.nonVoters), oldVoters: c.voters, nonVoters: Set() }))
    else if (s.log.last.configIndex == 0 and die % 3 > 0)
      act(s.id, ChangeConfiguration({ ...c, nonVoters: Set("s4") }))
    else {
      nondet removed = c.voters.oneOf()
      act(s.id,
        ChangeConfiguration({ ...c, voters: c.voters.exclude(Set(removed)), oldVoters: c.voters }))
    }
  }

  action requestOne = {
    nondet id = leaderIds.oneOf()
    nondet die = PERCENT.oneOf()
    nondet target = SERVERS.oneOf()
    val s = servers.get(id)
    if (s.transferee != NIL) act(id, if (die < 25) AbortTransfer else TimeoutNow)
    else if (die < 35) act(id, ClientRequest(if (die % 2 == 0) "a" else "b"))
    else if (die < 55) act(id, ReadIndex(readFloors.length()))
    else all {
      s.isServing(),
      if (die < 85) changeMembers(s, die) else act(id, TransferLeadership(target)),
    }
  }

  action disturbOne = {
    nondet id = SERVERS.oneOf()
    any { act(id, Restart), campaignOnce, act(id, StepDownWithoutQuorum(Set())) }
  }

  action replayStep =
    if (not(isSettled)) act(lastAction.server, followUps[0])
    else {
      nondet die = PERCENT.oneOf()
      if (die < (if (stormy) 4 else 1)) disturbOne
      else any {
        deliverOne, deliverOne, deliverOne, writeAll,
        all { network.length() == 0, leaderIds.subseteq(Set(isolated)),
          SERVERS.forall(id => held.get(id).length() == 0), campaignOnce },
        all { network.length() < 4, replicateOne },
        all { die < 35, requestOne },
        all { die > 50, runStateMachine },
      }
    }

  /// Falls back to a restart, which is always enabled, so that no run ends early.
  action restartOne = {
    nondet id = SERVERS.oneOf()
    act(id, Restart)
  }
}
