/** What the workloads and faults of the search `cluster` share. See `clusterSearch.ts`. */

import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import type { ActorConnection } from '../../../../services/replicated/client/followChanges.js';
import type { Client } from '../../../../services/replicated/clientTypes.js';
import type { Instances } from '../../../../services/replicated/instances.js';
import {
  type Definition,
  definitionOf,
  type Replicated,
  replicate,
  unnamedSiblingsOption,
} from '../../../../services/replicated/replicate.js';
import {
  type ActivityWorkerOptions,
  startWorker,
} from '../../../../services/replicated/server/client/nodeWorker.js';
import type { OldInstance } from '../../../../services/replicated/step/machineVersions.js';
import type { GroupsLaw } from '../../../../sim/groups/groupsLaw.js';
import type { LimitOverrides } from '../../../../testSupport/actorProbes/limitOverrides.js';
import type { Dice } from '../../../../testSupport/runs/dice.js';
import { check, type Violated } from '../../../../testSupport/runs/programChecks.js';
import type { HostCluster, Process } from './hostCluster.js';

/** Faults begin within this time from the start of the workloads, in ms. */
export const faultPhaseMs = 2_500;

const burstIntervalMs = 300;

/** A Redis request takes a few ms. So that faults meet some, both come in the same bursts. */
export function nearBurst(dice: Dice, ms: number): number {
  return ms - (ms % burstIntervalMs) + dice.between(0, 20);
}

export interface World {
  readonly cluster: HostCluster;
  /** The client of `connect`, which all workloads share. A run of the store has none. */
  readonly client: Client;
  /** The same client. Its calls outlast the faults, and wait while a fault fills the memory. */
  readonly connection: ActorConnection;
  readonly faults: {
    /** Records a fault that begins at this moment. */
    add(durationMs: number): void;
    /** Whether a fault may have disturbed the cluster in this period. By default it ends now. */
    explain(fromMs: number, toMs?: number): boolean;
  };
  /** False if nothing disturbs the run, so that no event or attempt may be lost. */
  readonly hasFaults: boolean;
  /** Resolves when the last fault has ended. */
  readonly healed: Promise<unknown>;
  /** Resolves when the fault `deploy` begins, which is the time to start new workers. */
  readonly deploying: Promise<void>;
  readonly dice: Dice;
  readonly below: (bound: number) => number;
  readonly sleep: (ms: number) => Promise<void>;
  /** Returns the machines of all workloads, as a client or a worker has them. */
  readonly codeOf: (edition: number) => Replicated<any>;
  /** Restarts processes at once with an edition of the code. */
  readonly install: (edition: number, processes: readonly number[]) => Promise<unknown>;
  /** Counts a situation that must sometimes occur. */
  readonly reach: (situation: string) => void;
  /** Ends the run with a violation, for a callback that cannot throw it. */
  readonly fail: (violation: Violated) => void;
}

/** Concurrent programs, with their machines unless they use the store. */
export interface Workload {
  /** Returns the machines of an edition. All processes start with edition 0. */
  readonly code?: (edition: number, process?: Process) => Replicated<any>;
  /** The programs by name. One that throws or hangs has violated the invariant of that name. */
  readonly programs: Readonly<Record<string, (world: World) => Promise<void>>>;
  /** These limits hold for the other workloads of the run too. */
  readonly limits?: LimitOverrides;
  /** The memory of each process for its data, in bytes. */
  readonly dataBytes?: number;
  /** Whether clients and groups use the shipped client, and not the simulator's impatient port. */
  readonly usesShippedClient?: true;
  /** Invariants that see each server after every entry. */
  readonly laws?: readonly GroupsLaw[];
  /** Called with each new state machine, before the host wraps it. */
  readonly onCreate?: (server: Instances) => void;
  readonly onStart?: (process: Process) => void;
  readonly onLead?: (process: Process, context: LeaderContext<any>) => void;
  /** Called whenever a server applies a command to its instances. */
  readonly onApply?: (command: any, entry: AppliedEntry) => void;
  /** Returns lines that help to understand a failure. */
  readonly describe?: () => readonly string[];
}

/** The outcomes of an event that is rejected for good, and of one that may be sent again. */
export const refused = 'RAFT_APPLY_THREW done';
export const postponed = 'RAFT_APPLY_THREW notDone';

export const isIncreasing = (numbers: readonly number[]): boolean =>
  numbers.every((number, n) => n === 0 || numbers[n - 1]! < number);

export async function until(
  { sleep }: World,
  isTrue: () => Promise<boolean> | boolean,
  what: string,
): Promise<void> {
  for (let polls = 0; !(await isTrue()); polls++) {
    check(polls < 200, `it never happens that ${what}`);
    await sleep(Math.min(5 * 2 ** polls, 150));
  }
}

/** Repeats a call after the last fault until it succeeds. */
export async function succeedAfterFaults(
  { cluster, healed }: World,
  succeeds: () => Promise<boolean>,
): Promise<void> {
  await healed;
  await cluster.until('Calls Succeed After Faults', async () =>
    (await succeeds()) ? undefined : 'every call fails',
  );
}

/** Starts a worker. `cut` loses all its requests, and `mute` its commands. Its attempts go on. */
export async function spawnWorker(
  { cluster }: World,
  machines: Replicated<any>,
  options: ActivityWorkerOptions,
): Promise<{ readonly id: string; stop(): Promise<void>; cut(): void; mute(): void }> {
  let [isConnected, isMuted] = [true, false];
  const connection = cluster.connect(
    () => true,
    () => isConnected,
    () => isMuted,
  );
  const worker = startWorker(machines, connection, { ...options, log() {} });
  await worker.ready;
  return {
    id: worker.id,
    stop: () => worker.stop(),
    cut: () => void (isConnected = false),
    mute: () => void (isMuted = true),
  };
}

const optionsByMachine = [
  ...(['input', 'create', 'indexes', 'feeds', 'storedAs', 'history'] as const),
  ...(['finalKeptMs', 'migratePayloads'] as const),
];

/** Joins the machines of several workloads. Each machine keeps its options and its callbacks. */
export function joinCode(parts: readonly Replicated<any>[], more: object = {}): Replicated<any> {
  const definitions = parts.map(definitionOf);
  const joined = (read: (it: Definition) => unknown): any =>
    Object.fromEntries(definitions.flatMap((it) => Object.entries(read(it) ?? {})));
  const optionsOf = (machine: string) => definitions.find((it) => machine in it.machines)?.options;
  const options = joined((it) => it.options);
  for (const name of parts.length > 1 ? optionsByMachine : [])
    options[name] &&= joined((it) => it.options[name]);
  options.before &&= joinCode(parts.map((it) => definitionOf(it).options.before ?? it));
  options.migrate &&= (old: OldInstance, from: number) =>
    optionsOf(old.machine)?.migrate?.(old, from) ?? old;
  options.onActionError = (error: unknown, name: { machine: string; key: string }) =>
    optionsOf(name.machine)?.onActionError?.(error, name);
  return replicate(
    joined((it) => it.machines),
    // Each part has been checked with its own options.
    { ...options, ...more, [unnamedSiblingsOption]: true },
  );
}
