/**
 * Puts the batcher (`ShardSequencer`) in front of a connection that has no router, such as
 * `createCluster`. An entry costs a session record, a frame and a result on every server, which is
 * more than a small step costs.
 *
 * A group without shards knows only the `batch` command. A batch has at most one event for each
 * instance. Nothing is redirected, so a command need not wait for the result of an earlier one.
 */
import type { CallOptions } from '../../../actors/client/asyncClient.js';
import { Deadline } from '../../../actors/client/deadline.js';
import type { RaftError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import { defaultTimeoutMs } from '../../../actors/time/retry.js';
import { rejectionLeadMs } from '../../../machines/state/outcome.js';
import { overloadError } from '../../platform/sharding/shards/routing/groupQueue.js';
import { promiseOf, type Settled } from '../../platform/sharding/shards/routing/routedCall.js';
import {
  type Batching,
  ShardSequencer,
} from '../../platform/sharding/shards/routing/shardSequencer.js';
import type { Path } from '../model/packing/tagPaths.js';
import { type Stored, storedKindOf, toStored } from '../model/state/commandCodec.js';
import type { BatchResult, InstanceCommand, SendCommand } from '../model/state/instanceCommand.js';
import type { ActorConnection } from './followChanges.js';

type Command = (InstanceCommand | Stored<SendCommand>) & {
  readonly buffers?: readonly Path[];
  readonly bare?: readonly Path[];
};

export type BatchingConnection = Pick<ActorConnection, 'execute' | 'query'>;

type Execute = (command: Command, done: (outcome: Settled) => void, options?: CallOptions) => void;

interface Call {
  readonly command: Command;
  readonly timeoutMs: number | undefined;
  readonly deadline: Deadline;
  /** The calls of a batch. */
  readonly parts?: readonly Call[];
}

const callsMax = 64;
/**
 * The share of its remaining time after which the leader ends a batch. It is large, because later
 * commands overtake the rest. The leader's own timeout is the default one.
 */
const workShare = 0.4;

const directConnections = new WeakMap<ActorConnection, BatchingConnection>();

/** Returns the connection through which actor logic sends. It does not copy its commands. */
export function withBatching(connection: ActorConnection, clock: Clock): BatchingConnection {
  // A router batches by itself, and a custom connection may inspect commands to authorize them.
  if (connection.isDirect !== true) return connection;
  if (!directConnections.has(connection))
    directConnections.set(connection, directConnection(connection, clock));
  return directConnections.get(connection)!;
}

function directConnection(connection: ActorConnection, clock: Clock): BatchingConnection {
  const batcher = new DirectBatcher((command, done, options) => {
    try {
      connection.execute(command as never, options).then(
        (value) => done({ value }),
        (error: unknown) => done({ error }),
      );
    } catch (error) {
      done({ error });
    }
  }, clock);
  return {
    execute: (command, options) =>
      promiseOf((done) => batcher.execute(command as Command, done, options)),
    query(query, options) {
      batcher.flush();
      return connection.query(query, options);
    },
  };
}

const batchFormat: Batching<Call, Settled> = {
  sizeOf: ({ command }) => JSON.stringify(command).length,
  mayBatch: () => false,
  mayMixShards: () => true,
  mayJoin: (a, b) =>
    a.timeoutMs === b.timeoutMs &&
    (a.command.key !== b.command.key || a.command.machine !== b.command.machine),
  lengthMax: callsMax,
  join(calls) {
    const commands = calls.map(({ command }) => command);
    // Servers read such paths only at the top of an entry.
    const pathsOf = (field: 'buffers' | 'bare') => {
      const paths = commands.flatMap(
        (command, position) =>
          command[field]?.map((path) => ['commands', `${position}`, ...path]) ?? [],
      );
      return paths.length > 0 && { [field]: paths };
    };
    const batch = toStored({ kind: 'batch', commands, ...pathsOf('buffers'), ...pathsOf('bare') });
    return { ...calls.at(-1)!, command: batch as never, parts: calls };
  },
  split(outcome, length) {
    if ('value' in outcome)
      return (outcome.value as BatchResult).results.map((value) => ({ value }));
    // A rejected batch has no effect, so its commands are sent again one by one.
    const { code } = Object(outcome.error) as Partial<RaftError>;
    const isRejected = code === 'RAFT_APPLY_THREW' || code === 'RAFT_TOO_LARGE';
    return isRejected ? [] : Array.from({ length }, () => outcome);
  },
};

function isBatchable(command: Command): boolean {
  return storedKindOf(command) === undefined || ('events' in command && command.events.length <= 1);
}

/** Decides which commands share an entry. It uses callbacks, so it also runs in the simulator. */
export class DirectBatcher {
  readonly #clock: Clock;
  readonly #execute: Execute;
  readonly #batcher: ShardSequencer<Call, Settled>;
  #inFlightCount = 0;
  /** Whether the latest response was that of a batch, whose callers may all send again. */
  #expectsCalls = false;

  constructor(execute: Execute, clock: Clock) {
    this.#execute = execute;
    this.#clock = clock;
    this.#batcher = new ShardSequencer({
      router: { route: ({ message, done }) => this.#sendQueued(message, done) },
      groupOf: () => '',
      shardCount: 0,
      batching: batchFormat,
      clock: this.#clock,
    });
  }

  execute(command: Command, done: (outcome: Settled) => void, options?: CallOptions): void {
    const isBusy = this.#inFlightCount > 0 || this.#expectsCalls;
    if (!isBusy || options?.signal !== undefined || !isBatchable(command)) {
      this.flush();
      return this.#send(command, options, done);
    }
    const deadline = new Deadline(this.#clock, options);
    this.#batcher.submit({ command, timeoutMs: options?.timeoutMs, deadline }, [], done);
  }

  /** Sends the commands that wait for the end of this tick. */
  flush(): void {
    this.#batcher.sendReady();
  }

  #sendQueued(call: Call, done: (outcome: Settled) => void): void {
    const { command, deadline, parts, timeoutMs } = call;
    let options: CallOptions;
    try {
      options = deadline.nextOptions();
    } catch (error) {
      return done({ error });
    }
    if (timeoutMs !== undefined && options.timeoutMs! < rejectionLeadMs(timeoutMs))
      return done({ error: overloadError() });
    if (parts === undefined) return this.#send(command, options, done);
    const workMsMax = workShare * Math.min(defaultTimeoutMs, options.timeoutMs ?? Infinity);
    const batch = { ...command, workMsMax };
    this.#send(batch, options, done);
  }

  #send(command: Command, options: CallOptions | undefined, done: (outcome: Settled) => void) {
    this.#inFlightCount++;
    const onOutcome = (outcome: Settled): void => {
      this.#inFlightCount--;
      if ('value' in outcome) this.#expectsCalls = 'results' in Object(outcome.value);
      done(outcome);
    };
    this.#execute(command, onOutcome, options);
  }
}
