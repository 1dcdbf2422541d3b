/**
 * Runs commands on the whole keyspace by sending a request to each group and merging the replies.
 * Each slot is covered exactly once, even during migrations. A group rejects a request unless it
 * owns every slot in it. The redirect names one slot, and the request is split at that slot. The
 * second half goes to the slot's new owner, or backs off while the slot is migrating. The number of
 * requests thus grows with the number of ranges, not with the number of slots.
 */

import type { OnOutcome, PortOutcome, PortSuccess } from '../../platform/redis/commandPort.js';
import {
  CommandReader,
  commandFromFields,
  firstQueryOpcode,
} from '../../platform/redis/protocol/commandEncoding.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import {
  errorReply,
  integer,
  nil,
  ok,
  type Reply,
  replyType,
} from '../../platform/redis/protocol/reply.js';
import type { ShardObjection } from '../../platform/sharding/shardable/shardable.js';
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import type { RoutingTable } from '../../platform/sharding/shards/routing/routingTable.js';
import type { ShardRequest } from '../../platform/sharding/shards/routing/shardRequest.js';
import { replyBytesMax } from '../store/commands/command.js';
import { operation } from '../store/kvCommand.js';
import { rangeArguments, readRanges } from '../store/slotRanges.js';
import { slotsOf } from '../store/slots.js';
import { mergedResultOf, type SlotRouter } from './slotRouter.js';

/** Describes how to divide a keyspace-wide command among groups, and how to merge the replies. */
export interface ScatterPlan {
  /** The slots that the command is restricted to. Undefined means all. */
  readonly ranges: readonly Shards[] | undefined;
  /** Encodes the command for a subset of the slots. */
  readonly encodeFor: (ranges: readonly Shards[]) => Uint8Array;
  readonly merge: (replies: readonly Reply[]) => Reply;
}

type Routing = Pick<ShardRequest<Uint8Array, PortOutcome>, 'shards' | 'shouldSplit' | 'onRedirect'>;

const scatteredOpcodes = new Set<number>([
  operation.clear,
  operation.clearSlots,
  operation.count,
  operation.countSlots,
  operation.keys,
  operation.randomKey,
]);

const tooManyKeysError = errorReply(`ERR the keys exceed ${replyBytesMax} bytes; use SCAN`);

/**
 * When a request meets a migrating slot, only this many slots wait for the move. The later slots
 * are retried immediately, and the span doubles each time. Otherwise the request would wait for
 * each move of a rebalance in turn.
 */
const waitingSpanMin = 16;

export class ScatterGather {
  readonly #router: SlotRouter;
  readonly #routingTable: RoutingTable;

  constructor(router: SlotRouter, routingTable: RoutingTable) {
    this.#router = router;
    this.#routingTable = routingTable;
  }

  static supports(command: Uint8Array): boolean {
    return scatteredOpcodes.has(command[0]!);
  }

  /**
   * Runs the command on the slots that it names, or on all slots. Calls `done` once every slot has
   * a result or an error.
   */
  run(command: Uint8Array, done: OnOutcome): void {
    const namedSlots = slotsOf(command);
    const requestedSlots = namedSlots === 'all' || namedSlots.length === 0 ? allSlots : namedSlots;
    const kind = command[0]! < firstQueryOpcode ? 'execute' : 'query';
    const { encodeFor, merge } = scatterPlanOf(command);
    const parts: PortSuccess[] = [];
    let wasSplit = false;
    let pendingCount = 1;
    let mayHaveTakenEffect = false;
    let firstFailure: PortOutcome | undefined;
    const finishPart = () => {
      if (--pendingCount > 0) return;
      if (firstFailure === undefined)
        done(mergedResultOf(merge(parts.map(({ value }) => value)), parts, wasSplit));
      else if (kind === 'execute' && mayHaveTakenEffect) done(partialOutcome);
      else done(firstFailure);
    };
    const onPartOutcome = (outcome: PortOutcome) => {
      const isDone = outcome.type === 'done' && outcome.value[0] !== replyType.error;
      if (isDone) parts.push(outcome);
      else firstFailure ??= outcome;
      mayHaveTakenEffect ||= isDone || outcome.type === 'unknown';
      finishPart();
    };
    // Route by the first slot only. The group that owns it checks the other slots.
    const sendPart = (slots: readonly number[], waitingSpan = waitingSpanMin): void => {
      const shouldSplit = ({ why, shard }: ShardObjection) =>
        slots.indexOf(shard) > 0 || (why === 'busy' && slots.length > waitingSpan);
      const onRedirect = (redirect?: ShardObjection) => {
        const position = slots.indexOf(redirect!.shard);
        const length = position > 0 ? position : waitingSpan;
        sendPart(slots.slice(0, length), position > 0 ? waitingSpanMin : waitingSpan);
        sendPart(slots.slice(length), position > 0 ? waitingSpanMin : 2 * waitingSpan);
        finishPart();
      };
      send(slots, { shards: [slots[0]!], shouldSplit, onRedirect });
    };
    const send = (slots: readonly number[], routing: Routing): void => {
      pendingCount++;
      const message = encodeFor(rangesOf(slots));
      this.#router.route({ kind, message, done: onPartOutcome, ...routing });
    };
    for (const slots of this.#partitionByGroup(requestedSlots)) {
      const onRedirect = () => {
        wasSplit = true;
        sendPart(slots);
        finishPart();
      };
      send(slots, { shards: slots, onRedirect });
    }
    finishPart();
  }

  #partitionByGroup(slots: readonly number[]): Iterable<readonly number[]> {
    const byGroup = new Map<string, number[]>();
    for (const slot of slots) {
      const group = this.#routingTable.groupOf(slot);
      const groupSlots = byGroup.get(group);
      if (groupSlots === undefined) byGroup.set(group, [slot]);
      else groupSlots.push(slot);
    }
    return byGroup.values();
  }
}

export function scatterPlanOf(command: Uint8Array): ScatterPlan {
  const reader = new CommandReader(command);
  const planOf = (
    opcode: number,
    leadingArguments: readonly Uint8Array[],
    merge: ScatterPlan['merge'],
  ) => ({
    ranges: readRanges(reader),
    encodeFor: (ranges: readonly Shards[]) =>
      commandFromFields(opcode, 0, [...leadingArguments, ...rangeArguments(ranges)]),
    merge,
  });
  switch (reader.opcode) {
    case operation.keys:
      return planOf(operation.keys, [reader.field()], concatenateKeys);
    case operation.randomKey: {
      const position = reader.field();
      return planOf(operation.randomKey, [position], (replies) => pickKey(replies, position));
    }
    case operation.count:
    case operation.countSlots:
      return planOf(operation.countSlots, [], (replies) =>
        integer(replies.reduce((sum, reply) => sum + Number(latin1(reply, 1)), 0)),
      );
    default:
      // FLUSHALL is not atomic across groups.
      return planOf(operation.clearSlots, [], () => ok);
  }
}

/** Joins array replies by copying their bodies whole, without decoding each key. */
function concatenateKeys(replies: readonly Reply[]): Reply {
  const length = replies.reduce((sum, reply) => sum + reply.length - 1, 1);
  if (length > replyBytesMax) return tooManyKeysError;
  const joined = new Uint8Array(length);
  joined[0] = replyType.array;
  let offset = 1;
  for (const reply of replies) {
    joined.set(reply.subarray(1), offset);
    offset += reply.length - 1;
  }
  return joined;
}

/** Picks one of the random keys that the groups returned. `position` is a random 32-bit number. */
function pickKey(replies: readonly Reply[], position: Uint8Array): Reply {
  const keys = replies.filter((reply) => reply[0] !== replyType.nil);
  return keys[Math.floor((Number(latin1(position)) / 2 ** 32) * keys.length)] ?? nil;
}

const allSlots = Array.from({ length: slotCount }, (_, slot) => slot);

/**
 * The outcome of a write that may have partly succeeded. An error reply would be wrong here,
 * because an error promises that the write had no effect.
 */
const partialOutcome: PortOutcome = {
  type: 'unknown',
  reason: 'some slots were reached, and others were not',
};

/** Merges consecutive slots of a sorted list into ranges. */
function rangesOf(slots: readonly number[]): readonly Shards[] {
  const ranges: { first: number; last: number }[] = [];
  for (const slot of slots) {
    const previous = ranges.at(-1);
    if (previous?.last === slot - 1) previous.last = slot;
    else ranges.push({ first: slot, last: slot });
  }
  return ranges;
}
