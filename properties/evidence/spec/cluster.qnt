/// A cluster that runs the rules of raft.qnt in random order, and the invariants that must hold.
///
/// The probabilities steer the search toward elections that finish and leaders that fail. They are
/// no part of the protocol: `perform` accepts every input that a rule allows.
module cluster {
  import raft.* from "./raft"

  pure val SERVERS = Set("s1", "s2", "s3", "s4")
  pure val FIRST_CONFIG = { ...NO_CONFIG, voters: Set("s1", "s2", "s3") }
  /// The network loses its oldest messages beyond this number.
  pure val NETWORK_CAPACITY = 8

  var servers: ServerId -> Server
  /// The messages that wait for a write, by sender.
  var held: ServerId -> List[Message]
  var network: List[Message]
  /// A server whose new messages, in both directions, are lost; or NIL.
  var isolated: ServerId
  /// Chosen for each run. A stormy run isolates its leaders sooner.
  var stormy: bool

  /// The last step, for replay: who applied which rule to which input, the messages that the rule
  /// returned, and those that left the server.
  var lastAction: {
    server: ServerId, input: Input, rule: str, messages: List[Message], sent: List[Message],
  }

  // History, which only the invariants read.
  /// The state of lastAction.server before the step.
  var previous: Server
  /// The first leader of each term.
  var leaders: int -> ServerId
  /// Every entry that a server has considered committed, and that server's term at the time.
  var committed: Log
  var commitTerms: List[int]
  /// By read id: the number of entries that were committed when the read started.
  var readFloors: List[int]

  action init = {
    pure val initial = SERVERS.mapBy(id =>
      initialServer(id, if (FIRST_CONFIG.voters.contains(id)) FIRST_CONFIG else NO_CONFIG))
    nondet isStormy = Bool.oneOf()
    all {
      servers' = initial, held' = SERVERS.mapBy(_ => []), network' = [], isolated' = NIL,
      stormy' = isStormy, previous' = initial.get("s1"), leaders' = Map(),
      lastAction' = { server: "s1", input: Restart, rule: "init", messages: [], sent: [] },
      committed' = emptyLog(emptyPrefix(FIRST_CONFIG)), commitTerms' = [], readFloors' = [],
    }
  }

  // A pick from 100 or more values is not retried when the action fails, so it keeps its odds.
  pure val PERCENT = 0.to(99)
  pure val DICE = 0.to(999999)

  /// Gives one server a rule's result. `inFlight` is the network without a consumed message.
  action adopt(id: ServerId, input: Input, result: Outcome, inFlight: List[Message]): bool = {
    val before = servers.get(id)
    val s = result.state
    val waiting = if (result.rule == "restart") [] else held.get(id).concat(result.messages)
    val sent = waiting.select(m => s.maySend(m))
    val carried = inFlight.concat(sent.select(m => id != isolated and m.dest != isolated))
    val newlyCommitted =
      if (s.commitIndex <= committed.last.index) []
      else s.log.between(committed.last.index, s.commitIndex)
    val startsRead = result.rule == "askReadIndex" or input == ReadIndex(readFloors.length())
    all {
      result.allowed,
      servers' = servers.set(id, s),
      held' = held.set(id,
        if (sent.length() == waiting.length()) [] else waiting.select(m => not(s.maySend(m)))),
      network' = carried.slice(max(0, carried.length() - NETWORK_CAPACITY), carried.length()),
      nondet die = PERCENT.oneOf()
      isolated' = if (die < 1 or (stormy and result.rule == "becomeLeader" and die < 60)) id
        else if (die < 3) NIL else isolated,
      stormy' = stormy,
      lastAction' =
        { server: id, input: input, rule: result.rule, messages: result.messages, sent: sent },
      previous' = before,
      leaders' = if (result.rule == "becomeLeader" and not(leaders.keys().contains(s.currentTerm)))
        leaders.put(s.currentTerm, id) else leaders,
      committed' = newlyCommitted.foldl(committed, (log, e) => log.withEntry(e)),
      commitTerms' = newlyCommitted.foldl(commitTerms, (terms, _) => terms.append(s.currentTerm)),
      readFloors' = if (startsRead) readFloors.append(committed.last.index) else readFloors,
    }
  }

  action perform(id: ServerId, input: Input, inFlight: List[Message]): bool =
    adopt(id, input, servers.get(id).transition(input), inFlight)

  action act(id: ServerId, input: Input): bool = perform(id, input, network)

  // ---- The random schedule ----

  /// A number from `low` to `high`, and `high` at least half of the time.
  pure def upTo(low: int, high: int, die: int): int =
    if (high <= low or die % 2 == 0) high else low + (die / 2) % (high - low + 1)

  def serversWhere(test: Server => bool): Set[ServerId] =
    SERVERS.filter(id => test(servers.get(id)))
  val leaderIds = serversWhere(s => s.role == "leader")

  /// Delivers a message. One in twenty stays in the network, to arrive again.
  action deliver = all {
    network.length() > 0,
    nondet die = DICE.oneOf()
    val k = (die / 1000) % network.length()
    val m = network[k]
    val others = network.slice(0, k).concat(network.slice(k + 1, network.length()))
    perform(m.dest,
      Receive({ message: m, leaderIsAlive: die % 1000 < 60, prefersLog: die % 3 == 0 }),
      if (die % 20 == 0) network else others),
  }

  action writeToDisk = {
    nondet id = serversWhere(s => s.writes.length() > 0).oneOf()
    nondet die = DICE.oneOf()
    act(id, Persist(upTo(1, servers.get(id).writes.length(), die)))
  }

  action winElection = {
    nondet id = serversWhere(s => s.role != "follower" and s.votes.size() > 0).oneOf()
    act(id, if (servers.get(id).role == "candidate") BecomeLeader else BecomeCandidate)
  }

  action replaceLeader = all {
    network.length() == 0,
    leaderIds.subseteq(Set(isolated)),
    SERVERS.forall(id => held.get(id).length() == 0),
    nondet id = SERVERS.oneOf()
    act(id, Timeout),
  }

  action replicate = {
    nondet id = leaderIds.oneOf()
    nondet dest = SERVERS.exclude(Set(id)).oneOf()
    nondet die = DICE.oneOf()
    val s = servers.get(id)
    val known = s.matchIndex.at(dest)
    val lowest = max(known, s.log.base.index)
    val prev = if (die % 4 > 0) lowest else upTo(s.log.base.index, s.log.last.index, die / 4)
    if (known < s.snapshot.index and die % 3 > 0)
      act(id, InstallSnapshot({ dest: dest, done: die % 5 > 0 }))
    else act(id, AppendEntries(
      { dest: dest, prevLogIndex: prev, count: upTo(0, s.log.last.index - prev, die / 1000) }))
  }

  action commit = {
    nondet id = leaderIds.oneOf()
    val s = servers.get(id)
    all {
      s.commitIndex < s.log.last.index,
      nondet i = (s.commitIndex + 1).to(s.log.last.index).oneOf()
      act(id, AdvanceCommitIndex(i)),
    }
  }

  /// Continues what a request to the leader has started.
  action continueRequest = {
    nondet id = leaderIds.oneOf()
    val s = servers.get(id)
    if (s.config().isJoint() and s.isConfigCommitted())
      act(id, ChangeConfiguration({ ...s.config(), oldVoters: Set() }))
    else if (not(s.mayLead())) act(id, StepDownRemoved)
    else if (s.pendingReads.length() > 0) {
      val read = s.pendingReads[0]
      act(id, if (read.round == s.round) StartRound(s.round + 1) else ConfirmRead(read.id))
    } else act(id, TimeoutNow)
  }

  action request = {
    nondet id = leaderIds.oneOf()
    nondet die = PERCENT.oneOf()
    val s = servers.get(id)
    if (die < 35) act(id, ClientRequest(if (die % 2 == 0) "a" else "b"))
    else if (die < 55) act(id, ReadIndex(readFloors.length()))
    else if (die < 65) {
      nondet follower = SERVERS.oneOf()
      act(follower, AskReadIndex({ id: readFloors.length(), dest: id }))
    } else if (die < 78) {
      nondet voters = SERVERS.powerset().oneOf()
      act(id, ChangeConfiguration(
        { voters: voters, oldVoters: s.config().voters, nonVoters: Set() }))
    } else if (die < 84)
      act(id, ChangeConfiguration({ ...s.config(), nonVoters: SERVERS.exclude(s.config().voters) }))
    else if (s.transferee != NIL) all { die < 90, act(id, AbortTransfer) }
    else {
      nondet target = SERVERS.oneOf()
      act(id, TransferLeadership(target))
    }
  }

  action runStateMachine = {
    nondet die = DICE.oneOf()
    nondet id = SERVERS.oneOf()
    val s = servers.get(id)
    if (s.lastApplied < s.commitIndex and die % 7 > 0)
      act(id, ApplyEntries(upTo(s.lastApplied + 1, s.commitIndex, die)))
    else if (s.confirmedReads.length() > 0) act(id, ServeRead(s.confirmedReads[0].id))
    else if (s.log.base.index < s.snapshot.index)
      act(id, CompactLog(upTo(s.log.base.index + 1, s.snapshot.index, die)))
    else all { die % 3 == 0, act(id, TakeSnapshot(upTo(s.snapshot.index + 1, s.lastApplied, die))) }
  }

  action disturb = {
    nondet id = SERVERS.oneOf()
    any { act(id, Restart), act(id, Timeout), act(id, StepDownWithoutQuorum(Set())) }
  }

  action step = {
    nondet die = PERCENT.oneOf()
    if (die < (if (stormy) 4 else 1)) disturb
    else any {
      deliver, deliver, deliver, writeToDisk, winElection, replaceLeader, commit, continueRequest,
      all { network.length() < 4, replicate },
      all { die < 35, request },
      all { die > 60, runStateMachine },
    }
  }

  // ---- Invariants ----
  // A step changes one server, so each invariant examines only what the last step can have changed.

  def reached(rule: str): bool = lastAction.rule == rule
  val actor = servers.get(lastAction.server)
  val logChanged =
    actor.log.last.index != previous.log.last.index or actor.log.last.term != previous.log.last.term
  val commitAdvanced = actor.commitIndex > previous.commitIndex

  /// At most one leader is elected in a term (Figure 3).
  val electionSafety = actor.isLeader() implies leaders.get(actor.currentTerm) == actor.id

  /// A leader never overwrites or deletes entries (Figure 3).
  val leaderAppendOnly = previous.isLeader() and actor.isLeader() implies
    actor.log.holds(previous.log.last.index, previous.log.last.term)

  /// Two logs with an entry of the same index and term are identical up to it (Figure 3).
  val logMatching = logChanged implies SERVERS.exclude(Set(actor.id)).forall(id => {
    val a = actor.log
    val b = servers.get(id).log
    val low = max(a.base.index, b.base.index)
    val high = min(a.last.index, b.last.index)
    val common = range(low, max(low, high + 1)).select(i => a.termAt(i) == b.termAt(i))
    common.length() > 0 implies {
      val top = common[common.length() - 1]
      common[0] == low and a.between(low, top) == b.between(low, top)
    }
  })

  /// An entry committed in a term is in the log of every leader of a later term (Figure 3).
  val leaderCompleteness = commitAdvanced or reached("becomeLeader") implies
    leaderIds.forall(id => {
      val s = servers.get(id)
      commitTerms.indices().forall(k =>
        commitTerms[k] < s.currentTerm implies s.log.holds(k + 1, committed.entries[k].term))
    })

  /// Servers agree on every committed entry and snapshot, so they apply the same ones (Figure 3).
  val stateMachineSafety = and {
    actor.log.base.index <= actor.snapshot.index,
    actor.snapshot.index <= actor.lastApplied,
    actor.lastApplied <= actor.commitIndex,
    actor.commitIndex <= actor.log.last.index,
    commitAdvanced or logChanged implies actor.log.between(actor.log.base.index, actor.commitIndex)
      == committed.between(actor.log.base.index, actor.commitIndex),
    actor.snapshot.index != previous.snapshot.index and actor.snapshot.index > 0 implies
      actor.snapshot == committed.prefixAt(actor.snapshot.index),
  }

  /// If all servers crashed, none that lacks a committed entry could win an election (§5.4).
  val commitDurability = commitAdvanced or reached("persist") implies SERVERS.forall(id => {
    val log = servers.get(id).disk.log
    val supporters = serversWhere(s => isUpToDate(log.last.index, log.last.term, s.disk.log))
    log.holds(committed.last.index, committed.last.term)
      or not(supporters.isQuorum(log.last.config))
  })

  /// A read sees every entry that was committed before it started (§8).
  val linearizableReads = match lastAction.input {
    | ServeRead(id) => actor.lastApplied >= readFloors[id]
    | ConfirmRead(id) => previous.pendingReads.select(r => r.id == id)[0].index >= readFloors[id]
    | _ => true
  }

  // ---- Witnesses: each must hold in some state of the search ----
  // check.mjs adds `reached(rule)` for every case that raft.qnt names.

  val witnessConflictingEntryReplaced = reached("acceptEntries")
    and not(actor.log.holds(previous.log.last.index, previous.log.last.term))
  val witnessEntriesLostInCrash = reached("restart")
    and actor.log.last.index < previous.log.last.index
  val witnessCommitBeforeLeaderWrite = reached("advanceCommitIndex")
    and not(actor.disk.log.holds(actor.commitIndex, actor.currentTerm))
  val witnessEarlierTermCommitted = reached("advanceCommitIndex")
    and actor.log.termAt(previous.commitIndex + 1) < actor.currentTerm
  val witnessElectionInJointConsensus = reached("becomeLeader") and actor.config().isJoint()
  val witnessNonVoterReplicates = reached("acceptEntries")
    and actor.config().nonVoters.contains(actor.id)
  val witnessTwoLeaders = reached("becomeLeader") and leaderIds.size() > 1
}
