/**
 * Keeps commands on the same shard in order, although a group may redirect one command and accept
 * the next a moment later.
 *
 * Each shard has at most one log entry in flight, so a redirected entry can be retried without
 * being overtaken. Commands submitted in one event-loop tick, or while an entry is in flight, are
 * batched into one entry: a thousand commands on one shard take one round trip.
 *
 * Short commands for the same group share a batch even across shards, because an entry costs more
 * than such a command. If the group redirects the batch, each shard is retried separately, so that
 * shards do not block each other.
 *
 * This is the one batcher of all clients. Each supplies the format of its batches (`Batching`).
 */
import type { Clock } from '../../../../../actors/time/clock.js';
import { filledArray, pushAll } from '../../../../../machines/basics/arrays.js';
import type { ShardRequest } from './shardRequest.js';

/** The maximum size of a batch, in bytes. A server applies a whole batch without yielding. */
const batchBytesMax = 256 * 1024;
const batchLengthMax = 1000;
/** The rest of a batch is not split into shorter batches than this. */
const restLengthMin = 8;
/** Commands larger than this are not batched across shards, because copying them costs too much. */
const shortCommandBytesMax = 4 * 1024;

/** Describes how commands are combined into a batch. A batched command accesses only one shard. */
export interface Batching<M, O> {
  /** The size of a command, in bytes. */
  sizeOf(command: M): number;
  /** Whether a command may share an entry with commands on the same shard. */
  mayBatch(command: M): boolean;
  /** Whether a command may also share an entry with commands on other shards. */
  mayMixShards(command: M): boolean;
  /** Whether two commands on different shards may share an entry. Default: true. */
  mayJoin?(earlier: M, later: M): boolean;
  /** The maximum number of commands in a batch across shards. Default: 1,000. */
  readonly lengthMax?: number;
  join(commands: readonly M[]): M;
  /**
   * Splits a batch's outcome into one outcome for each command that ran. These must be the first
   * commands of the batch; the rest must have had no effect, and are sent again. An empty result
   * makes the sequencer retry in smaller batches.
   */
  split(outcome: O, length: number): readonly O[];
}

export interface ShardSequencerOptions<M, O> {
  readonly router: { route(request: ShardRequest<M, O>): void };
  /** Called after all commands of an event-loop tick have been routed. */
  readonly flush?: (() => void) | undefined;
  /** Returns the group that is expected to serve a shard, or undefined while the shard migrates. */
  readonly groupOf: (shard: number) => string | undefined;
  /** The number of shards, or 0 if it is unknown. */
  readonly shardCount: number;
  readonly batching: Batching<M, O> | undefined;
  readonly clock: Pick<Clock, 'defer'>;
}

interface QueuedCommand<M, O> {
  readonly command: M;
  readonly shards: readonly number[];
  readonly done: (outcome: O) => void;
  /** The number of shard queues in which this command is still behind another command. */
  blockedCount: number;
  /** The maximum length of a batch that starts with this command. It shrinks after a rejection. */
  lengthMax: number;
  isCompleted: boolean;
}

/** The commands that share one log entry, grouped by shard. */
interface Batch<M, O> {
  readonly commands: QueuedCommand<M, O>[];
  readonly shards: number[];
  bytes: number;
}

export class ShardSequencer<M, O> {
  readonly #options: ShardSequencerOptions<M, O>;
  /** Each shard's queue: the commands in flight, followed by those that wait. */
  readonly #queues: (QueuedCommand<M, O>[] | undefined)[];
  /** The commands that wait for no earlier command, and are sent at the end of this tick. */
  #readyCommands: QueuedCommand<M, O>[] = [];
  #isSending = false;

  constructor(options: ShardSequencerOptions<M, O>) {
    this.#options = options;
    this.#queues = filledArray(options.shardCount, undefined);
  }

  /**
   * Queues a command on each of its shards, which must be distinct. A client of an unsharded group
   * gives no shards for any command, so that its commands wait only for the end of the tick.
   */
  submit(command: M, shards: readonly number[], done: (outcome: O) => void): void {
    const queued: QueuedCommand<M, O> = {
      command,
      shards,
      done,
      blockedCount: 0,
      lengthMax: batchLengthMax,
      isCompleted: false,
    };
    for (const shard of shards) {
      const queue = this.#queues[shard];
      if (queue === undefined) this.#queues[shard] = [queued];
      else {
        queue.push(queued);
        queued.blockedCount++;
      }
    }
    if (queued.blockedCount === 0) this.#sendLater(queued);
  }

  #sendLater(head: QueuedCommand<M, O>): void {
    if (this.#readyCommands.push(head) === 1) this.#options.clock.defer(this.sendReady);
  }

  /** Sends the commands of this tick at once. */
  readonly sendReady = (): void => {
    const ready = this.#readyCommands;
    if (ready.length === 0) return;
    this.#readyCommands = [];
    this.#sendHeads(ready);
    this.#options.flush?.();
  };

  /** Sends commands that are first in all their queues, batched with the commands behind them. */
  #sendHeads(heads: readonly QueuedCommand<M, O>[], lengthMax = batchLengthMax): void {
    this.#isSending = true;
    const batches = new Map<string | undefined, Batch<M, O>>();
    for (const head of heads) {
      const commands = head.shards.length === 0 ? [head] : this.#batchablePrefix(head.shards[0]!);
      const group = this.#options.groupOf(head.shards[0]!);
      const bytes = group === undefined ? undefined : this.#mixableBytesOf(commands);
      const openBatch = batches.get(group);
      if (
        bytes !== undefined &&
        openBatch !== undefined &&
        openBatch.commands.length + commands.length <= lengthMax &&
        this.#tryAdd(openBatch, commands, bytes)
      )
        continue;
      // Send the partly filled batch before this command, to preserve submission order.
      if (openBatch !== undefined) this.#send(openBatch.commands, openBatch.shards);
      batches.delete(group);
      if (bytes === undefined) this.#send(commands, head.shards);
      else batches.set(group, { commands, shards: head.shards.slice(), bytes });
    }
    for (const { commands, shards } of batches.values()) this.#send(commands, shards);
    this.#isSending = false;
  }

  /** Returns the longest prefix of a shard's queue that fits in one batch. It is never empty. */
  #batchablePrefix(shard: number): QueuedCommand<M, O>[] {
    const queue = this.#queues[shard]!;
    const { batching } = this.#options;
    const head = queue[0]!;
    if (queue.length === 1 || batching === undefined) return [head];
    let length = 0;
    let bytes = 0;
    for (const { command, shards } of queue) {
      if (length === head.lengthMax || shards.length > 1 || !batching.mayBatch(command)) break;
      bytes += batching.sizeOf(command);
      if (bytes > batchBytesMax) break;
      length++;
    }
    return queue.slice(0, Math.max(1, length));
  }

  /** Returns the commands' total size, or undefined if they cannot join a multi-shard batch. */
  #mixableBytesOf(commands: readonly QueuedCommand<M, O>[]): number | undefined {
    const { batching } = this.#options;
    let totalBytes = 0;
    for (const { command, shards, lengthMax } of commands) {
      if (shards.length > 1 || lengthMax < batchLengthMax || !batching?.mayMixShards(command))
        return undefined;
      const bytes = batching.sizeOf(command);
      if (bytes > shortCommandBytesMax) return undefined;
      totalBytes += bytes;
    }
    return totalBytes;
  }

  /** Adds the commands of one more shard to a batch. Returns false if they do not fit. */
  #tryAdd(batch: Batch<M, O>, commands: readonly QueuedCommand<M, O>[], bytes: number): boolean {
    const batching = this.#options.batching!;
    const { command, shards } = commands[0]!;
    const fits =
      batch.bytes + bytes <= batchBytesMax &&
      batch.commands.length + commands.length <= (batching.lengthMax ?? batchLengthMax) &&
      (batching.mayJoin === undefined ||
        batch.commands.every((earlier) => batching.mayJoin!(earlier.command, command)));
    if (!fits) return false;
    batch.bytes += bytes;
    pushAll(batch.shards, shards);
    pushAll(batch.commands, commands);
    return true;
  }

  /** Sends commands as one entry. */
  #send(commands: readonly QueuedCommand<M, O>[], shards: readonly number[]): void {
    const batching = commands.length > 1 ? this.#options.batching : undefined;
    const message =
      batching === undefined
        ? commands[0]!.command
        : batching.join(commands.map((queued) => queued.command));
    const done = (outcome: O) => {
      const outcomes = batching?.split(outcome, commands.length) ?? [outcome];
      if (outcomes.length === 0) {
        for (const queued of commands) queued.lengthMax = commands.length >> 1;
      }
      for (let index = 0; index < outcomes.length; index++) {
        commands[index]!.isCompleted = true;
        commands[index]!.done(outcomes[index]!);
      }
      // The rest of a batch goes out in parts that will fit, or it would queue again for each part.
      const isPartial = outcomes.length < commands.length;
      const lengthMax = isPartial ? Math.max(restLengthMin, outcomes.length) : batchLengthMax;
      if (shards.length > 0) this.#advance(shards, lengthMax);
      else this.#sendHeads(commands.slice(outcomes.length));
    };
    const mixesShards = commands.length > 1 && shards.length > 1;
    const onRedirect = mixesShards ? () => this.#sendSeparately(shards) : undefined;
    this.#options.router.route({ kind: 'execute', message, shards, done, onRedirect });
  }

  #sendSeparately(shards: readonly number[]): void {
    for (const shard of shards) this.#send(this.#batchablePrefix(shard), [shard]);
  }

  /**
   * Removes the completed commands from these shards' queues, and sends the next commands,
   * including those that the completion callbacks have just submitted.
   */
  #advance(shards: readonly number[], lengthMax: number): void {
    const nextHeads: QueuedCommand<M, O>[] = [];
    const servedHeads: QueuedCommand<M, O>[] = [];
    for (const shard of shards) {
      const queue = this.#queues[shard]!;
      const completedCount = queue.findIndex(isPending);
      if (completedCount < 0) this.#queues[shard] = undefined;
      else {
        queue.splice(0, completedCount);
        // The batch's execution may have stopped before reaching this shard's commands. In that
        // case none of them has completed, and they are sent again, ahead of the other shards.
        if (completedCount === 0) nextHeads.push(queue[0]!);
        else if (--queue[0]!.blockedCount === 0) servedHeads.push(queue[0]!);
      }
    }
    pushAll(nextHeads, servedHeads);
    // Defer nested sends, or a long run of synchronous failures would overflow the stack.
    if (this.#isSending) for (const head of nextHeads) this.#sendLater(head);
    else if (nextHeads.length > 0) this.#sendHeads(nextHeads, lengthMax);
  }
}

const isPending = ({ isCompleted }: { readonly isCompleted: boolean }) => !isCompleted;
