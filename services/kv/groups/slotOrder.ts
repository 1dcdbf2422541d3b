/**
 * Keeps commands on the same slot in order, though a group may refuse one and, a moment later,
 * accept the next.
 *
 * A slot has one entry on its way at a time. What is given in one turn goes out at its end, and
 * what is given meanwhile waits; either way commands on one slot become one entry, a row. So
 * whatever is refused can be given again with nothing having overtaken it, and a thousand commands
 * on one key take one round trip.
 *
 * Short writes that go to one group at one moment share a row, whatever their slots: an entry costs
 * each server more than such a write does. A group refuses a row as a whole, and each slot goes by
 * itself then, so commands on different slots do not wait for each other.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { replyType } from '../redis/reply.js';
import { mayHaveLongReply } from '../redis/replyWindow.js';
import { slotCount } from '../store/keySlot.js';
import { encodeCommand, firstQueryOpcode, operation } from '../store/kvCommand.js';
import { FieldReader } from '../store/pieces.js';
import type { SlotRequest } from './shardRouter.js';

/** Bounds of a row: servers apply it at a stretch. */
const rowBytesMax = 256 * 1024;
const rowLengthMax = 1000;
/** A longer write is not worth copying into a row with other slots, bytes. */
const sharedBytesMax = 4 * 1024;

type Done = Parameters<CommandPort['execute']>[1];

export interface SlotOrderOptions {
  /** Has a command carried out, wherever its slots are. */
  readonly ask: (request: SlotRequest) => void;
  /** All that was given in a turn has been asked for. */
  readonly flush: () => void;
  /** The group that is expected to serve a slot just now; undefined while it moves. */
  readonly groupOf: (slot: number) => string | undefined;
  readonly clock: Pick<Clock, 'defer'>;
}

interface Ordered {
  readonly command: Uint8Array;
  readonly slots: readonly number[];
  readonly done: Done;
  /** How many of its slots have something before it. */
  behind: number;
  isAnswered: boolean;
}

/** What is to be one entry: the first commands of some slots, slot after slot. */
interface Row {
  readonly commands: Ordered[];
  readonly slots: number[];
  bytes: number;
}

export class SlotOrder {
  readonly #options: SlotOrderOptions;
  /** By slot, what is on its way and what waits behind it. */
  readonly #queues = Array.from<Ordered[] | undefined>({ length: slotCount });
  /** Given in this turn, with nothing before them. */
  #fresh: Ordered[] = [];

  constructor(options: SlotOrderOptions) {
    this.#options = options;
  }

  /** `slots`: each once, and one at least. */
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

  /** Sends these, each of which is first in all of its slots, and what can go with them. */
  #begin(firsts: readonly Ordered[]): void {
    const rows = new Map<string | undefined, Row>();
    for (const first of firsts) {
      const commands = this.#goingWith(first);
      const group = this.#options.groupOf(first.slots[0]!);
      const mayShare = group !== undefined && commands.every(isShortWrite);
      const open = rows.get(group);
      if (mayShare && open !== undefined && addTo(open, commands)) continue;
      // What was given earlier leaves earlier.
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
   * An entry about these slots is over, and these of its commands are answered; what was given from
   * within the answers has come behind all that waits.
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
        // A row may have ended before it came to this slot.
        if (count === 0 || --queue[0]!.behind === 0) next.push(queue[0]!);
      }
    }
    if (next.length > 0) this.#begin(next);
  }
}

const isOpen = ({ isAnswered }: Ordered) => !isAnswered;

/** What reads may answer megabytes, which a row would copy on every server. */
function isShortWrite({ command, slots }: Ordered): boolean {
  const isWrite = command[0]! < firstQueryOpcode && !mayHaveLongReply(command);
  return isWrite && slots.length === 1 && command.length <= sharedBytesMax;
}

function bytesOf(commands: readonly Ordered[]): number {
  let bytes = 0;
  for (const { command } of commands) bytes += command.length;
  return bytes;
}

/** Adds the commands of one more slot to a row; answers whether it had room for them. */
function addTo(row: Row, commands: readonly Ordered[]): boolean {
  const bytes = row.bytes + bytesOf(commands);
  if (bytes > rowBytesMax || row.commands.length + commands.length > rowLengthMax) return false;
  row.bytes = bytes;
  row.slots.push(commands[0]!.slots[0]!);
  for (const one of commands) row.commands.push(one);
  return true;
}

/** Those from the first on that are about this slot alone, and whose answers are short. */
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

/** One for each command of a row that was done; of one that was not, the same for each. */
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
