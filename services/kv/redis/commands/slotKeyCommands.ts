/** The subcommands of CLUSTER that read the keys of a slot. */

import { commandFactory } from '../../../platform/redis/commands/command.js';
import {
  commandFromFields,
  encodeCommand,
} from '../../../platform/redis/protocol/commandEncoding.js';
import { notAnInteger } from '../../../platform/redis/protocol/errors.js';
import { FieldReader } from '../../../platform/redis/protocol/fields.js';
import { keySlot, slotCount } from '../../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import {
  array,
  errorReply,
  type Reply,
  replyType,
} from '../../../platform/redis/protocol/reply.js';
import { integerArgument } from '../../../platform/redis/protocol/request.js';
import type { CommandHandler, RedisCommand } from '../../../platform/redis/session.js';
import { operation } from '../../store/kvCommand.js';
import { hashRangeOf, rangeArguments } from '../../store/slotRanges.js';

const countKeys: CommandHandler = (request, session) => {
  const slot = integerArgument(request, 2);
  if (slot === undefined) return session.reply(notAnInteger);
  if (!isSlot(slot)) return session.reply(errorReply('ERR Invalid slot'));
  const range = { first: Number(slot), last: Number(slot) };
  session.query(commandFromFields(operation.countSlots, 0, rangeArguments([range])));
};

const getKeys: CommandHandler = (request, session) => {
  const [slot, count] = [integerArgument(request, 2), integerArgument(request, 3)];
  if (slot === undefined || count === undefined) return session.reply(notAnInteger);
  if (!isSlot(slot) || count < 0) {
    return session.reply(errorReply('ERR Invalid slot or number of keys'));
  }
  const slotNumber = Number(slot);
  const { begin } = hashRangeOf({ first: slotNumber, last: slotNumber });
  const [from, countArgument, last] = [begin, count, slotNumber].map((value) =>
    latin1Bytes(String(value)),
  );
  const query = encodeCommand(operation.scan, 0, from!, countArgument!, latin1Bytes('*'), last!);
  session.query(query, {
    transformReply: (reply) => keysFromScan(reply, slotNumber, Number(count)),
  });
};

/**
 * Extracts at most `countMax` keys from a SCAN reply. Hash collisions can make the reply longer.
 */
function keysFromScan(scanReply: Reply, slot: number, countMax: number): Reply {
  if (scanReply[0] !== replyType.array) return scanReply;
  const scanReader = new FieldReader(scanReply, 1);
  scanReader.next();
  const reader = new FieldReader(scanReader.field(), 1);
  const keys: Reply[] = [];
  while (reader.hasMore && keys.length < countMax) {
    const key = reader.field();
    if (keySlot(key, 1) === slot) keys.push(key);
  }
  return array(keys);
}

const isSlot = (slot: number | bigint) => slot >= 0 && slot < slotCount;

const readSubcommand = commandFactory('readonly stale', 'cluster');

export const slotKeyCommands: readonly RedisCommand[] = [
  readSubcommand('countkeysinslot slot', 3, 'Counts the keys in a slot.', countKeys),
  readSubcommand('getkeysinslot slot count', 4, 'Keys of a slot.', getKeys),
];
