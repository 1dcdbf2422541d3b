/**
 * The labs' generic key-value test (rows K1 to K17): three rounds in which clients work for five
 * seconds, optionally with partitions during a round and a restart of all servers after it.
 *
 * Clients pause briefly between calls, since the cost of a simulation grows with its events. Each
 * client is located at a server, so a partition also cuts it off from the other side.
 */
import { type Clerk, Clerks } from './clerks.js';
import { kvMachine } from './lab/kvMachine.js';
import { electionMs, type Lab } from './lab/lab.js';
import { assertThat } from './lab/scenarioFailed.js';
import type { Task } from './lab/task.js';
import { checkTokens, token } from './lab/tokens.js';
import type { Scenario } from './scenario.js';

const roundCount = 3;
const roundMs = 5_000;
/** Calls in flight at the end of a round must complete within this time, in ms. */
const settledWithinMs = 10_000;

/**
 * The labs limit the Raft state to 1,000 bytes, about ten of our entries. Segments are small,
 * because compaction deletes only whole segments and a restart loads all that remain.
 */
export const limitedLog = {
  settings: { snapshotAfterEntries: 10, trailingEntriesMax: 0 },
  segmentBytes: 2_048,
} as const;
/** Eight times the labs' limit, which is what their test tolerates. */
export const raftStateBytesMax = 8_000;

interface RoundOptions {
  readonly clients: number;
  readonly servers?: number;
  readonly unreliable?: boolean;
  /** Whether all servers are down for a second after each round. */
  readonly restarts?: boolean;
  readonly partitions?: boolean;
  /** Whether the log size is limited. If not, no snapshot may be taken. */
  readonly snapshots?: boolean;
  /** Whether clients use each other's keys. */
  readonly randomKeys?: boolean;
}

/** Creates one variant of the generic test. */
export function clerkRounds(row: string, name: string, options: RoundOptions): Scenario {
  const { servers = 5, unreliable = false, snapshots = false } = options;
  return {
    row,
    name,
    servers,
    unreliable,
    stateMachine: kvMachine,
    ...(snapshots && limitedLog),
    run: (lab) => runRounds(lab, options),
  };
}

function runRounds(lab: Lab, options: RoundOptions): void {
  const clerks = new Clerks(lab);
  const reader = clerks.clerk();
  const clients = Array.from({ length: options.clients }, () => clerks.clerk());
  for (let round = 0; round < roundCount; round++) {
    const appended = playRound(lab, options, clients);
    for (const client of clients.keys()) {
      const value = clerks.perform(reader.get(String(client)), settledWithinMs);
      if (options.randomKeys !== true) checkTokens(client, value, appended[client]!);
    }
    if (options.snapshots === true) lab.checkRaftState(raftStateBytesMax);
  }
  const { snapshots } = lab.applied;
  const isAsExpected = options.snapshots === true ? snapshots > 0 : snapshots === 0;
  assertThat(isAsExpected, `${snapshots} snapshots were taken`);
  clerks.checkHistory(options.randomKeys);
}

/** Runs one round. Returns the number of tokens that each client appended. */
function playRound(lab: Lab, options: RoundOptions, clients: readonly Clerk[]): readonly number[] {
  const appended = clients.map(() => 0);
  const round = { isOver: false };
  const workers = clients.map((clerk, client) =>
    lab.spawn(clientLoop(lab, options, { clerk, client, appended, round })),
  );
  if (options.partitions === true) lab.sleep(electionMs);
  const partitioners = options.partitions === true ? [lab.spawn(partitionLoop(lab, round))] : [];
  lab.sleep(roundMs);
  round.isOver = true;
  if (options.partitions === true) {
    lab.join(partitioners, 2 * electionMs);
    lab.heal();
    lab.sleep(electionMs);
  }
  if (options.restarts === true) {
    lab.crash(...lab.numbers);
    lab.sleep(electionMs);
    lab.restart(...lab.numbers);
  }
  lab.join(workers, settledWithinMs);
  return appended;
}

interface ClientState {
  readonly clerk: Clerk;
  readonly client: number;
  /** The number of tokens that each client has appended. */
  readonly appended: number[];
  readonly round: { readonly isOver: boolean };
}

function* clientLoop(
  lab: Lab,
  { clients, randomKeys = false }: RoundOptions,
  { clerk, client, appended, round }: ClientState,
): Task {
  let expected = '';
  if (!randomKeys) yield* clerk.put(String(client), expected);
  while (!round.isOver) {
    const key = String(randomKeys ? lab.draw(clients) : client);
    const next = token(client, appended[client]!);
    const drawn = lab.draw(1_000);
    if (drawn < 500) {
      yield* clerk.append(key, next);
      expected += next;
      appended[client]!++;
    } else if (randomKeys && drawn < 550) {
      yield* clerk.put(key, next);
      appended[client]!++;
    } else {
      const value = yield* clerk.get(key);
      const isExpected = randomKeys || value === expected;
      assertThat(isExpected, () => `client ${client} read ${value}, not ${expected}`);
    }
    yield lab.draw(5 * clients);
  }
}

/** Creates a new random partition about once a second. */
function* partitionLoop(lab: Lab, round: { readonly isOver: boolean }): Task {
  while (!round.isOver) {
    lab.partition(lab.numbers.filter(() => lab.draw(2) === 0));
    yield electionMs + lab.draw(200);
  }
}
