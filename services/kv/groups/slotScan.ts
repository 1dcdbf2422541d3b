/**
 * Implements SCAN across groups. A cursor is a key hash, and hashes are ordered by slot. A scan
 * therefore walks the slots and queries the current owner of each slot. A key that exists during
 * the whole scan is returned exactly once, even if its slot migrates.
 */
import type { Shards } from '../../shardable/shardRanges.js';
import type { RoutingTable } from '../../shards/routingTable.js';
import { FieldReader } from '../protocol/fields.js';
import { latin1, latin1Bytes } from '../protocol/latin1.js';
import { array, bulkText, type Reply, replyType } from '../protocol/reply.js';
import type { OnOutcome, PortOutcome } from '../redis/commandPort.js';
import { slotCount } from '../store/keySlot.js';
import { CommandReader, commandFromFields, operation } from '../store/kvCommand.js';
import { hashRangeOf, readRanges, slotOfHash } from '../store/slotRanges.js';
import type { SlotRouter } from './slotRouter.js';

interface Scan {
  readonly pattern: Uint8Array;
  /** SCAN's COUNT: how many keys to examine. */
  readonly count: number;
  /** The slots to scan. */
  readonly ranges: readonly Shards[];
  readonly matches: Reply[];
  readonly done: OnOutcome;
}

export class SlotScan {
  readonly #router: SlotRouter;
  readonly #routingTable: RoutingTable;
  /**
   * Number of slots that one query covers. It is adjusted so that a query examines about COUNT
   * keys.
   */
  #slotSpan = 64;

  constructor(router: SlotRouter, routingTable: RoutingTable) {
    this.#router = router;
    this.#routingTable = routingTable;
  }

  /** Runs a SCAN query, with the same reply format as a single store. */
  run(command: Uint8Array, done: OnOutcome): void {
    const reader = new CommandReader(command);
    const cursor = Number(reader.integer());
    const count = Number(reader.integer());
    const pattern = reader.field();
    const ranges = readRanges(reader) ?? [{ first: 0, last: slotCount - 1 }];
    this.#scanFrom({ pattern, count, ranges, matches: [], done }, cursor, this.#slotSpan);
  }

  /** Continues a scan at hash `from`, over at most `span` slots of one group. */
  #scanFrom(scan: Scan, from: number, span: number): void {
    const range = scan.ranges.find(({ last }) => last >= slotOfHash(from));
    if (range === undefined) return finishScan(scan, 0);
    const cursor = Math.max(from, hashRangeOf(range).begin);
    const first = slotOfHash(cursor);
    const slots = this.#slotsWithSameOwner(first, Math.min(span, range.last - first + 1));
    const last = first + slots.length - 1;
    const cursorAndCount = [cursor, scan.count].map((number) => latin1Bytes(String(number)));
    const bytes = commandFromFields(operation.scan, 0, [
      ...cursorAndCount,
      scan.pattern,
      latin1Bytes(String(last)),
    ]);
    const onRedirect =
      last === first ? undefined : () => this.#scanFrom(scan, cursor, slots.length >> 1);
    const done = (outcome: PortOutcome) => this.#onPage(scan, { first, last }, outcome);
    this.#router.route({ kind: 'query', message: bytes, shards: slots, done, onRedirect });
  }

  #onPage(
    scan: Scan,
    { first, last }: { readonly first: number; readonly last: number },
    outcome: PortOutcome,
  ): void {
    if (outcome.type !== 'done' || outcome.value[0] === replyType.error) return scan.done(outcome);
    const reader = new FieldReader(outcome.value, 1);
    const nextCursor = Number(latin1(reader.field(), 1));
    const keys = new FieldReader(reader.field(), 1);
    while (keys.hasMore) scan.matches.push(keys.field());
    if (nextCursor > 0) {
      this.#slotSpan = 2 * (slotOfHash(nextCursor) - first + 1);
      return finishScan(scan, nextCursor);
    }
    this.#slotSpan = Math.min(slotCount, 4 * (last - first + 1));
    const { end: nextHash } = hashRangeOf({ first, last });
    if (scan.matches.length < scan.count) this.#scanFrom(scan, nextHash, this.#slotSpan);
    else finishScan(scan, last + 1 < slotCount ? nextHash : 0);
  }

  /**
   * Returns up to `span` consecutive slots, starting at `first`. All returned slots have the same
   * owner.
   */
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

function finishScan({ matches, done }: Scan, nextCursor: number): void {
  done({ type: 'done', index: 0, value: array([bulkText(String(nextCursor)), array(matches)]) });
}
