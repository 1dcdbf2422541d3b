/** The key-value store tests of the MIT 6.824 labs, which are scenarios K1 to K22. */

import { labElectionTimeoutMs } from '../../../protocols/labScenarios/lab/lab.js';
import { type Scenario, scenario } from '../../../protocols/labScenarios/lab/scenario.js';
import { assertThat } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../protocols/labScenarios/lab/task.js';
import { type Clerk, Clerks } from '../lab/clerks.js';
import { kvMachine } from '../lab/kvMachine.js';
import type { LabCluster } from '../lab/labCluster.js';
import { appendTokens, checkTokens, token } from '../lab/tokens.js';

const roundCount = 3;
const roundMs = 5_000;
/** Calls in flight at the end of a round must complete within this time, in ms. */
const settleTimeoutMs = 10_000;

/**
 * Settings that keep the log small. The labs limit the Raft state to 1,000 bytes, which is about
 * ten of our entries. Segments are small, because compaction deletes only whole segments, and a
 * restart loads every segment that remains.
 */
const smallLogSettings = {
  settings: { snapshotAfterEntries: 10, trailingEntriesMax: 0 },
  segmentBytes: 2_048,
} as const;
/**
 * The size limit of a server's Raft state. As in the labs, it is eight times the 1,000 bytes at
 * which a server should take a snapshot.
 */
const raftStateBytesMax = 8_000;

interface RoundOptions {
  readonly clients: number;
  readonly servers?: number;
  readonly unreliable?: boolean;
  /** Whether all servers are down for a second after each round. */
  readonly restarts?: boolean;
  readonly partitions?: boolean;
  /** Whether servers take snapshots to limit the log. If not, a snapshot fails the test. */
  readonly snapshots?: boolean;
  /** Whether clients use each other's keys. */
  readonly randomKeys?: boolean;
}

/**
 * Creates a variant of the labs' generic test. Clients work for three rounds of five seconds each.
 * The options can add partitions during each round, and a restart of all servers after each round.
 * Clients pause briefly between calls, since the cost of a simulation grows with its events.
 */
function roundsScenario(row: string, name: string, options: RoundOptions): Scenario<LabCluster> {
  const { servers = 5, unreliable = false, snapshots = false } = options;
  const settings = {
    servers,
    unreliable,
    stateMachine: kvMachine,
    ...(snapshots && smallLogSettings),
  };
  return scenario(row, name, settings, (lab) => runRounds(lab, options));
}

function runRounds(lab: LabCluster, options: RoundOptions): void {
  const clerks = new Clerks(lab);
  const reader = clerks.clerk();
  const clients = Array.from({ length: options.clients }, () => clerks.clerk());
  for (let round = 0; round < roundCount; round++) {
    const appendCounts = playRound(lab, options, clients);
    for (const client of clients.keys()) {
      const value = clerks.perform(reader.get(String(client)), settleTimeoutMs);
      if (options.randomKeys !== true) checkTokens(client, value, appendCounts[client]!);
    }
    if (options.snapshots === true) lab.checkRaftState(raftStateBytesMax);
  }
  const { snapshots } = lab.applied;
  const isAsExpected = options.snapshots === true ? snapshots > 0 : snapshots === 0;
  assertThat(isAsExpected, `${snapshots} snapshots were taken`);
  clerks.checkHistory(options.randomKeys);
}

/** Runs one round of calls and faults. Returns how many unique strings each client appended. */
function playRound(
  lab: LabCluster,
  options: RoundOptions,
  clients: readonly Clerk[],
): readonly number[] {
  const appended = clients.map(() => 0);
  const round = { isOver: false };
  const workers = clients.map((clerk, client) =>
    lab.spawn(clientLoop(lab, options, { clerk, client, appended, round })),
  );
  if (options.partitions === true) lab.sleep(labElectionTimeoutMs);
  const partitioners = options.partitions === true ? [lab.spawn(partitionLoop(lab, round))] : [];
  lab.sleep(roundMs);
  round.isOver = true;
  if (options.partitions === true) {
    lab.join(partitioners, 2 * labElectionTimeoutMs);
    lab.heal();
    lab.sleep(labElectionTimeoutMs);
  }
  if (options.restarts === true) {
    lab.crash(...lab.numbers);
    lab.sleep(labElectionTimeoutMs);
    lab.restart(...lab.numbers);
  }
  lab.join(workers, settleTimeoutMs);
  return appended;
}

interface ClientState {
  readonly clerk: Clerk;
  readonly client: number;
  readonly appended: number[];
  readonly round: { readonly isOver: boolean };
}

function* clientLoop(
  lab: LabCluster,
  { clients, randomKeys = false }: RoundOptions,
  { clerk, client, appended, round }: ClientState,
): Task {
  let expected = '';
  if (!randomKeys) yield* clerk.put(String(client), expected);
  while (!round.isOver) {
    const key = String(randomKeys ? lab.draw(clients) : client);
    const nextToken = token(client, appended[client]!);
    const randomValue = lab.draw(1_000);
    if (randomValue < 500) {
      yield* clerk.append(key, nextToken);
      expected += nextToken;
      appended[client]!++;
    } else if (randomKeys && randomValue < 550) {
      yield* clerk.put(key, nextToken);
      appended[client]!++;
    } else {
      const value = yield* clerk.get(key);
      const isExpected = randomKeys || value === expected;
      assertThat(isExpected, () => `client ${client} read ${value}, not ${expected}`);
    }
    yield lab.draw(5 * clients);
  }
}

/** Partitions the network at random about once a second, until the round is over. */
function* partitionLoop(lab: LabCluster, round: { readonly isOver: boolean }): Task {
  while (!round.isOver) {
    lab.partition(lab.numbers.filter(() => lab.draw(2) === 0));
    yield labElectionTimeoutMs + lab.draw(200);
  }
}

const threeServers = { servers: 3, stateMachine: kvMachine };
const fiveServers = { ...threeServers, servers: 5 };
const unreliableStore = { ...threeServers, unreliable: true };
const withSmallLog = { ...threeServers, ...smallLogSettings };

/** Tests that a thousand sequential appends complete within 33.3 s. */
const speedScenario = scenario<LabCluster>('K18', 'Speed', threeServers, runSpeedTest);
const speedWithSnapshots = scenario<LabCluster>(
  'K18B',
  'SpeedWithSnapshots',
  withSmallLog,
  runSpeedTest,
);

function runSpeedTest(lab: LabCluster): void {
  const clerks = new Clerks(lab);
  const clerk = clerks.clerk();
  clerks.perform(clerk.put('x', ''));
  const startMs = lab.nowMs;
  const appendTask = lab.spawn(appendTokens(clerk, 0, 'x', 1_000));
  lab.join([appendTask], 1_000 * (100 / 3));
  const tookMs = lab.nowMs - startMs;
  assertThat(tookMs <= 1_000 * (100 / 3), `a thousand appends took ${tookMs} ms`);
  checkTokens(0, clerks.perform(clerk.get('x')), 1_000);
  clerks.checkHistory();
}

/** Several clients append to one key over an unreliable network. Nothing is lost or duplicated. */
const unreliableOneKey = scenario<LabCluster>('K19', 'UnreliableOneKey', unreliableStore, (lab) => {
  const clerks = new Clerks(lab);
  const reader = clerks.clerk();
  clerks.perform(reader.put('k', ''));
  const clients = [0, 1, 2, 3, 4];
  const appendTask = clients.map((client) =>
    lab.spawn(appendTokens(clerks.clerk(), client, 'k', 10)),
  );
  lab.join(appendTask, 60_000);
  const value = clerks.perform(reader.get('k'));
  for (const client of clients) checkTokens(client, value, 10);
  const allTokens = clients.flatMap((client) => [...Array(10).keys()].map((i) => token(client, i)));
  assertThat(
    value?.length === allTokens.join('').length,
    'the value contains more than was appended',
  );
  clerks.checkHistory(true);
});

/** In a partition, the majority makes progress. Requests to the minority wait until it heals. */
const onePartition = scenario<LabCluster>('K20', 'OnePartition', fiveServers, (lab) => {
  const clerks = new Clerks(lab);
  clerks.perform(clerks.clerk().put('1', '13'));
  const leader = lab.checkOneLeader();
  const minority = [leader, lab.serverAfter(leader)];
  lab.partition(minority);
  const majorityClerk = clerks.clerk(lab.serverAfter(leader, 2));
  clerks.perform(majorityClerk.put('1', '14'));
  clerks.checkValue(majorityClerk, '1', '14');
  const putTask = lab.spawn(clerks.clerk(minority[0]).put('1', '15'));
  const getTask = lab.spawn(clerks.clerk(minority[1]).get('1'));
  lab.sleep(labElectionTimeoutMs);
  assertThat(!putTask.isOver && !getTask.isOver, 'the minority responded');
  clerks.checkValue(majorityClerk, '1', '14');
  clerks.perform(majorityClerk.put('1', '16'));
  clerks.checkValue(majorityClerk, '1', '16');
  assertThat(!putTask.isOver && !getTask.isOver, 'the minority responded');
  lab.heal();
  lab.sleep(labElectionTimeoutMs);
  lab.join([putTask, getTask], 3_000);
  clerks.checkValue(clerks.clerk(), '1', '15');
  clerks.checkHistory(true);
});

/** A server that was partitioned catches up by snapshot, and can then be part of a majority. */
const snapshotRpc = scenario<LabCluster>('K21', 'SnapshotRPC', withSmallLog, (lab) => {
  const clerks = new Clerks(lab);
  const clerk = clerks.clerk(0);
  clerks.perform(clerk.put('a', 'A'));
  clerks.checkValue(clerk, 'a', 'A');
  lab.partition([2]);
  for (let i = 0; i < 50; i++) clerks.perform(clerk.put(String(i), String(i)));
  lab.sleep(labElectionTimeoutMs);
  clerks.perform(clerk.put('b', 'B'));
  lab.checkRaftState(raftStateBytesMax);
  lab.partition([1]);
  clerks.perform(clerk.put('c', 'C'));
  clerks.perform(clerk.put('d', 'D'));
  const values = { a: 'A', b: 'B', 1: '1', 49: '49' };
  for (const [key, value] of Object.entries(values)) clerks.checkValue(clerk, key, value);
  lab.heal();
  clerks.perform(clerk.put('e', 'E'));
  const finalValues = { c: 'C', d: 'D', e: 'E', 1: '1' };
  for (const [key, value] of Object.entries(finalValues)) clerks.checkValue(clerk, key, value);
  clerks.checkHistory();
});

/** Tests that a snapshot's size depends on the store's contents, not on the number of writes. */
const snapshotSize = scenario<LabCluster>('K22', 'SnapshotSize', withSmallLog, (lab) => {
  const largest = { bytes: 0 };
  trackLargestSnapshot(lab, largest);
  const clerks = new Clerks(lab);
  const clerk = clerks.clerk();
  for (let i = 0; i < 200; i++) {
    for (const value of ['0', '1']) {
      clerks.perform(clerk.put('x', value));
      clerks.checkValue(clerk, 'x', value);
    }
  }
  lab.checkRaftState(raftStateBytesMax);
  assertThat(largest.bytes > 0 && largest.bytes <= 500, `a snapshot has ${largest.bytes} bytes`);
  clerks.checkHistory();
});

function trackLargestSnapshot(lab: LabCluster, largest: { bytes: number }): void {
  lab.checkOneLeader();
  for (const server of lab.numbers) {
    lab.actor(server)!.events$.subscribe((event) => {
      if (event.type === 'snapshotTaken') largest.bytes = Math.max(largest.bytes, event.bytes);
    });
  }
}

const restarts = true;
const partitions = true;
const unreliable = true;
const snapshots = true;
const allFaults = { unreliable, restarts, partitions };
const manyClients = { clients: 15, servers: 7, ...allFaults, randomKeys: true };

export const kvScenarios: readonly Scenario<LabCluster>[] = [
  roundsScenario('K1', 'Basic', { clients: 1 }),
  roundsScenario('K2', 'Concurrent', { clients: 5 }),
  roundsScenario('K3', 'Unreliable', { clients: 5, unreliable }),
  roundsScenario('K4', 'ManyPartitionsOneClient', { clients: 1, partitions }),
  roundsScenario('K5', 'ManyPartitionsManyClients', { clients: 5, partitions }),
  roundsScenario('K6', 'PersistOneClient', { clients: 1, restarts }),
  roundsScenario('K7', 'PersistConcurrent', { clients: 5, restarts }),
  roundsScenario('K8', 'PersistConcurrentUnreliable', { clients: 5, unreliable, restarts }),
  roundsScenario('K9', 'PersistPartition', { clients: 5, restarts, partitions }),
  roundsScenario('K10', 'PersistPartitionUnreliable', { clients: 5, ...allFaults }),
  roundsScenario('K11', 'PersistPartitionUnreliableLinearizable', manyClients),
  roundsScenario('K12', 'SnapshotRecover', { clients: 1, restarts, snapshots }),
  roundsScenario('K13', 'SnapshotRecoverManyClients', { clients: 20, restarts, snapshots }),
  roundsScenario('K14', 'SnapshotUnreliable', { clients: 5, unreliable, snapshots }),
  roundsScenario('K15', 'SnapshotUnreliableRecover', {
    clients: 5,
    unreliable,
    restarts,
    snapshots,
  }),
  roundsScenario('K16', 'SnapshotUnreliableRecoverConcurrentPartition', {
    clients: 5,
    ...allFaults,
    snapshots,
  }),
  roundsScenario('K17', 'SnapshotUnreliableRecoverConcurrentPartitionLinearizable', {
    ...manyClients,
    snapshots,
  }),
  speedScenario,
  speedWithSnapshots,
  unreliableOneKey,
  onePartition,
  snapshotRpc,
  snapshotSize,
];
