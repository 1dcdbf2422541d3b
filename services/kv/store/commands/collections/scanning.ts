/**
 * HSCAN, SSCAN and ZSCAN. A small collection is returned at once, as in Redis. In a large one, the
 * cursor is a member's hash, which is the same on every server and after every change. So a member
 * that exists throughout a scan is returned. Members with equal hashes are returned together.
 */

import type { Steps } from '../../../../../actors/applying/slicing.js';
import { syntaxError } from '../../../../platform/redis/protocol/errors.js';
import { Glob, mayBeSlowGlob } from '../../../../platform/redis/protocol/globMatch.js';
import { latin1 } from '../../../../platform/redis/protocol/latin1.js';
import {
  array,
  bulkText,
  emptyArray,
  errorReply,
  type Reply,
} from '../../../../platform/redis/protocol/reply.js';
import { chargeScan, isPauseDue } from '../../../../platform/redis/protocol/workMeter.js';
import type { ByteSpan } from '../../byteSpan.js';
import { newEntry, readUint32 } from '../../collections/entryBuilder.js';
import { memberOfEntry } from '../../collections/memberTable.js';
import type { Sequence } from '../../collections/sequence.js';
import type { Arguments } from '../arguments.js';
import type { CommandContext, Work } from '../command.js';
import { Pacer, workOnKey } from './access.js';
import { fail, integerAt } from './parsing.js';
import { BoundedReply, bulkOf } from './replies.js';

/** Limits on the members and bytes that one scan call examines, regardless of its COUNT option. */
const scanCountMax = 50_000;
const scanBytesMax = 1024 * 1024;

export const scanSyntax = 'key cursor [MATCH pattern] [COUNT count]';

export const scanWork: Work = (args, keyspace) => {
  for (let index = 4; index < args.count; index++) if (isSlowPattern(args, index)) return Infinity;
  return args.count > 3 ? workOnKey(keyspace, args.span(1), scanCountMax) : 0;
};

/** Compiling a longer pattern takes about as long as a command may run without slices. */
const patternBytesMax = 64 * 1024;

/** Whether the pattern in an argument may make a scan of a few elements long. */
export const isSlowPattern = (args: Arguments, index: number): boolean =>
  args.ends[index]! - args.starts[index]! > patternBytesMax || mayBeSlowGlob(args.text(index));

/** Starts to match a key or member; see `Glob.start`. */
export function startMatch(glob: Glob, { bytes, start, end }: ByteSpan): boolean | undefined {
  if (glob.matchesAll) return true;
  chargeScan(4 * (end - start));
  return glob.start(latin1(bytes, start, end));
}

/** All members of a small collection, in reply order, each with its encoded value if it has one. */
export type SmallScan = readonly (readonly [member: ByteSpan, value?: Reply])[];

/**
 * A large collection to scan. Each of the first `size` entries of `sequence` starts with the `tag`
 * byte, if there is one, followed by a hash and a member.
 */
export interface LargeScan {
  readonly sequence: Sequence;
  readonly size: number;
  readonly tag?: number;
  readonly valueReply?: (entry: ByteSpan) => Reply;
}

const invalidCursor = errorReply('ERR invalid cursor');
const scanReply = (cursor: number, elements: Reply): Reply =>
  array([bulkText(String(cursor)), elements]);

/** Implements HSCAN, SSCAN and ZSCAN. It calls `open` only after it has validated the cursor. */
export function* scanMembers(
  args: Arguments,
  context: CommandContext,
  open: () => SmallScan | LargeScan,
  mayOmitValues = false,
): Steps<Reply> {
  const from = parseCursor(args.text(2));
  const source = open();
  if ('length' in source && source.length === 0) return scanReply(0, emptyArray);
  const { pattern, count, hasValues } = parseOptions(args, mayOmitValues);
  const glob = new Glob(pattern, context.hasLevel5);
  const reply = new BoundedReply(context);
  const add = (member: ByteSpan, value: Reply | undefined): void => {
    reply.push(bulkOf(member));
    if (value !== undefined && hasValues) reply.push(value);
  };
  if ('length' in source) {
    for (const [member, value] of source) {
      if (startMatch(glob, member) ?? (yield* glob.finish())) add(member, value);
      if (isPauseDue()) yield;
    }
    return scanReply(0, reply.finish());
  }
  const { sequence, size, tag, valueReply } = source;
  const tagBytes = tag === undefined ? 0 : 1;
  const key = (tag === undefined ? newEntry() : newEntry().byte(tag)).uint32(from);
  const cursor = sequence.from(from < 2 ** 32 ? sequence.countBefore(key) : size);
  const pacer = new Pacer();
  let [examinedCount, examinedBytes, previousHash] = [0, 0, -1];
  while (cursor.next() && cursor.rank < size) {
    const hash = readUint32(cursor.bytes, cursor.start + tagBytes);
    if (hash !== previousHash && (examinedCount >= count || examinedBytes > scanBytesMax))
      return scanReply(hash, reply.finish());
    previousHash = hash;
    examinedCount++;
    examinedBytes += cursor.end - cursor.start;
    const member = memberOfEntry(cursor, tagBytes);
    if (startMatch(glob, member) ?? (yield* glob.finish())) add(member, valueReply?.(cursor));
    if (pacer.isDueAfter(cursor)) yield;
  }
  return scanReply(0, reply.finish());
}

/** Reads an unsigned 64-bit number as C's `strtoul` does, where a minus sign wraps around. */
function parseCursor(text: string): number {
  if (!/^(?:[+-]?0*\d{1,20})?$/u.test(text)) fail(invalidCursor);
  const cursor = BigInt(text);
  if (cursor >= 2n ** 64n || cursor <= -(2n ** 64n)) fail(invalidCursor);
  return Number(BigInt.asUintN(64, cursor));
}

function parseOptions(args: Arguments, mayOmitValues: boolean) {
  let [pattern, count, hasValues] = ['*', 10, true];
  for (let index = 3; index < args.count; index++) {
    const option = args.keyword(index);
    const hasArgument = index + 1 < args.count;
    if (option === 'match' && hasArgument) pattern = args.text(++index);
    else if (option === 'count' && hasArgument) count = integerAt(args, ++index);
    else if (option === 'novalues' && mayOmitValues) hasValues = false;
    else fail(syntaxError);
    if (count < 1) fail(syntaxError);
  }
  return { pattern, count: Math.min(count, scanCountMax), hasValues };
}
