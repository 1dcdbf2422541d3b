/** What the programs of `clientSearch.ts` share. */
import type { MakeStateMachine } from '../../../actors/applying/stateMachine.js';
import type { RaftError } from '../../../actors/raftError.js';
import type { ActorConnection } from '../../../services/replicated/changes/followChanges.js';
import type { Instances } from '../../../services/replicated/instances.js';
import type { Replicated } from '../../../services/replicated/replicate.js';
import { startWorker } from '../../../services/replicated/server/client/nodeWorker.js';
import { toStored } from '../../../services/replicated/state/commandCodec.js';
import type { TestCluster } from '../../../testing/createTestCluster.js';
import type { Dice } from '../runs/dice.js';
import type { LimitOverrides } from './limitOverrides.js';
import { differenceOf } from './nodeDifference.js';

export const faultPhaseMs = 2_500;
/** A call with these options outlasts the faults, so it has a known outcome. */
export const patient = { timeoutMs: 30_000 };

/** How long after its end a fault can still cause an election or delay a call, in ms. */
const recoveryMs = 1_500;

/** The times of the faults so far. */
export class FaultTimes {
  /** Whether the programs have started. The first election needs no cause. */
  hasBegun = false;
  readonly #nowMs: () => number;
  readonly #periods: (readonly [fromMs: number, toMs: number])[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Records a fault that begins at this moment. */
  add(durationMs: number): void {
    this.#periods.push([this.#nowMs(), this.#nowMs() + durationMs + recoveryMs]);
  }

  /** Whether a fault may have disturbed the cluster in this period. */
  explain(fromMs: number, toMs = this.#nowMs()): boolean {
    return this.#periods.some(([beginMs, endMs]) => beginMs <= toMs && fromMs <= endMs);
  }
}

export interface World {
  readonly cluster: TestCluster<any, any, any, any>;
  /** A connection whose calls outlast the faults. */
  readonly connection: ActorConnection;
  /** The state machine of each server's latest start. */
  readonly servers: Map<string, Instances>;
  readonly faults: FaultTimes;
  /** Whether the search injects faults into this run. */
  readonly hasFaults: boolean;
  readonly dice: Dice;
  readonly below: (bound: number) => number;
  readonly sleep: (ms: number) => Promise<void>;
  readonly handOver: (to: string) => void;
  /** Ends the run with a violation, for a callback that cannot throw it. */
  readonly fail: (violation: Violated) => void;
}

/** A state machine, and the programs that use it concurrently. */
export interface ClientScenario {
  readonly stateMachine: MakeStateMachine<any, any, any, any>;
  /** The programs by name. One that throws or hangs has violated the invariant of that name. */
  readonly programs: Readonly<Record<string, (world: World) => Promise<void>>>;
  readonly limits?: LimitOverrides;
  /** Global variables that are replaced during the run. */
  readonly globals?: object;
  /** Set by a scenario that injects its own faults: the size of its cluster. */
  readonly servers?: number | undefined;
}

/** Lets a program report another invariant than its own. */
export class Violated extends Error {
  constructor(law: string, detail: string) {
    super(`${law}: ${detail}`);
  }
}

export function patientConnection(cluster: World['cluster']): ActorConnection {
  return {
    clock: cluster.clock,
    execute: (command, options) => cluster.execute(command, { ...options, ...patient }),
    query: (query, options) => cluster.query(query, { ...options, ...patient }),
    watch: (query, options) => cluster.watch(query, options),
  };
}

/** Throws unless the values are deeply equal. `law` defaults to the invariant of the program. */
export function checkEqual(what: string, actual: unknown, expected: unknown, law?: string): void {
  const difference = differenceOf(what, actual, expected);
  if (difference === undefined) return;
  throw law === undefined ? new Error(difference) : new Violated(law, difference);
}

/** Resolves with `applied`, or with the code and the outcome of the call's error. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'applied',
    ({ name, code, outcome }: RaftError) => (code === undefined ? name : `${code} ${outcome}`),
  );
}

/** The outcomes of an event that is rejected for good, and of one that may be sent again. */
export const [refused, postponed] = ['RAFT_APPLY_THREW done', 'RAFT_APPLY_THREW notDone'];

export function check(isTrue: boolean, problem: string, ...values: readonly unknown[]): void {
  if (!isTrue)
    throw new Error(`${problem} ${values.map((item) => JSON.stringify(item)).join(' ')}`);
}

export async function until(
  { sleep }: World,
  isTrue: () => Promise<boolean> | boolean,
  what: string,
) {
  for (let polls = 0; !(await isTrue()); polls++) {
    check(polls < 100, `it never happens that ${what}`);
    await sleep(Math.min(5 * 2 ** polls, 150));
  }
}

export const isRejected = (call: Promise<unknown>) =>
  call.then(
    () => false,
    () => true,
  );

export const isIncreasing = (numbers: readonly number[]) =>
  numbers.every((number, n) => n === 0 || numbers[n - 1]! < number);

/** Restarts servers at once, so that they get the code that their scenario has for them. */
export async function restart(
  { cluster, faults, sleep }: World,
  ids: readonly string[],
): Promise<void> {
  faults.add(1);
  for (const id of ids) cluster.crash(id);
  await sleep(1);
  for (const id of ids) cluster.restart(id);
}

/** Starts the log at version 1, as if the newer version had been deployed afterwards. */
export function fromFirstVersion(
  machines: ClientScenario['stateMachine'],
): ClientScenario['stateMachine'] {
  return (id, surroundings) => {
    const machine = machines(id, surroundings);
    const entry = { index: 0, term: 0, at: 0, random: () => 0 };
    machine.apply(toStored({ kind: 'upgrade', release: 1 }), entry);
    return machine;
  };
}

/** Starts a worker. After `cut`, its commands are lost, and its attempts still run. */
export async function spawnWorker(
  { connection }: World,
  machines: Replicated<any>,
  options: object,
) {
  let isCut = false;
  const execute: ActorConnection['execute'] = (command) =>
    isCut ? new Promise(() => {}) : connection.execute(command);
  const worker = startWorker(machines, { ...connection, execute }, { ...options, log: () => {} });
  await worker.ready;
  return { ...worker, cut: (): void => void (isCut = true) };
}
