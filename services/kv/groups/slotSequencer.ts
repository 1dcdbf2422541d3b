/**
 * Keeps commands on the same slot in order, although a group may redirect one command and accept
 * the next a moment later.
 *
 * Each slot has at most one log entry in flight, so a redirected entry can be retried without being
 * overtaken. Commands submitted in one event-loop tick, or while an entry is in flight, are batched
 * into one entry: a thousand commands on one key take one round trip.
 *
 * Short writes to the same group share a batch even across slots, because an entry costs more than
 * such a write. If the group redirects the batch, each slot is retried separately, so that slots do
 * not block each other.
 */
import type { Clock } from '../../../actors/time/clock.js';
import { FieldReader } from '../protocol/fields.js';
import { replyType } from '../protocol/reply.js';
import type { OnOutcome, PortOutcome } from '../redis/commandPort.js';
import { mayHaveLongReply } from '../redis/replyWindow.js';
import { slotCount } from '../store/keySlot.js';
import { commandFromFields, firstQueryOpcode, operation } from '../store/kvCommand.js';
import type { SlotRequest } from './shardRouter.js';

/**
 * Maximum size of a batch, in bytes. The size is limited because a server applies a whole batch
 * without interruption.
 */
const batchBytesMax = 256 * 1024;
/** Maximum number of commands in a batch. */
const batchLengthMax = 1000;
/**
 * Maximum size, in bytes, of a write that shares a batch with writes to other slots. Copying a
 * longer write into a batch costs more than batching saves.
 */
const shortWriteBytesMax = 4 * 1024;

export interface SlotSequencerOptions {
  /** Sends a request to the group that owns its slots. */
  readonly route: (request: SlotRequest) => void;
  /** Called after all commands of an event-loop tick have been routed. */
  readonly flush: () => void;
  /** Returns the group that is expected to serve a slot, or undefined while the slot migrates. */
  readonly groupOf: (slot: number) => string | undefined;
  readonly clock: Pick<Clock, 'defer'>;
}

interface QueuedCommand {
  readonly command: Uint8Array;
  readonly slots: readonly number[];
  readonly done: OnOutcome;
  /** The number of slot queues in which this command is still behind another command. */
  blockedCount: number;
  isCompleted: boolean;
}

/**
 * The commands that will form one log entry. They are taken from the front of one or more per-slot
 * queues, and are grouped by slot.
 */
interface Batch {
  readonly commands: QueuedCommand[];
  readonly slots: number[];
  bytes: number;
}

export class SlotSequencer {
  readonly #options: SlotSequencerOptions;
  /** For each slot, the commands in flight followed by those that wait. */
  readonly #queues = Array.from<QueuedCommand[] | undefined>({ length: slotCount });
  /** The commands submitted in this event-loop tick that wait for no earlier command. */
  #readyCommands: QueuedCommand[] = [];

  constructor(options: SlotSequencerOptions) {
    this.#options = options;
  }

  /** Queues a command on each of its slots. `slots` must be non-empty and free of duplicates. */
  submit(command: Uint8Array, slots: readonly number[], done: OnOutcome): void {
    const queued: QueuedCommand = { command, slots, done, blockedCount: 0, isCompleted: false };
    for (const slot of slots) {
      const queue = this.#queues[slot];
      if (queue === undefined) this.#queues[slot] = [queued];
      else {
        queue.push(queued);
        queued.blockedCount++;
      }
    }
    if (queued.blockedCount === 0 && this.#readyCommands.push(queued) === 1)
      this.#options.clock.defer(this.#sendReady);
  }

  readonly #sendReady = (): void => {
    const ready = this.#readyCommands;
    this.#readyCommands = [];
    this.#sendHeads(ready);
    this.#options.flush();
  };

  /**
   * Sends commands that are first in all of their slots' queues. Commands queued behind them may
   * join the same batch.
   */
  #sendHeads(heads: readonly QueuedCommand[]): void {
    const batches = new Map<string | undefined, Batch>();
    for (const head of heads) {
      const commands = this.#batchStartingAt(head);
      const group = this.#options.groupOf(head.slots[0]!);
      const mayShare = group !== undefined && commands.every(isShortWrite);
      const openBatch = batches.get(group);
      if (mayShare && openBatch !== undefined && tryAddToBatch(openBatch, commands)) continue;
      // Send the batch that is being filled first, to preserve submission order.
      if (openBatch !== undefined) this.#sendBatch(openBatch);
      batches.delete(group);
      if (mayShare)
        batches.set(group, { commands, slots: [...head.slots], bytes: totalBytesOf(commands) });
      else this.#send(commands, head.slots);
    }
    for (const batch of batches.values()) this.#sendBatch(batch);
  }

  #batchStartingAt(head: QueuedCommand): QueuedCommand[] {
    const queue = this.#queues[head.slots[0]!]!;
    return queue.length === 1 ? [head] : batchablePrefix(queue);
  }

  #sendBatch({ commands, slots }: Batch): void {
    if (slots.length === 1) return this.#send(commands, slots);
    this.#send(commands, slots, () => {
      for (const slot of slots) this.#send(batchablePrefix(this.#queues[slot]!), [slot]);
    });
  }

  #send(
    commands: readonly QueuedCommand[],
    slots: readonly number[],
    onRedirect?: () => void,
  ): void {
    const isBatch = commands.length > 1;
    const bytes = isBatch
      ? commandFromFields(
          operation.batch,
          0,
          commands.map((queued) => queued.command),
        )
      : commands[0]!.command;
    const done: OnOutcome = (outcome) => {
      const outcomes = isBatch ? outcomesOf(outcome, commands.length) : [outcome];
      for (let index = 0; index < outcomes.length; index++) commands[index]!.done(outcomes[index]!);
      this.#complete(commands.slice(0, outcomes.length), slots);
    };
    this.#options.route({ kind: 'execute', bytes, slots, done, onRedirect });
  }

  /**
   * Dequeues the completed commands of a log entry, and sends the next ones. Any commands that the
   * completion callbacks submitted are already at the back of the queues.
   */
  #complete(completed: readonly QueuedCommand[], slots: readonly number[]): void {
    for (const queued of completed) queued.isCompleted = true;
    const nextHeads: QueuedCommand[] = [];
    for (const slot of slots) {
      const queue = this.#queues[slot]!;
      const completedCount = queue.findIndex(isPending);
      if (completedCount < 0) this.#queues[slot] = undefined;
      else {
        queue.splice(0, completedCount);
        // The batch's execution may have stopped before reaching this slot's commands. In that case
        // none of them has completed, and they are sent again.
        if (completedCount === 0 || --queue[0]!.blockedCount === 0) nextHeads.push(queue[0]!);
      }
    }
    if (nextHeads.length > 0) this.#sendHeads(nextHeads);
  }
}

const isPending = ({ isCompleted }: QueuedCommand) => !isCompleted;

/**
 * Whether a command is a short write to one slot. Such a write may share a batch with writes to
 * other slots. Reads are excluded, because their replies can be megabytes long and a batch would
 * copy those replies on every server.
 */
function isShortWrite({ command, slots }: QueuedCommand): boolean {
  const isWrite = command[0]! < firstQueryOpcode && !mayHaveLongReply(command);
  return isWrite && slots.length === 1 && command.length <= shortWriteBytesMax;
}

function totalBytesOf(commands: readonly QueuedCommand[]): number {
  let bytes = 0;
  for (const { command } of commands) bytes += command.length;
  return bytes;
}

/** Adds the commands of one more slot to a batch. Returns false if they do not fit. */
function tryAddToBatch(batch: Batch, commands: readonly QueuedCommand[]): boolean {
  const bytes = batch.bytes + totalBytesOf(commands);
  if (bytes > batchBytesMax || batch.commands.length + commands.length > batchLengthMax)
    return false;
  batch.bytes = bytes;
  batch.slots.push(commands[0]!.slots[0]!);
  for (const queued of commands) batch.commands.push(queued);
  return true;
}

/**
 * Returns the leading commands of a queue that can form one batch. At least one command is
 * returned. A batch takes only single-slot commands, each of which is a read or a write with a
 * short reply. Reads are safe to include, because the execution of a batch stops before its replies
 * get too long.
 */
function batchablePrefix(queue: readonly QueuedCommand[]): QueuedCommand[] {
  let length = 0;
  let bytes = 0;
  for (const { command, slots } of queue) {
    bytes += command.length;
    const isBatchable = command[0]! >= firstQueryOpcode || !mayHaveLongReply(command);
    const fits = slots.length === 1 && isBatchable && bytes <= batchBytesMax;
    if (!fits || length === batchLengthMax) break;
    length++;
  }
  return queue.slice(0, Math.max(1, length));
}

/**
 * Splits a batch's outcome into one outcome per executed command. If the batch failed, every
 * command gets that failure.
 */
function outcomesOf(outcome: PortOutcome, length: number): readonly PortOutcome[] {
  if (outcome.type !== 'done' || outcome.value[0] !== replyType.array) {
    return Array.from({ length }, () => outcome);
  }
  const outcomes: PortOutcome[] = [];
  const { index, value } = outcome;
  const reader = new FieldReader(value, 1);
  while (reader.hasMore) outcomes.push({ type: 'done', index, value: reader.field() });
  return outcomes;
}
