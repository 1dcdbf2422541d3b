/**
 * Lets concurrent events and starts for different instances share a log entry. An entry costs a
 * session record, a frame and a result on every server, which is more than a small step costs.
 *
 * An event is sent at once if the connection is idle and its last response was not a batch.
 * Otherwise it joins the batch of the current event-loop tick. A batch has at most one event for
 * each instance, so the events of one instance keep their order and have distinct log indexes.
 */

import type { CallOptions } from '../../../actors/client/asyncClient.js';
import { RaftError } from '../../../actors/raftError.js';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import type { ActorConnection } from '../changes/followChanges.js';
import { withBufferPaths } from '../packing/bufferPaths.js';
import { type Stored, toStored } from '../state/commandCodec.js';
import { addressOf } from '../state/instance.js';
import type {
  BatchResult,
  InstanceCommand,
  InstanceResult,
  SendCommand,
  SendResult,
} from '../state/instanceCommand.js';
import { toRejectionError } from './sendQueue.js';

interface Call {
  readonly command: InstanceCommand | Stored<SendCommand>;
  readonly resolve: (result: any) => void;
  readonly reject: (error: unknown) => void;
}

const callsMax = 64;
/** A command whose JSON is longer than this is not batched, but gets its own log entry. */
const eventLengthMax = 4_096;

const batchers = new WeakMap<ActorConnection, EventBatcher>();

export function batcherOf(connection: ActorConnection): EventBatcher {
  if (!batchers.has(connection)) batchers.set(connection, new EventBatcher(connection));
  return batchers.get(connection)!;
}

export class EventBatcher {
  readonly clock: Clock;
  readonly #connection: ActorConnection;
  /**
   * Whether the connection is a built-in server, cluster or client, which allows batching. A custom
   * connection may inspect commands to authorize them, and a `ShardedClient` does its own batching.
   */
  readonly #isBuiltInConnection: boolean;
  /** Whether the cluster is known to support batches, which require feature level 4. */
  #supportsBatches = false;
  /** Whether a batch may also hold starts and events with ids, which requires feature level 6. */
  #supportsBatchedSends = false;
  #inFlightCount = 0;
  /** Whether the latest response was that of a batch, whose callers may all send again. */
  #expectsCalls = false;
  #calls: Call[] = [];
  readonly #addresses = new Set<string>();
  #timeoutMs: number | undefined;
  #isScheduled = false;

  constructor(connection: ActorConnection) {
    this.#connection = connection;
    this.clock = connection.clock ?? systemClock();
    this.#isBuiltInConnection =
      ('events$' in connection || Symbol.asyncDispose in connection) &&
      !('connections' in connection);
  }

  executeUnbatched<R>(command: object, options?: CallOptions): Promise<R> {
    this.flush();
    return this.#connection.execute(withBufferPaths(command) as never, options);
  }

  executeEvent(command: InstanceCommand, options?: CallOptions): Promise<InstanceResult> {
    return this.#submit(command, this.#supportsBatches, options);
  }

  executeSend(command: SendCommand, options?: CallOptions): Promise<SendResult> {
    const isBatchable = this.#supportsBatchedSends && command.events.length <= 1;
    return this.#submit(toStored(command), isBatchable, options);
  }

  #submit<R>(command: Call['command'], isBatchable: boolean, options?: CallOptions): Promise<R> {
    if (!this.#isBuiltInConnection || options?.signal !== undefined)
      return this.executeUnbatched(command, options);
    const json =
      isBatchable && (this.#inFlightCount > 0 || this.#expectsCalls)
        ? JSON.stringify(command)
        : undefined;
    if (json === undefined || json.length > eventLengthMax) {
      this.flush();
      return this.#execute(command, options?.timeoutMs);
    }
    const address = addressOf(command.machine, command.key);
    const isFull = this.#calls.length === callsMax || this.#addresses.has(address);
    if (isFull || options?.timeoutMs !== this.#timeoutMs) this.flush();
    this.#timeoutMs = options?.timeoutMs;
    this.#addresses.add(address);
    this.#scheduleFlush();
    // Copy the event, because the caller may mutate it while it waits.
    const copy = JSON.parse(json) as Call['command'];
    return new Promise((resolve, reject) => this.#calls.push({ command: copy, resolve, reject }));
  }

  flush(): void {
    if (this.#calls.length === 0) return;
    const calls = this.#calls;
    this.#calls = [];
    this.#addresses.clear();
    if (calls.length === 1) this.#sendEach(calls, this.#timeoutMs);
    else void this.#sendBatch(calls, this.#timeoutMs);
  }

  #scheduleFlush(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.clock.defer(() => {
      this.#isScheduled = false;
      this.flush();
    });
  }

  async #sendBatch(calls: readonly Call[], timeoutMs: number | undefined): Promise<void> {
    let results: BatchResult['results'] = [];
    try {
      const batch = toStored({ kind: 'batch', commands: calls.map(({ command }) => command) });
      ({ results } = await this.#execute<BatchResult>(batch, timeoutMs));
    } catch (error) {
      // A rejected batch has no effect, so resend its events one by one to get a result for each.
      const { code } = error instanceof RaftError ? error : { code: undefined };
      if (code !== 'RAFT_APPLY_THREW' && code !== 'RAFT_TOO_LARGE') {
        for (const { reject } of calls) reject(error);
        return;
      }
    }
    for (const [position, result] of results.entries()) {
      if ('error' in result) calls[position]!.reject(toRejectionError(result));
      else calls[position]!.resolve(result);
    }
    this.#sendEach(calls.slice(results.length), timeoutMs);
  }

  #sendEach(calls: readonly Call[], timeoutMs: number | undefined): void {
    for (const { command, resolve, reject } of calls) {
      this.#execute<InstanceResult>(command, timeoutMs).then(resolve, reject);
    }
  }

  async #execute<R>(command: object, timeoutMs?: number): Promise<R> {
    this.#inFlightCount++;
    try {
      const stored = withBufferPaths(command) as never;
      const result: R & Partial<SendResult> = await this.#connection.execute(stored, { timeoutMs });
      this.#supportsBatches ||= result.at !== undefined;
      this.#supportsBatchedSends ||= result.isBatchable === true;
      this.#expectsCalls = 'results' in result;
      return result;
    } finally {
      this.#inFlightCount--;
    }
  }
}
