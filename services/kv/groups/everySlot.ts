/**
 * Commands about all keys: each group answers for the slots that it has. A slot is answered for
 * once, by whoever has it then, also while slots move: a group refuses as a whole what is not all
 * its own, and is then asked for less at a time.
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
  /** The command for some of them alone. */
  readonly make: (ranges: readonly Shards[]) => Uint8Array;
  /** Called with the reply for each part that was done, */
  readonly take: (reply: Reply) => void;
  /** and what is made of these in the end. */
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

const tooManyKeys = errorReply(
  `ERR the keys take more than ${replyBytesMax} bytes; ask for them with SCAN`,
);

export class EverySlot {
  readonly #asker: GroupAsker;
  readonly #whereabouts: SlotWhereabouts;

  constructor(asker: GroupAsker, whereabouts: SlotWhereabouts) {
    this.#asker = asker;
    this.#whereabouts = whereabouts;
  }

  /** Whether a command is one of these. */
  static takes(command: Uint8Array): boolean {
    return ofSlots.has(command[0]!);
  }

  /** Carries it out for all slots, or for those that it names. */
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

  /** FLUSHALL: each slot is emptied at a moment of its own. */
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

  /** KEYS: all that match a pattern. */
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

  /** RANDOMKEY: one of each group, and of these the one at a part of the way, in 2^32nds. */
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

  /** Asks for the slots, and answers once each is answered for, or cannot be. */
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

/** No error may be answered then, since errors say that nothing was done. */
const doneInPart: PortOutcome = {
  type: 'unknown',
  reason: 'some slots were reached, and others were not',
};

/** Slots in order, those that follow one another as one range. */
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
