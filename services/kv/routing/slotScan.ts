/**
 * Implements SCAN across groups. A cursor is a key hash, and hashes are ordered by slot. A scan
 * therefore walks the slots and queries the current owner of each slot. A key that exists during
 * the whole scan is returned exactly once, even if its slot migrates.
 */

import type { OnOutcome, PortOutcome, PortSuccess } from '../../platform/redis/commandPort.js';
import { CommandReader, commandFromFields } from '../../platform/redis/protocol/commandEncoding.js';
import { FieldReader } from '../../platform/redis/protocol/fields.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { array, bulkText, type Reply, replyType } from '../../platform/redis/protocol/reply.js';
import {
  clipRanges,
  type ShardRange,
  type Shards,
} from '../../platform/sharding/shardable/shardRanges.js';
import type { RoutingTable } from '../../platform/sharding/shards/routing/routingTable.js';
import { operation, scanFlag } from '../store/kvCommand.js';
import { hashRangeOf, rangeArguments, readRanges, slotOfHash } from '../store/slotRanges.js';
import { mergedResultOf, type SlotRouter } from './slotRouter.js';

interface ScanQuery {
  readonly cursor: number;
  readonly pattern: Uint8Array;
  /** SCAN's COUNT: how many keys to examine. */
  readonly count: number;
  /** SCAN's TYPE filter, encoded as flags. */
  readonly typeFlags: number;
  readonly ranges: readonly Shards[];
}

interface Scan extends ScanQuery {
  readonly matches: Reply[];
  readonly pages: PortSuccess[];
  wasSplit: boolean;
  readonly done: OnOutcome;
}

export class SlotScan {
  readonly #router: SlotRouter;
  readonly #routingTable: RoutingTable;
  /** How many slots one query covers. It adapts, so that a query examines about COUNT keys. */
  #slotSpan = 64;

  constructor(router: SlotRouter, routingTable: RoutingTable) {
    this.#router = router;
    this.#routingTable = routingTable;
  }

  /** Runs a SCAN query, with the same reply format as a single store. */
  run(command: Uint8Array, done: OnOutcome): void {
    const scan = { ...scanQueryOf(command), matches: [], pages: [], wasSplit: false, done };
    this.#scanFrom(scan, scan.cursor, this.#slotSpan);
  }

  /** Continues a scan from the key hash `from`, over at most `span` slots of one group. */
  #scanFrom(scan: Scan, from: number, span: number): void {
    const range = scan.ranges.find(({ last }) => last >= slotOfHash(from));
    if (range === undefined) return finishScan(scan, 0);
    const cursor = Math.max(from, hashRangeOf(range).begin);
    const first = slotOfHash(cursor);
    const slots = this.#slotsWithSameOwner(first, Math.min(span, range.last - first + 1));
    const page = { first, last: first + slots.length - 1 };
    this.#router.route({
      ...this.#pageRequest(scan, cursor, page),
      shards: slots,
      onRedirect: () => {
        scan.wasSplit = true;
        this.#queryFirstSlotOwner(scan, cursor, page);
      },
    });
  }

  /**
   * Asks the first slot's owner for a page. If a later slot has moved, the page stops before it.
   */
  #queryFirstSlotOwner(scan: Scan, cursor: number, { first, last }: Shards): void {
    this.#router.route({
      ...this.#pageRequest(scan, cursor, { first, last }),
      shards: [first],
      shouldSplit: ({ shard }) => first < shard && shard <= last,
      onRedirect: (redirect) =>
        this.#queryFirstSlotOwner(scan, cursor, { first, last: redirect!.shard - 1 }),
    });
  }

  #pageRequest(scan: Scan, cursor: number, page: Shards) {
    const done = (outcome: PortOutcome) => this.#onPage(scan, page, outcome);
    return { kind: 'query', message: pageQueryOf(scan, cursor, page.last), done } as const;
  }

  #onPage(scan: Scan, { first, last }: Shards, outcome: PortOutcome): void {
    if (outcome.type !== 'done' || outcome.value[0] === replyType.error) return scan.done(outcome);
    scan.pages.push(outcome);
    const nextCursor = readPage(outcome.value, scan.matches);
    if (nextCursor > 0) {
      this.#slotSpan = 2 * (slotOfHash(nextCursor) - first + 1);
      return finishScan(scan, nextCursor);
    }
    this.#slotSpan = Math.min(slotCount, 4 * (last - first + 1));
    const { end: nextHash } = hashRangeOf({ first, last });
    if (scan.matches.length < scan.count) this.#scanFrom(scan, nextHash, this.#slotSpan);
    else finishScan(scan, last + 1 < slotCount ? nextHash : 0);
  }

  /** Returns up to `span` consecutive slots from `first` that have the same owner. */
  #slotsWithSameOwner(first: number, span: number): readonly number[] {
    const group = this.#routingTable.groupOf(first);
    const slots = [first];
    for (let slot = first + 1; slot < Math.min(first + span, slotCount); slot++) {
      if (this.#routingTable.groupOf(slot) !== group) break;
      slots.push(slot);
    }
    return slots;
  }
}

function finishScan({ matches, pages, wasSplit, done }: Scan, nextCursor: number): void {
  done(mergedResultOf(scanReplyOf(nextCursor, matches), pages, wasSplit));
}

const scanReplyOf = (cursor: number, matches: readonly Reply[]) =>
  array([bulkText(String(cursor)), array(matches)]);

const numberArgument = (number: number) => latin1Bytes(String(number));

function scanQueryOf(command: Uint8Array): ScanQuery {
  const reader = new CommandReader(command);
  const cursor = Number(reader.integer());
  const count = Number(reader.integer());
  const pattern = reader.field();
  const typeFlags = reader.flags & ~scanFlag.ranges;
  if (reader.hasFlag(scanFlag.ranges))
    return { cursor, count, pattern, typeFlags, ranges: readRanges(reader) ?? [] };
  const last = reader.hasMore ? Number(reader.integer()) : slotCount - 1;
  return { cursor, count, pattern, typeFlags, ranges: [{ first: 0, last }] };
}

/** Encodes the query for one group's slots, from `cursor` to the end of slot `last`. */
function pageQueryOf(
  { count, pattern, typeFlags }: ScanQuery,
  cursor: number,
  last: number,
): Uint8Array {
  const fields = [numberArgument(cursor), numberArgument(count), pattern, numberArgument(last)];
  return commandFromFields(operation.scan, typeFlags, fields);
}

/** Adds a page's keys to `matches`, and returns the page's cursor. */
function readPage(page: Reply, matches: Reply[]): number {
  const reader = new FieldReader(page, 1);
  const nextCursor = Number(latin1(reader.field(), 1));
  const keys = new FieldReader(reader.field(), 1);
  while (keys.hasMore) matches.push(keys.field());
  return nextCursor;
}

/** Maximum number of slot ranges that one SCAN queries at the same time. */
const scanPartsMax = 8;

/** A SCAN that is split into one query per slot range, so that the queries can run in parallel. */
export interface SplitScan {
  readonly count: number;
  /** Whether the parts reach the end of the slots to scan. */
  readonly isComplete: boolean;
  readonly parts: readonly (ShardRange & {
    readonly command: Uint8Array;
    /**
     * The fallback query if the slots have moved. {@link SlotScan} runs it and follows redirects.
     */
    readonly standalone: Uint8Array;
  })[];
}

/** Splits a SCAN into one query for each range of `owners`, which must be sorted. */
export function scanPartsOf(command: Uint8Array, owners: readonly ShardRange[]): SplitScan {
  const scan = scanQueryOf(command);
  const { cursor, count, pattern } = scan;
  const remaining = clipRanges(scan.ranges, { first: slotOfHash(cursor), last: slotCount - 1 })
    .filter(({ first, last }) => first <= last)
    .flatMap((range) => clipRanges(owners, range));
  const parts = remaining.slice(0, scanPartsMax).map((range) => {
    const from = Math.max(cursor, hashRangeOf(range).begin);
    const fields = [
      numberArgument(from),
      numberArgument(count),
      pattern,
      ...rangeArguments([range]),
    ];
    const standalone = commandFromFields(operation.scan, scanFlag.ranges | scan.typeFlags, fields);
    return { ...range, command: pageQueryOf(scan, from, range.last), standalone };
  });
  return { count, parts, isComplete: remaining.length <= scanPartsMax };
}

/** Concatenates the pages into one reply. Stops after an incomplete page, or once COUNT is met. */
export function mergeScanPages(
  { count, parts, isComplete }: SplitScan,
  pages: readonly Reply[],
): Reply {
  const matches: Reply[] = [];
  for (const [index, page] of pages.entries()) {
    const nextCursor = readPage(page, matches);
    const { end } = hashRangeOf(parts[index]!);
    if (nextCursor > 0 && nextCursor < end) return scanReplyOf(nextCursor, matches);
    const isLast = index === pages.length - 1;
    if (isLast ? !isComplete : matches.length >= count) return scanReplyOf(end, matches);
  }
  return scanReplyOf(0, matches);
}
