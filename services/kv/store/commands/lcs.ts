/** LCS: the longest common subsequence of two strings, by dynamic programming. */

import type { Steps } from '../../../../actors/applying/slicing.js';
import { limitError, syntaxError } from '../../../platform/redis/protocol/errors.js';
import {
  array,
  bulk,
  errorReply,
  integer,
  mapReply,
  type Reply,
} from '../../../platform/redis/protocol/reply.js';
import { charge, chargeAllocation } from '../../../platform/redis/protocol/workMeter.js';
import type { Keyspace } from '../keyspace.js';
import type { Arguments } from './arguments.js';
import { fail, integerAt } from './collections/parsing.js';
import {
  type CommandContext,
  defineCommand,
  keysPerStep,
  type StoreCommand,
  twoKeys,
} from './command.js';

/** The size limit of the LCS table. A cell takes two bytes, so the table stays below 50 MiB. */
const cellsMax = 2 ** 24;
/** Computing this many table cells counts as one unit of `Work`, like accessing one key. */
const cellsPerWork = 64;

const notAString = errorReply('ERR The specified keys must contain string values');
const lenWithIdxError = errorReply(
  'ERR If you want both the length and indexes, please just use IDX.',
);
const tableTooLarge = limitError(
  `ERR the strings are too long for LCS: the product of their lengths must be below ${cellsMax}`,
);

interface LcsOptions {
  wantsLength: boolean;
  wantsIndexes: boolean;
  wantsMatchLengths: boolean;
  matchLengthMin: number;
}

function parseOptions(args: Arguments): LcsOptions {
  const options: LcsOptions = {
    wantsLength: false,
    wantsIndexes: false,
    wantsMatchLengths: false,
    matchLengthMin: 0,
  };
  for (let index = 3; index < args.count; index++) {
    const option = args.keyword(index);
    if (option === 'len') options.wantsLength = true;
    else if (option === 'idx') options.wantsIndexes = true;
    else if (option === 'withmatchlen') options.wantsMatchLengths = true;
    else if (option === 'minmatchlen' && index + 1 < args.count)
      options.matchLengthMin = integerAt(args, ++index);
    else fail(syntaxError);
  }
  return options.wantsLength && options.wantsIndexes ? fail(lenWithIdxError) : options;
}

/** Returns the string of the key at `index`. A missing key counts as an empty string. */
function stringAt(args: Arguments, index: number, keyspace: Keyspace): Uint8Array | undefined {
  const item = keyspace.get(args.span(index));
  if (item === undefined) return new Uint8Array(0);
  return item.isString ? item.bytes.subarray(item.start, item.end) : undefined;
}

/** A substring that both strings contain, with its offset in each of them. */
interface Match {
  firstStart: number;
  secondStart: number;
  length: number;
}

/** Returns the ranges of a longest common subsequence, from the last to the first. */
function* findMatches(first: Uint8Array, second: Uint8Array): Steps<Match[]> {
  // Cell `i * width + j` holds the LCS length of the two prefixes with i and j bytes.
  const width = second.length + 1;
  const lengths = new Uint16Array((first.length + 1) * width);
  chargeAllocation(lengths.byteLength);
  let cellsUntilPause = keysPerStep * cellsPerWork;
  for (let i = 1; i <= first.length; i++) {
    for (let j = 1, cell = i * width + 1; j < width; j++, cell++) {
      lengths[cell] =
        first[i - 1] === second[j - 1]
          ? lengths[cell - width - 1]! + 1
          : Math.max(lengths[cell - width]!, lengths[cell - 1]!);
      if (--cellsUntilPause > 0) continue;
      cellsUntilPause = keysPerStep * cellsPerWork;
      charge(cellsUntilPause >>> 1);
      yield;
    }
  }
  charge((keysPerStep * cellsPerWork - cellsUntilPause) >>> 1);
  const matches: Match[] = [];
  let match: Match | undefined;
  for (let i = first.length, j = second.length; lengths[i * width + j]! > 0;) {
    charge(1);
    if (first[i - 1] === second[j - 1]) {
      if (match === undefined) matches.push((match = { firstStart: 0, secondStart: 0, length: 0 }));
      [match.firstStart, match.secondStart] = [--i, --j];
      match.length++;
      continue;
    }
    match = undefined;
    if (lengths[(i - 1) * width + j]! > lengths[i * width + j - 1]!) i--;
    else j--;
    if ((i + j) % (keysPerStep * cellsPerWork) === 0) yield;
  }
  return matches;
}

function matchReply({ firstStart, secondStart, length }: Match, withLength: boolean): Reply {
  const ranges = [firstStart, secondStart].map((start) =>
    array([integer(start), integer(start + length - 1)]),
  );
  return array(withLength ? [...ranges, integer(length)] : ranges);
}

function* lcs(args: Arguments, { keyspace }: CommandContext): Steps<Reply> {
  const [first, second] = [stringAt(args, 1, keyspace), stringAt(args, 2, keyspace)];
  if (first === undefined || second === undefined) return notAString;
  const { wantsLength, wantsIndexes, wantsMatchLengths, matchLengthMin } = parseOptions(args);
  if (first.length * second.length >= cellsMax) return tableTooLarge;
  const matches = first.length * second.length === 0 ? [] : yield* findMatches(first, second);
  const totalLength = matches.reduce((sum, { length }) => sum + length, 0);
  if (wantsLength) return integer(totalLength);
  if (wantsIndexes) {
    const longMatches = matches.filter(({ length }) => length >= matchLengthMin);
    return mapReply([
      ['matches', array(longMatches.map((match) => matchReply(match, wantsMatchLengths)))],
      ['len', integer(totalLength)],
    ]);
  }
  const subsequence = new Uint8Array(totalLength);
  let offset = totalLength;
  for (const { firstStart, length } of matches)
    subsequence.set(first.subarray(firstStart, firstStart + length), (offset -= length));
  return bulk(subsequence);
}

export const lcsCommand: StoreCommand = defineCommand({
  name: 'lcs',
  opcode: 142,
  arity: -3,
  flags: 'readonly',
  group: 'string',
  keys: twoKeys,
  reply: 'long',
  // Assume the worst case, since an earlier command in a transaction may lengthen the strings.
  work: () => cellsMax / cellsPerWork,
  syntax: 'key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]',
  summary: 'Returns the longest common subsequence of two strings.',
  run: lcs,
});
