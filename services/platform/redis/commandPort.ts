/**
 * The interface through which the Redis front end reaches the cluster. Commands go into the log,
 * queries read the state, and every call completes exactly once. `commandPortContract` tests
 * implementations.
 */

import { RequestTimer } from '../../../actors/observing/requestTimer.js';
import type { Clock } from '../../../actors/time/clock.js';
import type { RequestOutcome } from '../../../machines/state/outcome.js';
import { firstQueryOpcode } from './protocol/commandEncoding.js';
import type { SlotMap } from './slotMap.js';
import type { SlowLog } from './slowLog.js';

export interface CommandPort {
  /**
   * Appends a command to the log. `done` receives the state machine's result once the command is
   * applied, or the reason for a failure. Commands take effect in the order of the calls, unless
   * they come from different connections. Any object may identify a connection.
   */
  execute(command: Uint8Array, done: OnOutcome, connection?: object): void;
  /**
   * Like `execute`, but the result survives a change of leader, and the command may overtake
   * earlier ones. It must have keys, all in one group. Keys in several groups yield `crossSlot`.
   */
  executeOnce?(command: Uint8Array, done: OnOutcome): void;
  /**
   * Performs a linearizable read, which sees every write acknowledged before this call.
   * `whenWritable` provides backpressure. The port passes a callback to `whenWritable`, and does
   * not compute a long result until that callback is run.
   */
  query(query: Uint8Array, done: OnOutcome, whenWritable?: (run: () => void) => void): void;
  /**
   * Evaluates a query on this process's state, which may be stale. Returns undefined unless all of
   * the query's keys belong to a single group that this process hosts.
   */
  peek?(query: Uint8Array): Uint8Array | undefined;
  /**
   * Fields for INFO: id, role, leader, term, commit index and so on. `keys` and `expires`, if
   * present, also fill its Keyspace section.
   */
  status(): Readonly<Record<string, string | number>>;
  /** This server's wall clock (ms), for TIME, TTL and CLIENT LIST. */
  wallMs(): number;
  /** The total time that this process's state machines have worked, in ms. */
  workMs?(): number;
  /** Called while a large request arrives, so that the server can send overdue heartbeats. */
  sendOverdueHeartbeats?(): void;
  /** Registers a listener for unexpected exceptions that cannot be attributed to a request. */
  whenUnexpected?(listener: (error: unknown) => void): void;
  /** Memory use and limit. If absent, there is no limit. */
  readonly memory?: DataMemory | undefined;
  readonly slowLog?: SlowLog | undefined;
  /** Returns the scripts that this process's servers are running in slices: one for each group. */
  runningScripts?(): readonly RunningScript[];
  /** Implements the RAFTCHART commands. If absent, they return an error. */
  readonly admin?: ProcessAdmin | undefined;
  /**
   * Whether the keys are divided among several logs. Entries of different logs have no common
   * order.
   */
  readonly isSharded?: boolean;
  /** The group whose log is meant by a result without a `logName`, if other results name it. */
  readonly defaultLogName?: string;
  /** Batches keyspace-wide reads with pipelined writes to keep their order across groups. */
  readonly runs?: CommandRuns | undefined;
  /** Tells which processes serve which slots. If absent, this port serves all slots. */
  readonly slots?: SlotMap | undefined;
  /** Direct access to each group, which pub/sub needs. If absent, clients cannot subscribe. */
  readonly groupLogs?: GroupLogs | undefined;
}

/** Direct access to each group, for state that belongs to no slot. */
export interface GroupLogs {
  /** The names of all groups. The first group runs the commands that have no keys. */
  names(): readonly string[];
  execute(group: string, command: Uint8Array, done: OnOutcome): void;
  /**
   * Sends a long-polling query, which any server of the group answers from its own state. If it
   * returns a function, the query has no timeout, and that function cancels it.
   */
  watch(group: string, query: Uint8Array, done: OnOutcome): (() => void) | void;
}

/**
 * A command's role in a batch (see `CommandRuns`). `keyed` is a command on one slot, `keyspaceRead`
 * reads the whole keyspace, and `none` cannot be batched.
 */
export type BatchRole = 'keyed' | 'keyspaceRead' | 'none';

/** Executes batches ("runs") of consecutive commands from one connection. */
export interface CommandRuns {
  roleOf(command: Uint8Array): BatchRole;
  /**
   * Runs the commands so that each read sees the writes before it and none after it. The caller
   * must have no other command in flight.
   */
  execute(
    commands: readonly Uint8Array[],
    done: (position: number, outcome: PortOutcome) => void,
  ): void;
}

/** A script that a server of this process is running. Later commands of its group wait for it. */
export interface RunningScript {
  /** Returns how long this server has been running the script, in ms. */
  elapsedMs(): number;
  /** Whether the script's group owns a slot. */
  holdsUp(slot: number): boolean;
  /** Calls `done` once this server is past the script's log entry, or has stopped. */
  whenEnded(done: (outcome: ScriptOutcome) => void): void;
}

/**
 * How a script has ended on all servers. `rolledBack` means that nothing of it was applied. It is
 * `unknown` if this server did not apply that run, for example because it installed a snapshot.
 */
export type ScriptOutcome = 'rolledBack' | 'completed' | 'unknown';

/** Memory use of the data on this server. */
export interface DataMemory {
  readonly usedBytes: number;
  /** The memory limit in bytes (Redis's `maxmemory`). 0 means no limit. */
  readonly maxBytes: number;
  /** The value of `maxBytes` with which the process started. */
  readonly startupMaxBytes: number;
  /** Changes `maxBytes` until the process stops. */
  setMaxBytes(bytes: number): void;
  /**
   * Whether this or another server is over its limit. If so, writes that may grow the data are
   * rejected.
   */
  readonly isFull: boolean;
}

/**
 * Administrative commands for one Raft server. `transfer` and `snapshot` only start their action,
 * and return a one-line error if the action cannot start. `report` shows the action's progress.
 */
export interface ServerAdmin {
  /** Transfers leadership to the given server, or to the most up-to-date follower. */
  transfer(to: string | undefined): string | undefined;
  /** Takes a snapshot, unless the latest one is up to date. */
  snapshot(): string | undefined;
  /** The server's full status, as a JSON-serializable object. */
  report(): object;
  /** The membership according to this server's log. Undefined if the server is not running. */
  members(): object | undefined;
  /**
   * Starts a membership change, given as JSON, on the current leader. `done` receives an error or
   * the log index of the change. `report` shows the change's progress.
   */
  changeMembers(change: string, done: (error: string | undefined, index?: number) => void): void;
}

/**
 * Administrative commands for a process, which may host servers of several groups. The inherited
 * methods act on the server of the first group.
 */
export interface ProcessAdmin extends ServerAdmin {
  /** The hosted servers, by group name. */
  readonly servers?: ReadonlyMap<string, ServerAdmin>;
  /** Ends the hold on the feature level in all hosted groups. */
  finalize?(): void;
  /** Reports slot ownership and migrations in progress, as a JSON-serializable object. */
  shards?(done: (error: string | undefined, report?: object) => void): void;
  /**
   * Changes the shard plan by applying `event`, which is JSON. `done` receives the new plan. The
   * migrations happen afterwards, and `shards` shows their progress.
   */
  plan?(event: string, done: (error: string | undefined, plan?: object) => void): void;
  /** A dry run of `plan`: reports the slot moves that the event would cause. */
  preview?(event: string, done: (error: string | undefined, moves?: object) => void): void;
  /** Lists the servers of all groups, with their Raft and Redis addresses. */
  groups?(done: (error: string | undefined, directory?: object) => void): void;
  /** Reports slot ownership problems and how to repair them, as a JSON-serializable object. */
  check?(done: (error: string | undefined, report?: object) => void): void;
  /**
   * Returns the next chunk of the client's backup, from `offset` on. An empty chunk marks the end,
   * and offset 0 starts a new backup. An error starts with TRYAGAIN if a new backup may succeed.
   */
  backup?(
    client: { readonly id: number; isConnected(): boolean },
    offset: number,
    done: (error: string | undefined, bytes?: Uint8Array) => void,
  ): void;
}

/**
 * The outcome of a command. For a query, `notDone` and `unknown` both mean that it has no result.
 */
export type PortOutcome = RequestOutcome<
  PortSuccess,
  {
    readonly reason: string;
    /** The unexpected exception that ended the request, if any. It closes the connection. */
    readonly error?: unknown;
  }
>;

export type OnOutcome = (outcome: PortOutcome) => void;

export interface PortSuccess {
  readonly type: 'done';
  /** The log index of the command, or of the state that was read; 0 if no single index applies. */
  readonly index: number;
  readonly value: Uint8Array;
  /** The name of the group whose log contains `index`. Default: the port's `defaultLogName`. */
  readonly logName?: string;
  /** For a read across groups, the state that was read in each group. `index` is then 0. */
  readonly readStates?: readonly ReadState[] | undefined;
  /**
   * Set if the command was redirected, ran as a transaction, or had its slots moved while it ran.
   * `index` then cannot show whether a concurrent read saw an older state.
   */
  readonly wasRedirected?: boolean;
}

/** A range of a group's log indexes during which the slots that were read did not change. */
export interface ReadState {
  readonly logName: string | undefined;
  readonly firstIndex: number;
  readonly lastIndex: number;
}

/**
 * Wraps the methods of `port` with timing, and returns the timer. The port is patched in place, so
 * that a process without a monitor has no overhead.
 */
export function instrumentPort(port: CommandPort, clock: Clock): RequestTimer {
  const timer = new RequestTimer(clock);
  const [execute, query] = [port.execute.bind(port), port.query.bind(port)];
  port.execute = (command, done, connection) => {
    // A read that follows a write in a pipeline also goes through `execute`.
    const kind = command[0]! < firstQueryOpcode ? 'write' : 'read';
    execute(command, timer.time(kind, done), connection);
  };
  port.query = (bytes, done, whenWritable) => query(bytes, timer.time('read', done), whenWritable);
  return timer;
}
