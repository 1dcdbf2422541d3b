/** SUBSCRIBE, UNSUBSCRIBE and their variants; see `../pubSub/pubSub.ts`. */

import {
  allArgumentsKeys,
  command,
  container,
  noKeys,
} from '../../../platform/redis/commands/command.js';
import { wrongArity } from '../../../platform/redis/protocol/errors.js';
import { latin1 } from '../../../platform/redis/protocol/latin1.js';
import {
  array,
  bulk,
  bulkText,
  errorReply,
  integer,
  nil,
  pushReply,
  type Reply,
} from '../../../platform/redis/protocol/reply.js';
import { argument, type Request } from '../../../platform/redis/protocol/request.js';
import type { ClientState, CommandHandler, RedisCommand } from '../../../platform/redis/session.js';
import { topicTooLong } from '../../store/commands/pubSubCommands.js';
import {
  type TopicKind,
  topicBytesMax,
  topicKind,
  topicOf,
} from '../../store/groupState/subscriptions.js';
import { nameReplyOf, Subscriber } from '../pubSub/pubSub.js';
import { serviceOf } from '../storeSession.js';

const unsupportedError = errorReply('ERR this server does not support subscriptions');

/** Returns the count for a subscription reply. Shard channels are counted apart from the rest. */
function subscriptionCount(
  { active: [channels, patterns, shardChannels] }: Subscriber,
  kind: TopicKind,
) {
  return kind === topicKind.shardChannel ? shardChannels.size : channels.size + patterns.size;
}

function subscriptionHandler(
  name: string,
  kind: TopicKind,
  isSubscribing: boolean,
): CommandHandler {
  const word = bulkText(name);
  return (request, session) => {
    const { client } = session;
    const { pubSub } = serviceOf(session);
    if (pubSub === undefined) return session.reply(unsupportedError);
    const subscriber = (client.subscriber ??= new Subscriber(pubSub, {
      pushMessage: (message) => session.pushMessage(message),
      kill: () => client.kill(),
    })) as Subscriber;
    const topics = request.count === 1 ? [...subscriber.active[kind]] : [];
    for (let index = 1; index < request.count; index++) {
      const topicName = argument(request, index);
      if (topicName.length > topicBytesMax) return session.reply(topicTooLong);
      topics.push(topicOf(kind, latin1(topicName)));
    }
    const confirm = (topic: Reply) =>
      session.pushMessage(pushReply([word, topic, integer(subscriptionCount(subscriber, kind))]));
    if (topics.length === 0) return confirm(nil);
    // Suspend parsing, because later commands depend on whether the connection is a subscriber.
    const resume = session.suspend();
    pubSub.change(subscriber, topics, isSubscribing, {
      onChanged: (topic) => confirm(nameReplyOf(topic)),
      done(error) {
        resume();
        if (error !== undefined) session.reply(error);
      },
    });
  };
}

function commandPair(prefix: string, kind: TopicKind, noun: string): RedisCommand[] {
  const [subscribe, unsubscribe] = [`${prefix}subscribe`, `${prefix}unsubscribe`];
  const placeholder = kind === topicKind.pattern ? 'pattern' : 'channel';
  const flags = 'pubsub noscript loading stale no_multi';
  return [
    {
      ...command(
        `${subscribe} ${placeholder}...`,
        -2,
        flags,
        noKeys,
        `Receives the messages of ${noun}.`,
        subscriptionHandler(subscribe, kind, true),
      ),
      channels: allArgumentsKeys,
    },
    command(
      `${unsubscribe} [${placeholder}]...`,
      -1,
      flags,
      noKeys,
      `Ends the subscriptions to some or all ${noun}.`,
      subscriptionHandler(unsubscribe, kind, false),
    ),
  ];
}

export const subscribeCommands: readonly RedisCommand[] = [
  ...commandPair('', topicKind.channel, 'channels'),
  ...commandPair('p', topicKind.pattern, 'channel patterns'),
  ...commandPair('s', topicKind.shardChannel, 'shard channels'),
  container('pubsub', -2, 'Describes the subscriptions of all processes.', []),
];

/**
 * Restricts a RESP2 subscriber to a few commands, since RESP2 cannot tell messages from replies.
 * Returns the reply to send instead of running the command, or undefined to run it as usual.
 */
export function subscriberModeReply(
  { name }: RedisCommand,
  request: Request,
  { subscriber, protocol }: ClientState,
): Reply | undefined {
  if (protocol === 3 || subscriber?.isSubscribed !== true) return undefined;
  if (name.endsWith('subscribe') || name === 'quit' || name === 'reset') return undefined;
  if (name !== 'ping') {
    const allowedCommands = '(P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET';
    return errorReply(
      `ERR Can't execute '${name}': only ${allowedCommands} are allowed in this context`,
    );
  }
  if (request.count > 2) return wrongArity(name);
  return array([bulkText('pong'), request.count === 2 ? bulk(argument(request, 1)) : bulkText('')]);
}
