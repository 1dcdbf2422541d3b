/** The Raft tests of the MIT 6.824 labs, which are scenarios R1 to R28. */
import { type Lab, labElectionTimeoutMs } from '../lab/lab.js';
import { type Scenario, scenario } from '../lab/scenario.js';
import { assertThat } from '../lab/scenarioAssertions.js';
import type { Task } from '../lab/task.js';

/** A server takes a snapshot when the index of its next command is a multiple of this. */
const snapshotEvery = 10;
const raftStateBytesMax = 2_000;

/** The settings of the snapshot tests. A server keeps no log entries that its snapshot covers. */
const snapshotSettings = { servers: 3, snapshotEvery, settings: { trailingEntriesMax: 0 } };
const fiveUnreliableServers = { servers: 5, unreliable: true };
const figure8Iterations = 1_000;

export const raftScenarios: readonly Scenario<Lab>[] = [
  /** Tests that a leader is elected, and the term then stays the same. (The labs only warn.) */
  scenario('R1', 'InitialElection', { servers: 3 }, (lab) => {
    lab.checkOneLeader();
    lab.sleep(50);
    const term = lab.checkTerms();
    assertThat(term >= 1, `the term is ${term}`);
    lab.sleep(2 * labElectionTimeoutMs);
    assertThat(lab.checkTerms() === term, `the term was ${term}, and changed without a reason`);
    lab.checkOneLeader();
  }),

  /** Tests that a disconnected leader is replaced, and that no leader exists without a majority. */
  scenario('R2', 'ReElection', { servers: 3 }, (lab) => {
    const first = lab.checkOneLeader();
    lab.disconnect(first);
    lab.checkOneLeader();
    lab.connect(first);
    const second = checkOnlyLeader(lab);
    lab.disconnect(second, lab.serverAfter(second));
    lab.sleep(2 * labElectionTimeoutMs);
    lab.checkNoLeader();
    lab.connect(lab.serverAfter(second));
    lab.checkOneLeader();
    lab.connect(second);
    checkOnlyLeader(lab);
  }),

  /** Tests that there is a leader whenever a majority is connected. */
  scenario('R3', 'ManyElections', { servers: 7 }, (lab) => {
    lab.checkOneLeader();
    for (const _ of lab.rounds(9)) {
      const disconnected = [lab.draw(7), lab.draw(7), lab.draw(7)];
      lab.disconnect(...disconnected);
      lab.checkOneLeader();
      lab.connect(...disconnected);
    }
    lab.checkOneLeader();
  }),

  /** Tests that commands are committed at indexes 1, 2 and 3, each only after it is submitted. */
  scenario('R4', 'BasicAgree', { servers: 3 }, (lab) => {
    for (const index of [1, 2, 3]) {
      lab.checkUncommitted(index);
      agreeAt(lab, index, index * 100);
    }
  }),

  /** Tests that each command is sent to each follower only once, by counting the bytes sent. */
  scenario('R5', 'RPCBytes', { servers: 3 }, (lab) => {
    agreeAt(lab, 1, 99);
    const baseline = lab.sent.bytes;
    for (let index = 2; index <= 11; index++) agreeAt(lab, index, randomText(lab, 5_000));
    const bytes = lab.sent.bytes - baseline;
    assertThat(bytes <= 200_000, `ten commands of 5,000 bytes took ${bytes} bytes`);
  }),

  /** Tests that two of three servers can commit, and that a leader on its own cannot. */
  scenario('R6', 'FollowerFailure', { servers: 3 }, (lab) => {
    lab.agreeOn(101, 3);
    const leader = lab.checkOneLeader();
    lab.disconnect(lab.serverAfter(leader));
    lab.agreeOn(102, 2);
    lab.sleep(labElectionTimeoutMs);
    lab.agreeOn(103, 2);
    const lastLeader = lab.checkOneLeader();
    lab.disconnect(lab.serverAfter(lastLeader), lab.serverAfter(lastLeader, 2));
    const { index } = lab.startOrFail(lastLeader, 104);
    assertThat(index === 4, `the command went to ${index}, not 4`);
    lab.sleep(2 * labElectionTimeoutMs);
    lab.checkUncommitted(4);
  }),

  /** Like R6, but disconnects two successive leaders instead of followers. */
  scenario('R7', 'LeaderFailure', { servers: 3 }, (lab) => {
    lab.agreeOn(101, 3);
    lab.disconnect(lab.checkOneLeader());
    lab.agreeOn(102, 2);
    lab.sleep(labElectionTimeoutMs);
    lab.agreeOn(103, 2);
    lab.disconnect(lab.checkOneLeader());
    for (const server of lab.numbers) lab.start(server, 104);
    lab.sleep(2 * labElectionTimeoutMs);
    lab.checkUncommitted(4);
  }),

  /** Tests that a follower catches up after it reconnects. */
  scenario('R8', 'FailAgree', { servers: 3 }, (lab) => {
    lab.agreeOn(101, 3);
    const follower = lab.serverAfter(lab.checkOneLeader());
    lab.disconnect(follower);
    lab.agreeOn(102, 2);
    lab.agreeOn(103, 2);
    lab.sleep(labElectionTimeoutMs);
    lab.agreeOn(104, 2);
    lab.agreeOn(105, 2);
    lab.connect(follower);
    lab.agreeOn(106, 3, true);
    lab.sleep(labElectionTimeoutMs);
    lab.agreeOn(107, 3, true);
  }),

  /**
   * Tests that two of five servers cannot commit. Their entry may commit or be overwritten later.
   */
  scenario('R9', 'FailNoAgree', { servers: 5 }, (lab) => {
    lab.agreeOn(10, 5);
    const leader = lab.checkOneLeader();
    const disconnected = [1, 2, 3].map((offset) => lab.serverAfter(leader, offset));
    lab.disconnect(...disconnected);
    const { index } = lab.startOrFail(leader, 20);
    assertThat(index === 2, `the command went to ${index}, not 2`);
    lab.sleep(2 * labElectionTimeoutMs);
    lab.checkUncommitted(2);
    lab.connect(...disconnected);
    const next = lab.startOrFail(lab.checkOneLeader(), 30).index;
    assertThat(next === 2 || next === 3, `the command went to ${next}, not 2 or 3`);
    lab.agreeOn(1_000, 5, true);
  }),

  /** Tests that concurrent commands are all committed if the term does not change. */
  scenario('R10', 'ConcurrentStarts', { servers: 3 }, (lab) => {
    for (let attempt = 0; attempt < 5; attempt++) {
      if (attempt > 0) lab.sleep(3 * labElectionTimeoutMs);
      const leader = lab.checkOneLeader();
      const first = lab.start(leader, 1);
      if (first === undefined) continue;
      const accepted = [100, 101, 102, 103, 104].map((command) => lab.startOrFail(leader, command));
      const applied = accepted.map(({ index }) =>
        lab.waitUntilApplied(index, lab.servers, first.term),
      );
      if (lab.numbers.some((server) => lab.term(server) !== first.term)) continue;
      const missing = [100, 101, 102, 103, 104].filter((command) => !applied.includes(command));
      assertThat(missing.length === 0, `${missing.join(', ')} is not committed`);
      return;
    }
    assertThat(false, 'the term changed in every attempt');
  }),

  /** Tests that entries accepted by a disconnected leader are discarded when it rejoins. */
  scenario('R11', 'Rejoin', { servers: 3 }, (lab) => {
    lab.agreeOn(101, 3, true);
    const first = lab.checkOneLeader();
    lab.disconnect(first);
    for (const staleCommand of [102, 103, 104]) lab.startOrFail(first, staleCommand);
    lab.agreeOn(103, 2, true);
    const second = lab.checkOneLeader();
    lab.disconnect(second);
    lab.connect(first);
    lab.agreeOn(104, 2, true);
    lab.connect(second);
    lab.agreeOn(105, 3, true);
    // Without pre-votes, a returning server can depose a leader, whose command is then retried.
    const { commands } = lab.applied;
    const committed = lab.hasTighterChecks ? commands : [...new Set(commands)];
    assertThat(committed.join(' ') === '101 103 104 105', `committed: ${committed.join(' ')}`);
  }),

  /** Tests that logs which diverge by many entries over several terms converge quickly. */
  scenario('R12', 'Backup', { servers: 5 }, (lab) => {
    agreeRepeatedly(lab, 1, 5);
    const first = lab.checkOneLeader();
    const [follower, ...others] = [1, 2, 3, 4].map((offset) => lab.serverAfter(first, offset));
    lab.disconnect(...others);
    submitUncommittable(lab, first, 50);
    lab.sleep(500);
    lab.disconnect(first, follower!);
    lab.connect(...others);
    agreeRepeatedly(lab, 50, 3);
    const second = lab.checkOneLeader();
    const cutOffServer = others.find((server) => server !== second)!;
    lab.disconnect(cutOffServer);
    submitUncommittable(lab, second, 50);
    lab.sleep(500);
    lab.disconnect(...lab.numbers);
    lab.connect(first, follower!, cutOffServer);
    agreeRepeatedly(lab, 50, 3);
    lab.connect(...lab.numbers);
    agreeRepeatedly(lab, 1, 5);
  }),

  /**
   * Tests that elections, agreement and an idle cluster need few messages. As in the labs, a
   * request and its response count as one RPC, except in the tighter agreement check, where they
   * count as two. The labs expect ten heartbeats a second to each follower; our default of twenty
   * is still within their limit.
   */
  scenario('R13', 'Count', { servers: 3 }, (lab) => {
    lab.checkOneLeader();
    const { rpcs } = lab;
    assertThat(rpcs >= 1 && rpcs <= 30, `an election took ${rpcs} RPCs`);
    assertThat(agreeInOneTerm(lab), 'the term changed in every attempt');
    const baseline = lab.rpcs;
    lab.sleep(labElectionTimeoutMs);
    const idleRpcCount = lab.rpcs - baseline;
    assertThat(idleRpcCount <= 60, `a second of idleness took ${idleRpcCount} RPCs`);
  }),

  /**
   * Tests that committed entries survive restarts. First all servers restart, then only the leader.
   * Then a leader and a follower in turn stay down while an entry is committed.
   */
  scenario('R14', 'Persist1', { servers: 3 }, (lab) => {
    lab.agreeOn(11, 3, true);
    lab.crash(...lab.numbers);
    lab.restart(...lab.numbers);
    lab.agreeOn(12, 3, true);
    const first = lab.checkOneLeader();
    lab.crash(first);
    lab.restart(first);
    lab.agreeOn(13, 3, true);
    const second = lab.checkOneLeader();
    lab.crash(second);
    lab.agreeOn(14, 2, true);
    lab.restart(second);
    const applied = lab.waitUntilApplied(4, 3);
    assertThat(applied === 14, `${String(applied)} is at 4, not 14`);
    const follower = lab.serverAfter(lab.checkOneLeader());
    lab.crash(follower);
    lab.agreeOn(15, 2, true);
    lab.restart(follower);
    lab.agreeOn(16, 3, true);
  }),

  /** Tests that committed entries survive when two majorities that share one server take turns. */
  scenario('R15', 'Persist2', { servers: 5 }, (lab) => {
    let command = 10;
    for (const _ of lab.rounds(5)) {
      lab.agreeOn(++command, 5, true);
      const leader = lab.checkOneLeader();
      const [a, b, c, d] = [1, 2, 3, 4].map((offset) => lab.serverAfter(leader, offset));
      lab.crash(a!, b!);
      lab.agreeOn(++command, 3, true);
      lab.crash(leader, c!, d!);
      lab.restart(a!, b!);
      lab.sleep(labElectionTimeoutMs);
      lab.restart(c!);
      lab.agreeOn(++command, 3, true);
      lab.restart(d!, leader);
    }
    lab.agreeOn(1_000, 5, true);
  }),

  /** Tests that, after restarts, the server with the longer log wins the election. */
  scenario('R16', 'Persist3', { servers: 3 }, (lab) => {
    lab.agreeOn(101, 3, true);
    const leader = lab.checkOneLeader();
    const [other, disconnected] = [lab.serverAfter(leader), lab.serverAfter(leader, 2)];
    lab.disconnect(disconnected);
    lab.agreeOn(102, 2, true);
    lab.crash(leader, other);
    lab.connect(disconnected);
    lab.restart(leader);
    lab.agreeOn(103, 2, true);
    lab.restart(other);
    lab.agreeOn(104, 3, true);
  }),

  /** Tests that committed entries survive repeated leader crashes (Figure 8 of the Raft paper). */
  scenario('R17', 'Figure8', { servers: 5 }, (lab) => {
    lab.agreeOn(lab.draw(10_000), 1, true);
    for (const _ of lab.rounds(figure8Iterations)) {
      const leader = submitEverywhere(lab);
      lab.sleep(pauseMs(lab));
      if (leader !== undefined) lab.crash(leader);
      const serverToRestore = lab.draw(5);
      if (lab.numbers.filter((server) => lab.isUp(server)).length < 3) lab.restart(serverToRestore);
    }
    lab.restart(...lab.numbers);
    lab.agreeOn(lab.draw(10_000), 5, true);
  }),

  /** Tests that servers agree after rounds of five concurrent commands on an unreliable network. */
  scenario('R18', 'UnreliableAgree', fiveUnreliableServers, (lab) => {
    const backgroundTasks = [];
    for (const i of lab.rounds(49)) {
      const round = i + 1;
      for (const j of [0, 1, 2, 3])
        backgroundTasks.push(lab.spawn(lab.agreementTask(100 * round + j, 1, true)));
      lab.agreeOn(round, 1, true);
    }
    lab.setUnreliable(false);
    lab.join(backgroundTasks, 15_000);
    lab.agreeOn(100, 5, true);
  }),

  /** Tests agreement while leaders are often disconnected and the network reorders responses. */
  scenario('R19', 'Figure8Unreliable', fiveUnreliableServers, (lab) => {
    lab.agreeOn(lab.draw(10_000), 1, true);
    for (const i of lab.rounds(figure8Iterations)) {
      if (i === 200) lab.setReordering(true);
      const leader = submitEverywhere(lab);
      lab.sleep(pauseMs(lab));
      if (leader !== undefined && lab.isConnected(leader) && lab.draw(1_000) < 500)
        lab.disconnect(leader);
      const serverToRestore = lab.draw(5);
      const connected = lab.numbers.filter((server) => lab.isConnected(server));
      if (connected.length < 3) lab.connect(serverToRestore);
    }
    lab.connect(...lab.numbers);
    lab.agreeOn(lab.draw(10_000), 5, true);
  }),

  /** Tests that acknowledged commands survive random crashes, partitions and restarts. */
  scenario('R20', 'ReliableChurn', { servers: 5 }, runChurnTest),
  scenario('R21', 'UnreliableChurn', fiveUnreliableServers, runChurnTest),

  /** Tests that snapshots keep the log short. */
  snapshotScenario('R22', 'SnapshotBasic', 'none'),

  /** Tests that a server that was disconnected catches up by snapshot. */
  snapshotScenario('R23', 'SnapshotInstall', 'cut'),
  snapshotScenario('R24', 'SnapshotInstallUnreliable', 'cut', true),

  /** Tests that a server that was down catches up by snapshot. */
  snapshotScenario('R25', 'SnapshotInstallCrash', 'crash'),
  snapshotScenario('R26', 'SnapshotInstallUnCrash', 'crash', true),

  /** Tests that no snapshot or entry is lost when all servers crash. */
  scenario('R27', 'SnapshotAllCrash', snapshotSettings, (lab) => {
    agreeOnRandomCommand(lab, 3);
    for (const _ of lab.rounds(5)) {
      agreeRepeatedly(lab, randomCommandCount(lab), 3);
      const baseline = agreeOnRandomCommand(lab, 3);
      lab.crash(...lab.numbers);
      lab.restart(...lab.numbers);
      const laterIndex = agreeOnRandomCommand(lab, 3);
      assertThat(laterIndex >= baseline + 1, `index ${laterIndex} was assigned after ${baseline}`);
    }
  }),

  /** Tests that a restarted server keeps its snapshot when it persists further entries. */
  scenario('R28', 'SnapshotInit', snapshotSettings, (lab) => {
    for (const _ of lab.rounds(1 + snapshotEvery + 1)) agreeOnRandomCommand(lab, 3);
    for (const _ of lab.rounds(2)) {
      lab.crash(...lab.numbers);
      lab.restart(...lab.numbers);
      agreeOnRandomCommand(lab, 3);
    }
  }),
];

/** Asserts that exactly one connected server considers itself leader, in any term. */
function checkOnlyLeader(lab: Lab): number {
  const leader = lab.checkOneLeader();
  assertThat(lab.leaders.length === 1, `${lab.leaders.length} servers consider themselves leader`);
  return leader;
}

/** Submits 12 commands and checks the message count. Returns false if the term kept changing. */
function agreeInOneTerm(lab: Lab): boolean {
  const count = () => (lab.hasTighterChecks ? lab.sent.messages : lab.rpcs);
  for (let attempt = 0; attempt < 5; attempt++) {
    if (attempt > 0) lab.sleep(3 * labElectionTimeoutMs);
    const leader = lab.checkOneLeader();
    const baseline = count();
    const first = lab.start(leader, 1);
    if (first === undefined) continue;
    const commands = Array.from({ length: 11 }, () => lab.draw(2 ** 31));
    const accepted = commands.map((command) => lab.start(leader, command));
    if (accepted.some((position) => position === undefined || position.term !== first.term))
      continue;
    for (let i = 0; i < 10; i++) {
      const { index } = accepted[i]!;
      assertThat(index === first.index + 1 + i, `command ${i} was put at ${index}`);
      const applied = lab.waitUntilApplied(index, lab.servers, first.term);
      if (applied === undefined) break;
      assertThat(applied === commands[i], `another command is at ${index}`);
    }
    if (lab.numbers.some((server) => lab.term(server) !== first.term)) continue;
    const messages = count() - baseline;
    assertThat(messages <= (10 + 1 + 3) * 3, `twelve commands took ${messages} messages`);
    return true;
  }
  return false;
}

/** Asserts that all servers agree on the command at `index`, without a retry. */
function agreeAt(lab: Lab, index: number, command: unknown): void {
  const actualIndex = lab.agreeOn(command, lab.servers);
  assertThat(actualIndex === index, `a command went to ${actualIndex}, not ${index}`);
}

function randomText(lab: Lab, length: number): string {
  let text = '';
  while (text.length < length) text += lab.draw(2 ** 32).toString(36);
  return text.slice(0, length);
}

function agreeRepeatedly(lab: Lab, count: number, servers: number): void {
  agreeOnRandomCommand(lab, servers);
  for (const _ of lab.rounds(count - 1)) agreeOnRandomCommand(lab, servers);
}

/** Submits commands to a leader that cannot commit them. */
function submitUncommittable(lab: Lab, leader: number, count: number): void {
  for (const _ of lab.rounds(count)) lab.startOrFail(leader, lab.draw(2 ** 31));
}

/** Submits a command to all servers. Returns the last server that accepted it, if any. */
function submitEverywhere(lab: Lab): number | undefined {
  const command = lab.draw(10_000);
  return lab.numbers.filter((server) => lab.start(server, command) !== undefined).pop();
}

/** Returns a random pause: usually a few ms, but one time in ten up to half an election timeout. */
function pauseMs(lab: Lab): number {
  return lab.draw(1_000) < 100 ? lab.draw(500) : lab.draw(13);
}

function runChurnTest(lab: Lab): void {
  const committed: number[] = [];
  const load = { isOver: false };
  const clients = [0, 1, 2].map((client) => lab.spawn(submitLoop(lab, client, committed, load)));
  for (const _ of lab.rounds(20)) {
    if (lab.draw(1_000) < 200) lab.disconnect(lab.draw(5));
    if (lab.draw(1_000) < 500) lab.restart(lab.draw(5));
    if (lab.draw(1_000) < 200) lab.crash(lab.draw(5));
    lab.sleep(700);
  }
  lab.sleep(labElectionTimeoutMs);
  lab.setUnreliable(false);
  lab.restart(...lab.numbers);
  load.isOver = true;
  lab.join(clients, labElectionTimeoutMs);
  lab.sleep(labElectionTimeoutMs);
  const last = lab.agreeOn(lab.draw(2 ** 31), 5, true);
  assertThat(lab.applied.serversAt(last) === 5, 'a server has not applied all commands');
  const finalCommands = new Set(lab.applied.commands.slice(0, last));
  const lostCommands = committed.filter((command) => !finalCommands.has(command));
  if (lab.keptRounds === undefined)
    assertThat(committed.length > 0, 'no client has seen anything committed');
  assertThat(
    lostCommands.length === 0,
    `${lostCommands.length} of ${committed.length} committed commands are lost`,
  );
}

/**
 * Repeatedly submits a random command to all servers, and polls the index at which the command was
 * accepted. If the command is applied at that index, adds it to `committed`.
 */
function* submitLoop(
  lab: Lab,
  client: number,
  committed: number[],
  load: { isOver: boolean },
): Task {
  let previousIndex: number | undefined;
  while (!load.isOver) {
    const startMs = lab.nowMs;
    const command = lab.draw(2 ** 31);
    const accepted = lab.numbers.map((server) => lab.start(server, command));
    const index = accepted.findLast((position) => position !== undefined)?.index;
    if (index === undefined) {
      yield 79 + client * 17;
      continue;
    }
    // If `start` is slow or repeats an index, each index may be applied, so nothing below waits.
    if (lab.nowMs > startMs || index === previousIndex) yield 10;
    previousIndex = index;
    for (const ms of [10, 20, 50, 100, 200]) {
      if (lab.applied.serversAt(index) > 0) {
        if (lab.applied.commandAt(index) === command) committed.push(command);
        break;
      }
      yield ms;
    }
  }
}

type VictimFault = 'none' | 'cut' | 'crash';

function snapshotScenario(row: string, name: string, fault: VictimFault, unreliable = false) {
  return scenario<Lab>(row, name, { ...snapshotSettings, unreliable }, (lab) => {
    agreeOnRandomCommand(lab, 3);
    let leader = lab.checkOneLeader();
    for (const i of lab.rounds(30)) {
      runSnapshotIteration(lab, leader, i, fault);
      if (fault !== 'none') leader = lab.checkOneLeader();
    }
    if (lab.applied.commands.length > 2 * snapshotEvery)
      assertThat(lab.applied.snapshots > 0, 'no snapshot was taken');
  });
}

/**
 * Runs one iteration of a snapshot test: applies `fault` to a follower, and submits commands to the
 * leader. In every third iteration, the leader gets the fault and the follower gets the commands.
 */
function runSnapshotIteration(lab: Lab, leader: number, i: number, fault: VictimFault): void {
  const isLeaderVictim = i % 3 === 1;
  const other = lab.serverAfter(leader);
  const victim = isLeaderVictim ? leader : other;
  const sender = isLeaderVictim ? other : leader;
  if (fault === 'cut') lab.disconnect(victim);
  if (fault === 'crash') lab.crash(victim);
  if (fault !== 'none') agreeOnRandomCommand(lab, 2);
  const count = randomCommandCount(lab);
  for (let j = 0; j < count; j++) lab.start(sender, lab.draw(2 ** 31));
  agreeOnRandomCommand(lab, fault === 'none' ? 3 : 2);
  lab.checkRaftState(raftStateBytesMax - 1);
  if (fault === 'none') return;
  lab.restart(victim);
  agreeOnRandomCommand(lab, 3);
}

function agreeOnRandomCommand(lab: Lab, servers: number): number {
  return lab.agreeOn(lab.draw(2 ** 31), servers, true);
}

function randomCommandCount(lab: Lab): number {
  return snapshotEvery / 2 + lab.draw(snapshotEvery);
}
