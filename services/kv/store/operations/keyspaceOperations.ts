/** Operations on the whole keyspace or on slot ranges. */
import { globFilter } from '../../redis/globMatch.js';
import { array, bulk, bulkText, failure, integer, nil, ok, type Reply } from '../../redis/reply.js';
import { slotCount } from '../keySlot.js';
import { latin1 } from '../latin1.js';
import type { Span } from '../record.js';
import { countIn, keyIn, placesOf, rangesLeft } from '../slotRanges.js';
import { dropSlots } from '../slots.js';
import { argument, type Operation, replyBytesMax } from './operation.js';

/** Maximum number of keys that one SCAN examines, whatever its COUNT, so others are not starved. */
const scannedMax = 50_000;
/** Approximate limit on the size of one SCAN reply. */
const scannedBytesMax = 1024 * 1024;

const tooManyKeys = failure(`ERR the keys exceed ${replyBytesMax} bytes; use SCAN`);

export const clear: Operation = (keyspace) => {
  keyspace.clear();
  return ok;
};

/** Removes the keys in the given slot ranges, or clears the store if it has no other keys. */
export const clearSlots: Operation = (keyspace, command) => {
  const ranges = rangesLeft(command) ?? [];
  if (countIn(keyspace, ranges) === keyspace.size) keyspace.clear();
  else for (const range of ranges) dropSlots(keyspace, range);
  return ok;
};

export const count: Operation = (keyspace) => integer(keyspace.size);

export const countSlots: Operation = (keyspace, command) =>
  integer(countIn(keyspace, rangesLeft(command) ?? []));

/**
 * SCAN. The cursor is a key hash, or 0 at the end. Hashes are stable and the same on every server,
 * so a key that exists throughout a scan is returned whichever servers respond. Keys with equal
 * hashes are returned together.
 */
export const scan: Operation = (keyspace, command) => {
  const from = Number(command.integer());
  const wanted = Math.min(Number(command.integer()), scannedMax);
  const isMatch = globFilter(textOf(argument(command)));
  const lastSlot = command.hasMore ? Number(command.integer()) : slotCount - 1;
  const { end } = placesOf({ first: lastSlot, last: lastSlot });
  const found: Reply[] = [];
  let bytes = 0;
  let looked = 0;
  let last = -1;
  const next = keyspace.visit(from, (key, place) => {
    if (place >= end) return false;
    if (place !== last && (looked >= wanted || bytes > scannedBytesMax)) return false;
    last = place;
    looked++;
    if (isMatch(textOf(key))) bytes += found.push(keyReply(key)) && key.end - key.start;
    return true;
  });
  const isOver = next === undefined || next >= end;
  return array([bulkText(isOver ? '0' : String(next)), array(found)]);
};

/** KEYS: returns all keys that match a pattern. */
export const keys: Operation = (keyspace, command) => {
  const isMatch = globFilter(textOf(argument(command)));
  const ranges = rangesLeft(command) ?? [allSlots];
  const found: Reply[] = [];
  let bytes = 0;
  for (const { begin, end } of ranges.map(placesOf)) {
    keyspace.visit(begin, (key, place) => {
      if (place >= end) return false;
      if (isMatch(textOf(key))) {
        found.push(keyReply(key));
        bytes += key.end - key.start + keyFramingBytes;
      }
      return bytes <= replyBytesMax;
    });
  }
  return bytes <= replyBytesMax ? array(found) : tooManyKeys;
};

/** RANDOMKEY. The argument divided by 2^32 is the key's relative position in the keyspace. */
export const randomKey: Operation = (keyspace, command) => {
  const part = Number(command.integer()) / 2 ** 32;
  const ranges = rangesLeft(command) ?? [allSlots];
  const key = keyIn(keyspace, ranges, Math.floor(part * countIn(keyspace, ranges)));
  return key === undefined ? nil : keyReply(key);
};

const allSlots = { first: 0, last: slotCount - 1 };

/** Approximate framing overhead of a key in a reply. */
const keyFramingBytes = 5;

const keyReply = ({ bytes, start, end }: Span) => bulk(bytes, start, end);
const textOf = ({ bytes, start, end }: Span) => latin1(bytes, start, end);
