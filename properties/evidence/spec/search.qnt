/// The schedule that check.mjs runs: the steps of cluster.qnt, mixed with the departures. The
/// invariants of cluster.qnt must hold for both.
module search {
  import raft.* from "./raft"
  import departures.* from "./departures"
  import cluster.* from "./cluster"

  /// A departure has no input of its own. The invariants ignore this one.
  pure val NO_INPUT = Persist(0)

  action depart(result: Outcome): bool = adopt(result.state.id, NO_INPUT, result, network)

  action departInCampaign = {
    nondet id = serversWhere(s => s.role == "preCandidate" or s.role == "candidate").oneOf()
    nondet die = PERCENT.oneOf()
    val s = servers.get(id)
    if (s.config().nonVoters != Set()) depart(s.askNonVoters(die < 50))
    else all { die < 5, depart(s.abandonCampaign()) }
  }

  /// The message stays in the network, so it may also be handled in the ordinary way.
  action departOnMessage = all {
    network.length() > 0,
    nondet k = network.indices().oneOf()
    nondet die = PERCENT.oneOf()
    val m = network[k]
    val s = servers.get(m.dest)
    if (m.kind == "InstallSnapshot")
      any { depart(s.skipCoveredSnapshot(m)), depart(s.installLate(m)) }
    else all { die < 20, m.kind.in(Set("AppendEntries", "TimeoutNow")), depart(s.followOnly(m)) }
  }

  action acknowledgeLess = all {
    reached("acceptEntries"),
    nondet i = actor.log.base.index.to(actor.log.last.index).oneOf()
    depart(actor.acknowledgePrefix(lastAction.messages[0], i, actor.log.termAt(i))),
  }

  action recoverOtherwise = all {
    reached("restart") or reached("recoverSnapshot"),
    committed.last.index > 0,
    nondet i = 1.to(committed.last.index).oneOf()
    if (i > actor.snapshot.index) depart(actor.recoverSnapshot(committed.prefixAt(i)))
    else depart(actor.recoverCoveredEntries(committed.prefixAt(i - 1),
      committed.between(i - 1, actor.snapshot.index))),
  }

  /// There are no clocks, so a lease is what the clocks must ensure: no later leader exists yet.
  def holdsLease(s: Server): bool = leaders.keys().forall(term => term <= s.currentTerm)

  action departAsLeader = {
    nondet id = leaderIds.oneOf()
    nondet dest = SERVERS.oneOf()
    nondet die = PERCENT.oneOf()
    val s = servers.get(id)
    val read = readFloors.length()
    if (not(s.mayLead()) and die < 80) depart(s.requestAfterRemoval("a"))
    else if (die < 10) depart(s.heartbeatAtZero(dest))
    else if (die < 25) adopt(id, ReadIndex(read), s.readAtNoOp(read), network)
    else all { die > 75, holdsLease(s), adopt(id, ReadIndex(read), s.readByLease(read), network) }
  }

  action searchStep = {
    nondet die = PERCENT.oneOf()
    if (reached("restart") or reached("recoverSnapshot")) any { recoverOtherwise, step }
    else if (die < 70 and actor.mayLead()) step
    else any { departInCampaign, departOnMessage, acknowledgeLess, departAsLeader, step }
  }

  /// A read under a lease sees every committed entry, even if it is never served.
  val freshLeaseReads = reached("readByLease") implies
    actor.confirmedReads[actor.confirmedReads.length() - 1].index >= committed.last.index
}
