/**
 * Scatter-gather for commands on the whole keyspace. Each slot is covered exactly once, even during
 * migrations: a group rejects a request unless it owns all of its slots, and the request is then
 * split in half and retried.
 */
import type { Shards } from '../../shards/shardRanges.js';
import type { PortOutcome } from '../redis/commandPort.js';
import { array, errorReply, integer, nil, ok, type Reply, replyType } from '../redis/reply.js';
import { slotCount } from '../store/keySlot.js';
import { CommandReader, encodeCommand, operation } from '../store/kvCommand.js';
import { latin1 } from '../store/latin1.js';
import { replyBytesMax } from '../store/operations/operation.js';
import { FieldReader } from '../store/pieces.js';
import { rangeArguments } from '../store/slotRanges.js';
import { slotsOf } from '../store/slots.js';
import type { SlotWhereabouts } from './routingTable.js';
import type { GroupAsker, SlotRequest } from './shardRouter.js';

type Done = (outcome: PortOutcome) => void;

type Slots = readonly number[];

interface Gathered {
  readonly kind: SlotRequest['kind'];
  readonly slots: Slots;
  /** Encodes the command for a subset of the slots. */
  readonly make: (ranges: readonly Shards[]) => Uint8Array;
  /** Receives the reply of each successful part. */
  readonly take: (reply: Reply) => void;
  /** Builds the final reply. */
  readonly whole: () => Reply;
}

const ofSlots = new Set<number>([
  operation.clear,
  operation.clearSlots,
  operation.count,
  operation.countSlots,
  operation.keys,
  operation.randomKey,
]);

const tooManyKeys = errorReply(`ERR the keys exceed ${replyBytesMax} bytes; use SCAN`);

export class EverySlot {
  readonly #asker: GroupAsker;
  readonly #whereabouts: SlotWhereabouts;

  constructor(asker: GroupAsker, whereabouts: SlotWhereabouts) {
    this.#asker = asker;
    this.#whereabouts = whereabouts;
  }

  /** Whether `run` supports the command. */
  static takes(command: Uint8Array): boolean {
    return ofSlots.has(command[0]!);
  }

  /** Runs the command on the slots that it names, or on all slots. */
  run(command: Uint8Array, done: Done): void {
    const named = slotsOf(command);
    const slots = named === 'all' || named.length === 0 ? everySlot : named;
    const reader = new CommandReader(command);
    switch (reader.opcode) {
      case operation.keys:
        return this.#keys(reader.field(), slots, done);
      case operation.randomKey:
        return this.#randomKey(reader.field(), slots, done);
      case operation.count:
      case operation.countSlots:
        return this.#count(slots, done);
      default:
        return this.#clear(slots, done);
    }
  }

  /** FLUSHALL. It is not atomic across groups. */
  #clear(slots: Slots, done: Done): void {
    const make = (ranges: readonly Shards[]) =>
      encodeCommand(operation.clearSlots, 0, ...rangeArguments(ranges));
    this.#gather({ kind: 'execute', slots, make, take: () => {}, whole: () => ok }, done);
  }

  /** DBSIZE. */
  #count(slots: Slots, done: Done): void {
    let count = 0;
    const make = (ranges: readonly Shards[]) =>
      encodeCommand(operation.countSlots, 0, ...rangeArguments(ranges));
    const take = (reply: Reply) => {
      count += Number(latin1(reply, 1));
    };
    this.#gather({ kind: 'query', slots, make, take, whole: () => integer(count) }, done);
  }

  /** KEYS. */
  #keys(pattern: Uint8Array, slots: Slots, done: Done): void {
    const found: Reply[] = [];
    let bytes = 0;
    const make = (ranges: readonly Shards[]) =>
      encodeCommand(operation.keys, 0, pattern, ...rangeArguments(ranges));
    const take = (reply: Reply) => {
      bytes += reply.length;
      if (bytes <= replyBytesMax) found.push(...piecesOf(reply));
    };
    const whole = () => (bytes <= replyBytesMax ? array(found) : tooManyKeys);
    this.#gather({ kind: 'query', slots, make, take, whole }, done);
  }

  /** RANDOMKEY: gets one key from each group, and picks one of those by `position / 2^32`. */
  #randomKey(part: Uint8Array, slots: Slots, done: Done): void {
    const found: Reply[] = [];
    const make = (ranges: readonly Shards[]) =>
      encodeCommand(operation.randomKey, 0, part, ...rangeArguments(ranges));
    const take = (reply: Reply) => {
      if (reply[0] !== replyType.nil) found.push(reply);
    };
    const whole = () => found[Math.floor((Number(latin1(part)) / 2 ** 32) * found.length)] ?? nil;
    this.#gather({ kind: 'query', slots, make, take, whole }, done);
  }

  /** Sends the parts, and calls `done` once every slot has a result or an error. */
  #gather({ kind, slots: all, make, take, whole }: Gathered, done: Done): void {
    let open = 1;
    let hasBegun = false;
    let flaw: PortOutcome | undefined;
    const leave = () => {
      if (--open > 0) return;
      if (flaw === undefined) done({ type: 'done', index: 0, value: whole() });
      else if (kind === 'execute' && hasBegun) done(doneInPart);
      else done(flaw);
    };
    const answered = (outcome: PortOutcome) => {
      const isDone = outcome.type === 'done' && outcome.value[0] !== replyType.error;
      if (isDone) take(outcome.value);
      else flaw ??= outcome;
      hasBegun ||= isDone || outcome.type === 'unknown';
      leave();
    };
    const ask = (slots: readonly number[]): void => {
      for (const own of this.#byGroup(slots)) {
        open++;
        const half = own.length >> 1;
        const inHalves = () => {
          ask(own.slice(0, half));
          ask(own.slice(half));
          leave();
        };
        const refused = half === 0 ? undefined : inHalves;
        const bytes = make(rangesOf(own));
        this.#asker.ask({ kind, bytes, slots: own, done: answered, refused });
      }
    };
    ask(all);
    leave();
  }

  #byGroup(slots: readonly number[]): Iterable<readonly number[]> {
    const byGroup = new Map<string, number[]>();
    for (const slot of slots) {
      const group = this.#whereabouts.groupOf(slot);
      const own = byGroup.get(group);
      if (own === undefined) byGroup.set(group, [slot]);
      else own.push(slot);
    }
    return byGroup.values();
  }
}

const everySlot = Array.from({ length: slotCount }, (_, slot) => slot);

/** A partial write must not get an error reply, which would promise that it had no effect. */
const doneInPart: PortOutcome = {
  type: 'unknown',
  reason: 'some slots were reached, and others were not',
};

/** Merges consecutive slots of a sorted list into ranges. */
function rangesOf(slots: readonly number[]): readonly Shards[] {
  const ranges: { first: number; last: number }[] = [];
  for (const slot of slots) {
    const before = ranges.at(-1);
    if (before?.last === slot - 1) before.last = slot;
    else ranges.push({ first: slot, last: slot });
  }
  return ranges;
}

function piecesOf(reply: Reply): readonly Reply[] {
  const reader = new FieldReader(reply, 1);
  const pieces: Reply[] = [];
  while (reader.hasMore) pieces.push(reader.field());
  return pieces;
}
