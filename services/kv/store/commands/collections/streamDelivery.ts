/**
 * The commands that deliver entries to the consumers of a group: XREADGROUP, XACK, XCLAIM and
 * XAUTOCLAIM. Each first builds its reply, which may be too long, and only then changes the group.
 */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { syntaxError } from '../../../../platform/redis/protocol/errors.js';
import {
  array,
  errorReply,
  integer,
  nilArray,
  type Reply,
  replyType,
} from '../../../../platform/redis/protocol/reply.js';
import { chargeAllocation, isPauseDue } from '../../../../platform/redis/protocol/workMeter.js';
import type { ConsumerGroup, PendingEntry } from '../../collections/consumerGroups.js';
import { idMax, Stream, type StreamId } from '../../collections/stream.js';
import { StreamLag } from '../../collections/streamLag.js';
import type { Arguments } from '../arguments.js';
import { type CommandContext, oneKey, type StoreCommand, zeroReply } from '../command.js';
import { defineCommands, type OpenKey, perElement, perElementOfAllKeys } from './access.js';
import { fail } from './parsing.js';
import { BoundedReply, bulkOf, checkLength } from './replies.js';
import {
  entryReply,
  failWithoutGroup,
  findGroup,
  idReply,
  listItems,
  listRange,
  newNameAt,
  openStream,
  quoted,
  quotingError,
  readStream,
} from './streamAccess.js';
import {
  parseBound,
  parseId,
  parseReadOptions,
  tryParseId,
  xreadGroupKeyIndexes,
} from './streamOptions.js';

/** Opens a stream for writing, and returns its group if it has that group. */
function openGroup(
  args: Arguments,
  context: CommandContext,
  keyIndex = 1,
  groupIndex = 2,
): [OpenKey, ConsumerGroup | undefined] {
  const key = openStream(context, args.span(keyIndex));
  return [key, findGroup(new Stream(key.sequence), args, groupIndex)];
}

/** Records an attempt of a consumer, and creates the consumer if it is new. */
function touchConsumer(group: ConsumerGroup, name: string, nowMs: number, isActive: boolean): void {
  const activeMs = isActive ? nowMs : (group.consumer(name)?.activeMs ?? -1);
  group.putConsumer({ name, seenMs: nowMs, activeMs });
}

const incremented = (count: bigint): bigint => BigInt.asIntN(64, count + 1n);

/** The memory of an id or pending entry that a command keeps until it changes the group. */
const plannedBytes = 128;

const meaninglessId = (symbol: string): Reply =>
  errorReply(
    `ERR The ${symbol} ID is meaningless in the context of XREADGROUP: you want to read the ` +
      'history of this consumer by specifying a proper ID, or use the > ID to get new messages. ' +
      `The ${symbol} ID would just return an empty result set.`,
  );

/** Parses an id of XREADGROUP. Returns undefined for `>`, for which the highest id stands too. */
function parseHistoryId(text: string): StreamId | undefined {
  if (text === '$' || text === '+') fail(meaninglessId(text));
  const id = text === '>' ? idMax : parseId(text);
  return id === idMax ? undefined : id;
}

/** What XREADGROUP does to one stream: deliver new entries, or deliver pending ones again. */
type PlannedRead = { readonly newCount: number } | { readonly redelivered: readonly StreamId[] };

/** Implements XREADGROUP. The store never blocks, so it only validates the timeout of BLOCK. */
function* readGroup(args: Arguments, context: CommandContext): Steps<Reply> {
  const { count, firstKey, keyCount, groupIndex, isNoAck } = parseReadOptions(args, true);
  const consumer = newNameAt(args, groupIndex + 1);
  const reply = new BoundedReply(context, replyType.nestedMap);
  const reads: PlannedRead[] = [];
  /** For each key, the rank after its new entries so far, because a key may be named twice. */
  const nextRanks = new Map<string, number>();
  let isEmpty = true;
  for (let index = firstKey; index < firstKey + keyCount; index++) {
    const stream = readStream(context, args.span(index));
    const group =
      findGroup(stream, args, groupIndex) ??
      failWithoutGroup(args, index, groupIndex, ' in XREADGROUP with GROUP option');
    const after = parseHistoryId(args.text(index + keyCount));
    let entries: Reply | undefined;
    if (after === undefined) {
      const key = keyCount > 1 ? args.text(index) : '';
      const from = nextRanks.get(key) ?? stream.countBefore(group.position.lastId + 1n);
      const to = Math.min(stream.size, from + count);
      nextRanks.set(key, to);
      if (from < to) entries = yield* listRange(context, stream, { from, to });
      reads.push({ newCount: to - from });
    } else {
      const redelivered: StreamId[] = [];
      const replyFor = ({ id }: PendingEntry): Reply => {
        const entry = stream.find(id);
        if (entry === undefined) return array([idReply(id), nilArray]);
        chargeAllocation(plannedBytes);
        redelivered.push(id);
        return entryReply(entry);
      };
      entries = yield* listItems(context, group.pendingFrom(after + 1n, consumer), replyFor, count);
      reads.push({ redelivered });
    }
    if (entries !== undefined) {
      reply.push(bulkOf(args.span(index)));
      reply.push(entries);
      isEmpty = false;
    }
    if (isPauseDue()) yield;
  }
  const { now } = context.keyspace;
  for (const [offset, read] of reads.entries()) {
    const [key, group] = openGroup(args, context, firstKey + offset, groupIndex);
    touchConsumer(group!, consumer, now, 'newCount' in read && read.newCount > 0 && !isNoAck);
    if ('newCount' in read)
      yield* deliver(group!, read.newCount, isNoAck ? undefined : consumer, context.keyspace);
    else yield* redeliver(group!, read.redelivered, now);
    key.saveUnwatched();
    if (isPauseDue()) yield;
  }
  return isEmpty ? nilArray : reply.finish();
}

/** Moves a group past its next `count` entries. They become pending, if there is a `consumer`. */
function* deliver(
  group: ConsumerGroup,
  count: number,
  consumer: string | undefined,
  { now: nowMs, hasLevel6 }: CommandContext['keyspace'],
): Steps<void> {
  if (count === 0) return;
  const { stream } = group;
  const lag = new StreamLag(stream, hasLevel6);
  let { position } = group;
  const from = stream.countBefore(position.lastId + 1n);
  for (let rank = from; rank < from + count; rank++) {
    const id = stream.idAt(rank);
    position = lag.advance(position, id);
    if (consumer !== undefined)
      group.putPending({ id, consumer, deliveredMs: nowMs, deliveryCount: 1n });
    if (isPauseDue()) yield;
  }
  group.position = position;
}

function* redeliver(group: ConsumerGroup, ids: readonly StreamId[], nowMs: number): Steps<void> {
  for (const id of ids) {
    const pending = group.pending(id)!;
    const deliveryCount = incremented(pending.deliveryCount);
    group.putPending({ ...pending, deliveredMs: nowMs, deliveryCount });
    if (isPauseDue()) yield;
  }
}

function* acknowledge(args: Arguments, context: CommandContext): Steps<Reply> {
  const [key, group] = openGroup(args, context);
  if (group === undefined) return zeroReply;
  const ids: StreamId[] = [];
  for (let index = 3; index < args.count; index++) {
    ids.push(parseId(args.text(index)));
    if (isPauseDue()) yield;
  }
  let count = 0;
  for (const id of ids) {
    if (group.removePending(id)) count++;
    if (isPauseDue()) yield;
  }
  if (count > 0) key.saveUnwatched();
  return integer(count);
}

interface ClaimOptions {
  readonly idleMsMin: number;
  deliveredMs: number;
  /** The new delivery count. By default the count grows by one, unless `returnsIds` is set. */
  deliveryCount?: bigint | undefined;
  /** Whether an entry that is not pending is claimed too. */
  isForced: boolean;
  returnsIds: boolean;
}

/** Collects the reply and the changes of XCLAIM or XAUTOCLAIM. */
class Claim {
  readonly entries: BoundedReply;
  readonly #group: ConsumerGroup;
  readonly #consumer: string;
  readonly #options: ClaimOptions;
  readonly #nowMs: number;
  /** The new pending entry for each id, or undefined if its stream entry was deleted. */
  readonly #changes = new Map<StreamId, PendingEntry | undefined>();
  #hasClaimed = false;

  constructor(
    context: CommandContext,
    group: ConsumerGroup,
    consumer: string,
    options: ClaimOptions,
  ) {
    this.entries = new BoundedReply(context);
    this.#group = group;
    this.#consumer = consumer;
    this.#options = options;
    this.#nowMs = context.keyspace.now;
  }

  /** Plans to claim an entry. `stored` is its pending entry before the command, if it has one. */
  add(id: StreamId, stored: PendingEntry | undefined): 'claimed' | 'deleted' | 'skipped' {
    const { idleMsMin, deliveredMs, deliveryCount, isForced, returnsIds } = this.#options;
    const entry = this.#group.stream.find(id);
    chargeAllocation(plannedBytes);
    if (entry === undefined) {
      this.#changes.set(id, undefined);
      return 'deleted';
    }
    const pending = this.#changes.get(id) ?? stored;
    if (pending === undefined ? !isForced : idleMsOf(pending, this.#nowMs) < idleMsMin)
      return 'skipped';
    const oldCount = pending?.deliveryCount ?? 1n;
    this.#changes.set(id, {
      id,
      consumer: this.#consumer,
      deliveredMs,
      deliveryCount: deliveryCount ?? (returnsIds ? oldCount : incremented(oldCount)),
    });
    this.entries.push(returnsIds ? idReply(id) : entryReply(entry));
    this.#hasClaimed = true;
    return 'claimed';
  }

  *apply(): Steps<void> {
    touchConsumer(this.#group, this.#consumer, this.#nowMs, this.#hasClaimed);
    for (const [id, pending] of this.#changes) {
      if (pending === undefined) this.#group.removePending(id);
      else this.#group.putPending(pending);
      if (isPauseDue()) yield;
    }
  }
}

/** The time since a delivery, which a group with a faster clock may have made. */
export const idleMsOf = ({ deliveredMs }: PendingEntry, nowMs: number): number =>
  Math.max(0, nowMs - deliveredMs);

const claimIntegerAt = (args: Arguments, index: number, name: string, command = 'XCLAIM'): bigint =>
  BigInt(args.integer(index) ?? fail(errorReply(`ERR Invalid ${name} argument for ${command}`)));

function defaultOptions(args: Arguments, nowMs: number, command: string): ClaimOptions {
  const idleMsMin = Number(claimIntegerAt(args, 4, 'min-idle-time', command));
  return { idleMsMin, deliveredMs: nowMs, isForced: false, returnsIds: false };
}

function* claim(args: Arguments, context: CommandContext): Steps<Reply> {
  const [key, group = failWithoutGroup(args, 1, 2)] = openGroup(args, context);
  const { now } = context.keyspace;
  const options = defaultOptions(args, now, 'XCLAIM');
  const ids: StreamId[] = [];
  for (let index = 5; index < args.count; index++) {
    const id = tryParseId(args.text(index));
    if (id === undefined) break;
    ids.push(id);
    if (isPauseDue()) yield;
  }
  let lastId = 0n;
  for (let index = 5 + ids.length; index < args.count; index++) {
    const option = args.keyword(index);
    const valued = index + 1 < args.count ? option : '';
    const value = () => claimIntegerAt(args, ++index, `${option.toUpperCase()} option`);
    if (option === 'force') options.isForced = true;
    else if (option === 'justid') options.returnsIds = true;
    else if (valued === 'idle') options.deliveredMs = now - Number(value());
    else if (valued === 'time') options.deliveredMs = Number(value());
    else if (valued === 'retrycount') options.deliveryCount = value();
    else if (valued === 'lastid') lastId = parseId(args.text(++index));
    else return quotingError(`ERR Unrecognized XCLAIM option ${quoted(args, index)}`);
    if (isPauseDue()) yield;
  }
  if (options.deliveredMs < 0 || options.deliveredMs > now) options.deliveredMs = now;
  if ((options.deliveryCount ?? 0n) < 0n) options.deliveryCount = undefined;
  const planned = new Claim(context, group, newNameAt(args, 3), options);
  for (const id of ids) {
    planned.add(id, group.pending(id));
    if (isPauseDue()) yield;
  }
  const { position } = group;
  if (lastId > position.lastId) group.position = { ...position, lastId };
  yield* planned.apply();
  key.saveUnwatched();
  return planned.entries.finish();
}

const autoClaimCountDefault = 100;
const autoClaimCountMax = 2n ** 59n - 1n;
/** XAUTOCLAIM examines at most this many pending entries for each one that it may claim. */
const attemptsPerEntry = 10;
const invalidCount = errorReply('ERR COUNT must be > 0');

function* autoClaim(args: Arguments, context: CommandContext): Steps<Reply> {
  const options = defaultOptions(args, context.keyspace.now, 'XAUTOCLAIM');
  const first = parseBound(args.text(5), false);
  let count = autoClaimCountDefault;
  for (let index = 6; index < args.count; index++) {
    const option = args.keyword(index);
    if (option === 'count' && index + 1 < args.count) {
      const value = args.integer(++index) ?? 0;
      count = value < 1 || value > autoClaimCountMax ? fail(invalidCount) : Number(value);
    } else if (option === 'justid') options.returnsIds = true;
    else return syntaxError;
    if (isPauseDue()) yield;
  }
  const [key, group = failWithoutGroup(args, 1, 2)] = openGroup(args, context);
  const planned = new Claim(context, group, newNameAt(args, 3), options);
  const deletedIds = new BoundedReply(context);
  let attemptCount = attemptsPerEntry * count;
  let nextId = 0n;
  for (const pending of group.pendingFrom(first)) {
    if (count === 0 || attemptCount-- === 0) {
      nextId = pending.id;
      break;
    }
    const outcome = planned.add(pending.id, pending);
    if (outcome === 'deleted') deletedIds.push(idReply(pending.id));
    if (outcome !== 'skipped') count--;
    if (isPauseDue()) yield;
  }
  const reply = array([idReply(nextId), planned.entries.finish(), deletedIds.finish()]);
  checkLength(context, reply);
  yield* planned.apply();
  key.saveUnwatched();
  return reply;
}

const defaults = {
  isOfLevel5: true,
  flags: 'write fast',
  keys: oneKey,
  reply: 'long',
  work: perElement,
} as const;

export const streamDeliveryCommands: readonly StoreCommand[] = defineCommands('stream', [
  {
    ...defaults,
    name: 'xreadgroup',
    opcode: 87,
    arity: -7,
    flags: 'write blocking',
    keys: xreadGroupKeyIndexes,
    work: perElementOfAllKeys,
    syntax: 'GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key... id...',
    summary: 'Delivers new entries to a consumer of a group, or returns its pending entries.',
    run: readGroup,
  },
  {
    ...defaults,
    name: 'xack',
    opcode: 96,
    arity: -4,
    reply: 'short',
    syntax: 'key group id...',
    summary: 'Removes pending entries of a consumer group.',
    run: acknowledge,
  },
  {
    ...defaults,
    name: 'xclaim',
    opcode: 97,
    arity: -6,
    syntax:
      'key group consumer min-idle-time id... [IDLE milliseconds] [TIME unix-time-milliseconds] ' +
      '[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID last-id]',
    summary: 'Gives pending entries to another consumer.',
    run: claim,
  },
  {
    ...defaults,
    name: 'xautoclaim',
    opcode: 98,
    arity: -6,
    syntax: 'key group consumer min-idle-time start [COUNT count] [JUSTID]',
    summary: 'Finds pending entries that have been idle, and gives them to another consumer.',
    run: autoClaim,
  },
]);
