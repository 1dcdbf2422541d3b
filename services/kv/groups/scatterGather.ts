/**
 * Runs commands on the whole keyspace by sending a request to each group and merging the replies.
 * Each slot is covered exactly once, even during migrations. A group rejects a request unless the
 * group owns every slot in that request. A rejected request is split in half and retried.
 */
import type { Shards } from '../../shardable/shardRanges.js';
import type { RoutingTable } from '../../shards/routingTable.js';
import { FieldReader } from '../protocol/fields.js';
import { latin1 } from '../protocol/latin1.js';
import { array, errorReply, integer, nil, ok, type Reply, replyType } from '../protocol/reply.js';
import type { OnOutcome, PortOutcome } from '../redis/commandPort.js';
import { slotCount } from '../store/keySlot.js';
import { CommandReader, commandFromFields, operation } from '../store/kvCommand.js';
import { replyBytesMax } from '../store/operations/operation.js';
import { rangeArguments } from '../store/slotRanges.js';
import { slotsOf } from '../store/slots.js';
import type { SlotRouter } from './slotRouter.js';

type Slots = readonly number[];

interface ScatterRequest {
  readonly kind: 'execute' | 'query';
  readonly slots: Slots;
  /** Encodes the command for a subset of the slots. */
  readonly encodeFor: (ranges: readonly Shards[]) => Uint8Array;
  /** Receives the reply of each group that ran its part of the command successfully. */
  readonly onPartReply: (reply: Reply) => void;
  /** Builds the final reply. */
  readonly finalReply: () => Reply;
}

const scatteredOpcodes = new Set<number>([
  operation.clear,
  operation.clearSlots,
  operation.count,
  operation.countSlots,
  operation.keys,
  operation.randomKey,
]);

const tooManyKeysError = errorReply(`ERR the keys exceed ${replyBytesMax} bytes; use SCAN`);

export class ScatterGather {
  readonly #router: SlotRouter;
  readonly #routingTable: RoutingTable;

  constructor(router: SlotRouter, routingTable: RoutingTable) {
    this.#router = router;
    this.#routingTable = routingTable;
  }

  /** Whether `run` supports the command. */
  static supports(command: Uint8Array): boolean {
    return scatteredOpcodes.has(command[0]!);
  }

  /** Runs the command on the slots that it names, or on all slots. */
  run(command: Uint8Array, done: OnOutcome): void {
    const namedSlots = slotsOf(command);
    const slots = namedSlots === 'all' || namedSlots.length === 0 ? allSlots : namedSlots;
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

  /** Runs FLUSHALL. It is not atomic across groups. */
  #clear(slots: Slots, done: OnOutcome): void {
    const encodeFor = (ranges: readonly Shards[]) =>
      commandFromFields(operation.clearSlots, 0, rangeArguments(ranges));
    this.#scatterGather(
      { kind: 'execute', slots, encodeFor, onPartReply: () => {}, finalReply: () => ok },
      done,
    );
  }

  /** Runs DBSIZE by adding up the groups' key counts. */
  #count(slots: Slots, done: OnOutcome): void {
    let count = 0;
    const encodeFor = (ranges: readonly Shards[]) =>
      commandFromFields(operation.countSlots, 0, rangeArguments(ranges));
    const onPartReply = (reply: Reply) => {
      count += Number(latin1(reply, 1));
    };
    this.#scatterGather(
      { kind: 'query', slots, encodeFor, onPartReply, finalReply: () => integer(count) },
      done,
    );
  }

  /** Runs KEYS by concatenating the groups' matches. */
  #keys(pattern: Uint8Array, slots: Slots, done: OnOutcome): void {
    const keys: Reply[] = [];
    let replyByteCount = 0;
    const encodeFor = (ranges: readonly Shards[]) =>
      commandFromFields(operation.keys, 0, [pattern, ...rangeArguments(ranges)]);
    const onPartReply = (reply: Reply) => {
      replyByteCount += reply.length;
      if (replyByteCount <= replyBytesMax) for (const key of elementsOf(reply)) keys.push(key);
    };
    const finalReply = () => (replyByteCount <= replyBytesMax ? array(keys) : tooManyKeysError);
    this.#scatterGather({ kind: 'query', slots, encodeFor, onPartReply, finalReply }, done);
  }

  /**
   * Runs RANDOMKEY by getting one key from each group and picking one of those keys. The pick is
   * determined by `position / 2^32`, a fraction between 0 and 1.
   */
  #randomKey(position: Uint8Array, slots: Slots, done: OnOutcome): void {
    const keys: Reply[] = [];
    const encodeFor = (ranges: readonly Shards[]) =>
      commandFromFields(operation.randomKey, 0, [position, ...rangeArguments(ranges)]);
    const onPartReply = (reply: Reply) => {
      if (reply[0] !== replyType.nil) keys.push(reply);
    };
    const finalReply = () =>
      keys[Math.floor((Number(latin1(position)) / 2 ** 32) * keys.length)] ?? nil;
    this.#scatterGather({ kind: 'query', slots, encodeFor, onPartReply, finalReply }, done);
  }

  /**
   * Sends each group its part of the command. Calls `done` once every slot has a result or an
   * error.
   */
  #scatterGather(
    { kind, slots: requestedSlots, encodeFor, onPartReply, finalReply }: ScatterRequest,
    done: OnOutcome,
  ): void {
    let pendingCount = 1;
    let mayHaveTakenEffect = false;
    let firstFailure: PortOutcome | undefined;
    const finishPart = () => {
      if (--pendingCount > 0) return;
      if (firstFailure === undefined) done({ type: 'done', index: 0, value: finalReply() });
      else if (kind === 'execute' && mayHaveTakenEffect) done(partialOutcome);
      else done(firstFailure);
    };
    const onPartOutcome = (outcome: PortOutcome) => {
      const isDone = outcome.type === 'done' && outcome.value[0] !== replyType.error;
      if (isDone) onPartReply(outcome.value);
      else firstFailure ??= outcome;
      mayHaveTakenEffect ||= isDone || outcome.type === 'unknown';
      finishPart();
    };
    const scatter = (slots: readonly number[]): void => {
      for (const groupSlots of this.partitionByGroup(slots)) {
        pendingCount++;
        const halfLength = groupSlots.length >> 1;
        const retryInHalves = () => {
          scatter(groupSlots.slice(0, halfLength));
          scatter(groupSlots.slice(halfLength));
          finishPart();
        };
        const onRedirect = halfLength === 0 ? undefined : retryInHalves;
        const message = encodeFor(rangesOf(groupSlots));
        this.#router.route({ kind, message, shards: groupSlots, done: onPartOutcome, onRedirect });
      }
    };
    scatter(requestedSlots);
    finishPart();
  }

  partitionByGroup(slots: readonly number[]): Iterable<readonly number[]> {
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

function elementsOf(reply: Reply): readonly Reply[] {
  const reader = new FieldReader(reply, 1);
  const elements: Reply[] = [];
  while (reader.hasMore) elements.push(reader.field());
  return elements;
}
