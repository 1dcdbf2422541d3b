/** Converts between replies and Lua values, by the rules of Redis. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { FieldReader } from '../../../platform/redis/protocol/fields.js';
import { latin1, putLatin1 } from '../../../platform/redis/protocol/latin1.js';
import {
  aggregate,
  booleanReply,
  double,
  integer,
  nil,
  type Reply,
  replyType,
} from '../../../platform/redis/protocol/reply.js';
import { allocateString, charge } from '../meter.js';
import { stringToNumber, toInt64 } from '../numbers.js';
import { isPauseDue } from '../pausing.js';
import { Table, type Value } from '../values.js';
import { untilZero } from './builtin.js';

export type RespVersion = 2 | 3;

/** The maximum nesting depth of a reply. A deeper table is replaced by an error element. */
const replyNestingMax = 128;

/** Converts a message to a Lua error table. A one-word message gets the error code `ERR`. */
export function errorTable(message: string): Table {
  const text = untilZero(message);
  const space = text.indexOf(' ');
  let [start, end] = [space + 1, text.length];
  while (start < end && '\r\n'.includes(text[start]!)) start++;
  while (start < end && '\r\n'.includes(text[end - 1]!)) end--;
  allocateString(text.length);
  charge(text.length - (end - start));
  return Table.of({ err: `${space < 0 ? 'ERR' : text.slice(0, space)} ${text.slice(start, end)}` });
}

const valueSteps = 6;
const aggregateTypes: ReadonlySet<number> = new Set([
  replyType.array,
  replyType.set,
  replyType.map,
  replyType.nestedMap,
  replyType.pairs,
]);

/** Converts the reply in `bytes[start, end)` to a Lua value, by the rules of a RESP version. */
export function toValue(version: RespVersion, bytes: Reply, start = 0, end = bytes.length): Value {
  const type = bytes[start]!;
  charge(valueSteps);
  if (type === replyType.nil || type === replyType.nilArray)
    return version === 2 ? false : undefined;
  if (!aggregateTypes.has(type)) {
    allocateString(end - start);
    charge((end - start) >> 1);
    return scalar(version, type, latin1(bytes, start + 1, end));
  }
  const items: Value[] = [];
  for (const reader = new FieldReader(bytes, start + 1); reader.offset < end;) {
    reader.next();
    items.push(toValue(version, bytes, reader.start, reader.end));
  }
  return aggregateValue(version, type, items);
}

/** Like `toValue`, but yields between the elements of an aggregate when a pause is due. */
export function* toValueInSteps(version: RespVersion, reply: Reply): Steps<Value> {
  if (!aggregateTypes.has(reply[0]!)) return toValue(version, reply);
  charge(valueSteps);
  const items: Value[] = [];
  for (const reader = new FieldReader(reply, 1); reader.hasMore;) {
    reader.next();
    items.push(toValue(version, reply, reader.start, reader.end));
    if (isPauseDue()) yield;
  }
  return aggregateValue(version, reply[0]!, items);
}

function scalar(version: RespVersion, type: number, text: string): Value {
  if (type === replyType.bulk) return text;
  if (type === replyType.integer) return Number(text);
  if (type === replyType.status) return Table.of({ ok: text });
  if (type === replyType.error) return errorTable(text);
  if (type === replyType.boolean) return version === 2 ? Number(text === 't') : text === 't';
  if (version === 2) return text;
  if (type === replyType.double) return Table.of({ double: stringToNumber(text) });
  if (type === replyType.bigNumber) return Table.of({ big_number: text });
  return Table.of({ verbatim_string: Table.of({ string: text, format: 'txt' }) });
}

function aggregateValue(version: RespVersion, type: number, items: Value[]): Table {
  const nestsPairs = type === (version === 3 ? replyType.pairs : replyType.nestedMap);
  if (!nestsPairs && (version === 2 || type === replyType.array)) return new Table(items);
  const table = new Table();
  if (type === replyType.set) {
    for (const item of items) table.set(item, true);
    return Table.of({ set: table });
  }
  for (let i = 0; i < items.length; i += 2) {
    if (nestsPairs) table.set(i / 2 + 1, new Table(items.slice(i, i + 2)));
    else table.set(items[i], items[i + 1]);
  }
  return nestsPairs ? table : Table.of({ map: table });
}

function textReply(type: number, text: string): Reply {
  allocateString(text.length + 128);
  charge(text.length >> 2);
  const reply = new Uint8Array(1 + text.length);
  reply[0] = type;
  putLatin1(reply, 1, text);
  return reply;
}

/** Builds a one-line reply: a status, an error or a big number. Line breaks become spaces. */
export function lineReply(type: number, text: string): Reply {
  const reply = textReply(type, text);
  for (let i = 1; i < reply.length; i++) if (reply[i] === 10 || reply[i] === 13) reply[i] = 32;
  return reply;
}

/** Converts a value to a reply. Returns the value itself if it is a table of elements. */
function simpleReply(version: RespVersion, value: Value, nesting: number): Reply | Table {
  charge(8);
  if (typeof value === 'string') return textReply(replyType.bulk, value);
  if (typeof value === 'number') {
    const whole = toInt64(value);
    allocateString(128);
    return integer(Number.isSafeInteger(whole) ? whole : BigInt(whole));
  }
  if (typeof value === 'boolean' && version === 3) return booleanReply(value);
  if (!(value instanceof Table)) return value === true ? integer(1) : nil;
  if (nesting === replyNestingMax) return lineReply(replyType.error, 'ERR reached lua stack limit');
  return taggedReply(value) ?? value;
}

/** Converts a script's result to a reply. `version` is the RESP version that the script chose. */
export function toReply(version: RespVersion, value: Value): Reply | Steps<Reply> {
  const reply = simpleReply(version, value, 0);
  return reply instanceof Table ? aggregateReply(version, reply, 0) : reply;
}

function* aggregateReply(version: RespVersion, table: Table, nesting: number): Steps<Reply> {
  const [map, set] = [table.get('map'), table.get('set')];
  const members = map instanceof Table ? map : set;
  const isMap = map instanceof Table;
  const elements: Reply[] = [];
  let size = 0;
  for (const element of members instanceof Table ? membersOf(members, isMap) : itemsOf(table)) {
    let reply = simpleReply(version, element, nesting + 1);
    if (reply instanceof Table) reply = yield* aggregateReply(version, reply, nesting + 1);
    size += reply.length + 4;
    elements.push(reply);
    if (isPauseDue()) yield;
  }
  allocateString(size + 128);
  if (!(members instanceof Table)) return aggregate(replyType.array, elements);
  return aggregate(isMap ? replyType.map : replyType.set, elements);
}

function* itemsOf(table: Table): Generator<Value> {
  for (let i = 1; table.get(i) !== undefined; i++) yield table.get(i);
}

function* membersOf(table: Table, withValues: boolean): Generator<Value> {
  for (let position = table.seek(0); position >= 0; position = table.seek(position + 1)) {
    yield table.keyAt(position);
    if (withValues) yield table.valueAt(position);
  }
}

/** Converts a table such as `{ok = 'OK'}`, whose field names a type of reply. */
function taggedReply(table: Table): Reply | undefined {
  const error = table.get('err');
  if (typeof error === 'string') return lineReply(replyType.error, untilZero(error));
  const status = table.get('ok');
  if (typeof status === 'string') return lineReply(replyType.status, untilZero(status));
  const number = table.get('double');
  if (typeof number === 'number') return double(number);
  const digits = table.get('big_number');
  if (typeof digits === 'string') return lineReply(replyType.bigNumber, digits);
  const verbatim = table.get('verbatim_string');
  if (!(verbatim instanceof Table) || typeof verbatim.get('format') !== 'string') return undefined;
  const text = verbatim.get('string');
  return typeof text === 'string' ? textReply(replyType.verbatim, text) : undefined;
}
