/**
 * XGROUP, which manages consumer groups and their consumers. As in Redis, no command on a group
 * counts as a change of a watched key, unless it creates the stream.
 */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { notAnInteger } from '../../../../platform/redis/protocol/errors.js';
import { errorReply, integer, ok, type Reply } from '../../../../platform/redis/protocol/reply.js';
import { isPauseDue } from '../../../../platform/redis/protocol/workMeter.js';
import { ConsumerGroup } from '../../collections/consumerGroups.js';
import { idMax, Stream } from '../../collections/stream.js';
import type { Arguments } from '../arguments.js';
import {
  type CommandContext,
  constantWork,
  oneReply,
  type StoreCommand,
  zeroReply,
} from '../command.js';
import { defineCommands, type OpenKey, searchWork, workOnKey } from './access.js';
import { fail } from './parsing.js';
import {
  findGroup,
  groupOfSubcommand,
  invalidSubcommand,
  isNameTooLong,
  newNameAt,
  openStream,
} from './streamAccess.js';
import { parseId } from './streamOptions.js';

const missingKeyError = errorReply(
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use ' +
    'the MKSTREAM option to create an empty stream automatically.',
);
const negativeReadCount = errorReply('ERR value for ENTRIESREAD must be positive or -1');
const groupExists = errorReply('BUSYGROUP Consumer Group name already exists');

function open(args: Arguments, context: CommandContext, mayBeMissing = false): [OpenKey, Stream] {
  const key = openStream(context, args.span(2));
  if (key.sequence.size === 0 && !mayBeMissing) fail(missingKeyError);
  return [key, new Stream(key.sequence)];
}

/** Parses the options of CREATE or SETID. */
function parseOptions(args: Arguments, isCreate: boolean) {
  let makesStream = false;
  let readCount = -1n;
  if (args.count > 8) fail(invalidSubcommand(args, 'XGROUP'));
  for (let index = 5; index < args.count; index++) {
    const option = args.keyword(index);
    if (option === 'mkstream' && isCreate) makesStream = true;
    else if (option === 'entriesread' && index + 1 < args.count)
      readCount = BigInt(args.integer(++index) ?? fail(notAnInteger));
    else fail(invalidSubcommand(args, 'XGROUP'));
    if (readCount < -1n) fail(negativeReadCount);
  }
  return { makesStream, readCount: readCount < 0n ? undefined : readCount };
}

function create(args: Arguments, context: CommandContext): Reply {
  const { makesStream, readCount } = parseOptions(args, true);
  const [key, stream] = open(args, context, makesStream);
  const idText = args.text(4);
  const lastId = idText === '$' ? stream.header.lastId : parseId(idText);
  if (findGroup(stream, args, 3) !== undefined) return groupExists;
  ConsumerGroup.create(stream, newNameAt(args, 3), { lastId, readCount });
  key.saveUnwatched();
  return ok;
}

function setId(args: Arguments, context: CommandContext): Reply {
  const { readCount } = parseOptions(args, false);
  const [key, stream] = open(args, context);
  const group = groupOfSubcommand(stream, args);
  const idText = args.text(4);
  const symbols = new Map(Object.entries({ $: stream.header.lastId, '-': 0n, '+': idMax }));
  group.position = { lastId: symbols.get(idText) ?? parseId(idText), readCount };
  key.saveUnwatched();
  return ok;
}

function destroy(args: Arguments, context: CommandContext): Reply {
  const [key, stream] = open(args, context);
  const group = findGroup(stream, args, 3);
  if (group === undefined) return zeroReply;
  group.destroy();
  key.saveUnwatched();
  return oneReply;
}

function createConsumer(args: Arguments, context: CommandContext): Reply {
  const [key, stream] = open(args, context);
  const group = groupOfSubcommand(stream, args);
  const name = newNameAt(args, 4);
  if (group.consumer(name) !== undefined) return zeroReply;
  group.putConsumer({ name, seenMs: context.keyspace.now, activeMs: -1 });
  key.saveUnwatched();
  return oneReply;
}

function* removeConsumer(args: Arguments, context: CommandContext): Steps<Reply> {
  const [key, stream] = open(args, context);
  const group = groupOfSubcommand(stream, args);
  const consumer = isNameTooLong(args, 4) ? undefined : group.consumer(args.text(4));
  if (consumer === undefined) return zeroReply;
  const count = group.pendingCount(consumer.name);
  for (let remaining = count; remaining > 0; remaining--) {
    const [first] = group.pendingFrom(0n, consumer.name);
    group.removePending(first!.id);
    if (isPauseDue()) yield;
  }
  group.removeConsumer(consumer.name);
  key.saveUnwatched();
  return integer(count);
}

const defaults = {
  isOfLevel5: true,
  flags: 'write',
  keys: [2, 2, 1],
  reply: 'short',
  work: constantWork,
} as const;

export const streamGroupCommands: readonly StoreCommand[] = defineCommands('stream', [
  {
    ...defaults,
    name: 'xgroup|create',
    opcode: 77,
    arity: -5,
    flags: 'write denyoom',
    syntax: 'key group {id|$} [MKSTREAM] [ENTRIESREAD entries-read]',
    summary: 'Creates a consumer group that delivers the entries after an id.',
    run: create,
  },
  {
    ...defaults,
    name: 'xgroup|setid',
    opcode: 78,
    arity: -5,
    syntax: 'key group {id|$} [ENTRIESREAD entries-read]',
    summary: 'Sets the last delivered id of a consumer group.',
    run: setId,
  },
  {
    ...defaults,
    name: 'xgroup|destroy',
    opcode: 79,
    arity: 4,
    syntax: 'key group',
    summary: 'Removes a consumer group with its consumers and pending entries.',
    run: destroy,
  },
  {
    ...defaults,
    name: 'xgroup|createconsumer',
    opcode: 85,
    arity: 5,
    flags: 'write denyoom',
    syntax: 'key group consumer',
    summary: 'Adds a consumer to a group.',
    run: createConsumer,
  },
  {
    ...defaults,
    name: 'xgroup|delconsumer',
    opcode: 86,
    arity: 5,
    work: (args, keyspace) => searchWork * workOnKey(keyspace, args.span(2)),
    syntax: 'key group consumer',
    summary: 'Removes a consumer with its pending entries, and returns their number.',
    run: removeConsumer,
  },
]);
