/** PUBLISH and PUBSUB, and the operation by which a process registers its subscriptions. */

import type { Steps } from '../../../../actors/applying/slicing.js';
import {
  type CommandReader,
  commandFromFields,
} from '../../../platform/redis/protocol/commandEncoding.js';
import { Glob } from '../../../platform/redis/protocol/globMatch.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import {
  array,
  bulk,
  errorReply,
  integer,
  type Reply,
} from '../../../platform/redis/protocol/reply.js';
import {
  charge,
  chargeAllocation,
  chargeScan,
  isPauseDue,
} from '../../../platform/redis/protocol/workMeter.js';
import {
  type Registration,
  type TopicCount,
  TopicCounts,
  type TopicKind,
  topicBytesMax,
  topicKind,
  topicOf,
} from '../groupState/subscriptions.js';
import type { Keyspace } from '../keyspace.js';
import type { Arguments } from './arguments.js';
import {
  type CommandContext,
  type CommandDefinition,
  constantWork,
  defineCommand,
  keysPerStep,
  noKeys,
  type Operation,
  oneKey,
  oneReply,
  perArgumentWork,
  replyTooLong,
  type StoreCommand,
  zeroReply,
} from './command.js';

export const pubSubOpcode = {
  publish: 106,
  shardPublish: 107,
  register: 108,
  channels: 109,
  shardChannels: 110,
  subscriberCounts: 111,
  shardSubscriberCounts: 112,
  patternCount: 113,
} as const;

/** How long after a process's last update PUBLISH and PUBSUB still count its subscribers. */
const subscriberTtlMs = 4_000;
/** How long after its last update a process still receives messages. Both TTLs use log time. */
const registrationTtlMs = 30_000;

export const topicTooLong = errorReply(
  `ERR the name of a channel or pattern may have at most ${topicBytesMax} bytes`,
);

export interface RegistrationUpdate {
  readonly id: string;
  readonly sequence: number;
  /** Whether the update may create the registration. */
  readonly isFirst: boolean;
  readonly receivedIndex: number;
  readonly changes: readonly TopicCount[];
}

/** Encodes an update of a registration. Its reply is 1, or 0 if the registration has expired. */
export function encodeUpdate(update: RegistrationUpdate): Uint8Array {
  const fields = [update.id, update.sequence, update.receivedIndex, ...update.changes.flat()];
  const bytes = fields.map((field) => latin1Bytes(String(field)));
  return commandFromFields(pubSubOpcode.register, Number(update.isFirst), bytes);
}

function register(command: CommandReader, context: CommandContext): Reply {
  const text = () => latin1(command.field());
  const [id, sequence, receivedIndex] = [text(), command.integer(), command.integer()];
  const changes: TopicCount[] = [];
  while (command.hasMore) changes.push([text(), Number(command.integer())]);
  removeExpired(context);
  const { keyspace } = context;
  const previous = keyspace.groupState.registrations.get(id);
  if (previous === undefined && command.flags === 0) return zeroReply;
  // Ignore an outdated update. The original request may arrive after its retry.
  if (previous !== undefined && sequence <= previous.sequence) return oneReply;
  const counts = (previous?.counts ?? TopicCounts.empty).with(changes);
  const registration = { sequence: Number(sequence), renewedAt: keyspace.now, counts };
  const registrations = new Map(keyspace.groupState.registrations).set(id, registration);
  keyspace.groupState = { ...keyspace.groupState, registrations };
  context.emit({
    type: 'registrationUpdated',
    id,
    sequence: registration.sequence,
    receivedIndex: Number(receivedIndex),
  });
  return oneReply;
}

function removeExpired(context: CommandContext): void {
  const { keyspace } = context;
  for (const [id, { renewedAt }] of keyspace.groupState.registrations) {
    if (renewedAt + registrationTtlMs > keyspace.now) continue;
    const registrations = new Map(keyspace.groupState.registrations);
    registrations.delete(id);
    keyspace.groupState = { ...keyspace.groupState, registrations };
    context.emit({ type: 'registrationExpired', id });
  }
}

const isFresh = ({ renewedAt }: Registration, { now }: Keyspace): boolean =>
  renewedAt + subscriberTtlMs > now;

function freshTopicCounts(keyspace: Keyspace): TopicCounts[] {
  const registrations = [...keyspace.groupState.registrations.values()];
  return registrations.filter((item) => isFresh(item, keyspace)).map(({ counts }) => counts);
}

const isTooLong = (args: Arguments, index: number): boolean =>
  args.ends[index]! - args.starts[index]! > topicBytesMax;

/** The approximate memory of a published message besides its channel and text, in bytes. */
const eventOverheadBytes = 384;

/** Charges for looking up or visiting a topic. */
function chargeTopic(topic: string): void {
  charge(16);
  chargeScan(2 * topic.length);
}

function* publish(kind: TopicKind, args: Arguments, context: CommandContext): Steps<Reply> {
  if (isTooLong(args, 1)) return topicTooLong;
  removeExpired(context);
  const channel = args.text(1);
  const topic = topicOf(kind, channel);
  // An entry without limits keeps the count of release 0.3.0, whose patterns ignore case.
  const fold = (text: string) => (context.budget === undefined ? text.toLowerCase() : text);
  const matchedChannel = fold(channel);
  const recipients: string[] = [];
  let total = 0;
  let work = 0;
  for (const [id, registration] of context.keyspace.groupState.registrations) {
    const { counts } = registration;
    chargeTopic(topic);
    let count = counts.get(topic);
    for (const [pattern, subscribers] of kind === topicKind.channel ? counts.patterns : []) {
      const glob = new Glob(fold(pattern.slice(1)), context.hasLevel5);
      if (glob.start(matchedChannel) ?? (yield* glob.finish())) count += subscribers;
      if (isPauseDue()) yield;
      work += 1 + ((pattern.length * channel.length) >> 10);
      for (; work >= keysPerStep; work -= keysPerStep) yield;
    }
    if (count > 0) recipients.push(id);
    if (isFresh(registration, context.keyspace)) total += count;
  }
  if (recipients.length > 0) {
    const message = args.view(2).slice();
    chargeAllocation(eventOverheadBytes + topic.length + message.length);
    context.emit({ type: 'published', topic, message, recipients });
  }
  return integer(total);
}

/** Yields the distinct channels or patterns that have subscribers and match `pattern`. */
function* activeNames(
  kind: TopicKind,
  { keyspace, hasLevel5 }: CommandContext,
  pattern = '*',
): Steps<Set<string>> {
  const [prefix, glob] = [topicOf(kind, ''), new Glob(pattern, hasLevel5)];
  const names = new Set<string>();
  let visitedCount = 0;
  for (const counts of freshTopicCounts(keyspace)) {
    for (const [topic] of kind === topicKind.pattern ? counts.patterns : counts) {
      chargeTopic(topic);
      if (topic.startsWith(prefix) && (glob.start(topic.slice(1)) ?? (yield* glob.finish())))
        names.add(topic.slice(1));
      if (++visitedCount % keysPerStep === 0 || isPauseDue()) yield;
    }
  }
  return names;
}

function limitReplySize(reply: Reply, { replyBytesMax }: CommandContext): Reply {
  return reply.length > replyBytesMax ? replyTooLong : reply;
}

const topicWork = (_args: Arguments, { groupState }: Keyspace): number =>
  [...groupState.registrations.values()].reduce(
    (sum, { counts }) => sum + counts.heldBytes / 64,
    0,
  );

/** The work of visiting the subscribed patterns. They are usually few, so the estimate is 0. */
const patternWork = (): number => 0;

// PUBSUB goes through the log to advance log time, so that stale subscribers expire.
const commonFields = {
  group: 'pubsub',
  keys: noKeys,
  flags: 'may_replicate pubsub stale',
} as const;

const publishDefinition = (kind: TopicKind) =>
  ({
    ...commonFields,
    arity: 3,
    flags: 'may_replicate pubsub stale fast',
    channels: oneKey,
    reply: 'short',
    work: patternWork,
    syntax: 'channel message',
    run: (args, context) => publish(kind, args, context),
  }) satisfies Partial<CommandDefinition>;

const tooManyPatterns = (subcommand: string): Reply =>
  errorReply(
    `ERR unknown subcommand or wrong number of arguments for '${subcommand}'. Try PUBSUB HELP.`,
  );

const channelsDefinition = (kind: TopicKind) =>
  ({
    ...commonFields,
    arity: -2,
    reply: 'long',
    work: topicWork,
    syntax: '[pattern]',
    *run(args, context) {
      if (args.count > 3) return tooManyPatterns(args.text(1));
      if (args.count === 3 && isTooLong(args, 2)) return topicTooLong;
      const pattern = args.count === 3 ? args.text(2) : undefined;
      const names = yield* activeNames(kind, context, pattern);
      return limitReplySize(array(Array.from(names, (name) => bulk(latin1Bytes(name)))), context);
    },
  }) satisfies Partial<CommandDefinition>;

const numSubDefinition = (kind: TopicKind) =>
  ({
    ...commonFields,
    arity: -2,
    reply: 'long',
    work: perArgumentWork,
    syntax: '[channel]...',
    *run(args, context) {
      const topicCounts = freshTopicCounts(context.keyspace);
      const replies: Reply[] = [];
      for (let index = 2; index < args.count; index++) {
        const topic = topicOf(kind, args.text(index));
        for (const _ of topicCounts) chargeTopic(topic);
        const total = topicCounts.reduce((sum, counts) => sum + counts.get(topic), 0);
        replies.push(bulk(args.view(index)), integer(total));
        if (index % keysPerStep === 0) yield;
      }
      return limitReplySize(array(replies), context);
    },
  }) satisfies Partial<CommandDefinition>;

export const pubSubCommands: readonly StoreCommand[] = [
  defineCommand({
    ...publishDefinition(topicKind.channel),
    name: 'publish',
    opcode: pubSubOpcode.publish,
    summary: 'Sends a message to the subscribers of a channel, in all processes.',
  }),
  defineCommand({
    ...publishDefinition(topicKind.shardChannel),
    name: 'spublish',
    opcode: pubSubOpcode.shardPublish,
    summary: 'Sends a message to the subscribers of a shard channel, in all processes.',
  }),
  defineCommand({
    ...channelsDefinition(topicKind.channel),
    name: 'pubsub|channels',
    opcode: pubSubOpcode.channels,
    summary: 'Lists the channels that have subscribers.',
  }),
  defineCommand({
    ...channelsDefinition(topicKind.shardChannel),
    name: 'pubsub|shardchannels',
    opcode: pubSubOpcode.shardChannels,
    summary: 'Lists the shard channels that have subscribers.',
  }),
  defineCommand({
    ...numSubDefinition(topicKind.channel),
    name: 'pubsub|numsub',
    opcode: pubSubOpcode.subscriberCounts,
    summary: 'Counts the subscribers of channels, in all processes.',
  }),
  defineCommand({
    ...numSubDefinition(topicKind.shardChannel),
    name: 'pubsub|shardnumsub',
    opcode: pubSubOpcode.shardSubscriberCounts,
    summary: 'Counts the subscribers of shard channels, in all processes.',
  }),
  defineCommand({
    ...commonFields,
    name: 'pubsub|numpat',
    opcode: pubSubOpcode.patternCount,
    arity: 2,
    reply: 'short',
    work: patternWork,
    syntax: '',
    summary: 'Counts the distinct patterns that have subscribers.',
    *run(_args, context) {
      return integer((yield* activeNames(topicKind.pattern, context)).size);
    },
  }),
];

export const pubSubOperations: readonly Operation[] = [
  {
    opcode: pubSubOpcode.register,
    keys: noKeys,
    reply: 'short',
    work: constantWork,
    run: register,
  },
];
