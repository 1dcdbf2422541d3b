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
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { replyType } from '../redis/reply.js';
import { mayHaveLongReply } from '../redis/replyWindow.js';
import { slotCount } from '../store/keySlot.js';
import { encodeCommand, firstQueryOpcode, operation } from '../store/kvCommand.js';
import { FieldReader } from '../store/pieces.js';
import type { SlotRequest } from './shardRouter.js';

/** Limits of a batch, which servers apply without interruption. */
const rowBytesMax = 256 * 1024;
const rowLengthMax = 1000;
/** Longer writes are not worth copying into a batch with other slots. */
const sharedBytesMax = 4 * 1024;

type Done = Parameters<CommandPort['execute']>[1];

export interface SlotOrderOptions {
  /** Sends a request to the group that owns its slots. */
  readonly ask: (request: SlotRequest) => void;
  /** Called after all commands of an event-loop tick have been routed. */
  readonly flush: () => void;
  /** Returns the group that is expected to serve a slot, or undefined while the slot migrates. */
  readonly groupOf: (slot: number) => string | undefined;
  readonly clock: Pick<Clock, 'defer'>;
}

interface Ordered {
  readonly command: Uint8Array;
  readonly slots: readonly number[];
  readonly done: Done;
  /** Number of its slots in which another command is ahead of it. */
  behind: number;
  isAnswered: boolean;
}

/** A future log entry: the commands at the head of some slots' queues, grouped by slot. */
interface Row {
  readonly commands: Ordered[];
  readonly slots: number[];
  bytes: number;
}

export class SlotOrder {
  readonly #options: SlotOrderOptions;
  /** For each slot, the commands in flight followed by those that wait. */
  readonly #queues = Array.from<Ordered[] | undefined>({ length: slotCount });
  /** Commands submitted in this event-loop tick that are not blocked. */
  #fresh: Ordered[] = [];

  constructor(options: SlotOrderOptions) {
    this.#options = options;
  }

  /** `slots` must be non-empty and free of duplicates. */
  give(command: Uint8Array, slots: readonly number[], done: Done): void {
    const ordered: Ordered = { command, slots, done, behind: 0, isAnswered: false };
    for (const slot of slots) {
      const queue = this.#queues[slot];
      if (queue === undefined) this.#queues[slot] = [ordered];
      else {
        queue.push(ordered);
        ordered.behind++;
      }
    }
    if (ordered.behind === 0 && this.#fresh.push(ordered) === 1)
      this.#options.clock.defer(this.#beginFresh);
  }

  readonly #beginFresh = (): void => {
    const fresh = this.#fresh;
    this.#fresh = [];
    this.#begin(fresh);
    this.#options.flush();
  };

  /** Sends commands that head all of their queues, batched with those behind them. */
  #begin(firsts: readonly Ordered[]): void {
    const rows = new Map<string | undefined, Row>();
    for (const first of firsts) {
      const commands = this.#goingWith(first);
      const group = this.#options.groupOf(first.slots[0]!);
      const mayShare = group !== undefined && commands.every(isShortWrite);
      const open = rows.get(group);
      if (mayShare && open !== undefined && addTo(open, commands)) continue;
      // Send the open batch first, to preserve submission order.
      if (open !== undefined) this.#sendRow(open);
      rows.delete(group);
      if (mayShare)
        rows.set(group, { commands, slots: [...first.slots], bytes: bytesOf(commands) });
      else this.#send(commands, first.slots);
    }
    for (const row of rows.values()) this.#sendRow(row);
  }

  #goingWith(first: Ordered): Ordered[] {
    const queue = this.#queues[first.slots[0]!]!;
    return queue.length === 1 ? [first] : joining(queue);
  }

  #sendRow({ commands, slots }: Row): void {
    if (slots.length === 1) return this.#send(commands, slots);
    this.#send(commands, slots, () => {
      for (const slot of slots) this.#send(joining(this.#queues[slot]!), [slot]);
    });
  }

  #send(commands: readonly Ordered[], slots: readonly number[], refused?: () => void): void {
    const isRow = commands.length > 1;
    const bytes = isRow
      ? encodeCommand(operation.batch, 0, ...commands.map((one) => one.command))
      : commands[0]!.command;
    const done: Done = (outcome) => {
      const outcomes = isRow ? outcomesOf(outcome, commands.length) : [outcome];
      for (let at = 0; at < outcomes.length; at++) commands[at]!.done(outcomes[at]!);
      this.#end(commands.slice(0, outcomes.length), slots);
    };
    this.#options.ask({ kind: 'execute', bytes, slots, done, refused });
  }

  /**
   * Dequeues the completed commands of an entry and sends the next ones. Commands that their
   * callbacks submitted are already at the back of the queues.
   */
  #end(answered: readonly Ordered[], slots: readonly number[]): void {
    for (const one of answered) one.isAnswered = true;
    const next: Ordered[] = [];
    for (const slot of slots) {
      const queue = this.#queues[slot]!;
      const count = queue.findIndex(isOpen);
      if (count < 0) this.#queues[slot] = undefined;
      else {
        queue.splice(0, count);
        // A batch may have been cut short before it reached this slot.
        if (count === 0 || --queue[0]!.behind === 0) next.push(queue[0]!);
      }
    }
    if (next.length > 0) this.#begin(next);
  }
}

const isOpen = ({ isAnswered }: Ordered) => !isAnswered;

/** Excludes reads: their replies can be megabytes, which a batch would copy on every server. */
function isShortWrite({ command, slots }: Ordered): boolean {
  const isWrite = command[0]! < firstQueryOpcode && !mayHaveLongReply(command);
  return isWrite && slots.length === 1 && command.length <= sharedBytesMax;
}

function bytesOf(commands: readonly Ordered[]): number {
  let bytes = 0;
  for (const { command } of commands) bytes += command.length;
  return bytes;
}

/** Adds the commands of one more slot to a batch. Returns false if they do not fit. */
function addTo(row: Row, commands: readonly Ordered[]): boolean {
  const bytes = row.bytes + bytesOf(commands);
  if (bytes > rowBytesMax || row.commands.length + commands.length > rowLengthMax) return false;
  row.bytes = bytes;
  row.slots.push(commands[0]!.slots[0]!);
  for (const one of commands) row.commands.push(one);
  return true;
}

/** Returns the head of a queue, extended while commands have one slot and short replies. */
function joining(queue: readonly Ordered[]): Ordered[] {
  let length = 0;
  let bytes = 0;
  for (const { command, slots } of queue) {
    bytes += command.length;
    const isFit = slots.length === 1 && !mayHaveLongReply(command) && bytes <= rowBytesMax;
    if (!isFit || length === rowLengthMax) break;
    length++;
  }
  return queue.slice(0, Math.max(1, length));
}

/** Splits a batch's outcome into one per executed command. A failure applies to all commands. */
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
