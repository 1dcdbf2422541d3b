/** What the store adds to the host's Redis front end: data commands, blocking and pub/sub. */
import type { RedisServiceHost } from '../../host/redis/redisServer.js';
import type { CommandTraits } from '../../host/redis/session.js';
import {
  examinesManyKeys,
  isExclusive,
  mayBeLogged,
  mayHaveLongReply,
} from '../store/commands/commandTraits.js';
import { Waiters } from './blocking/waiters.js';
import { findCommand } from './commands/commandTable.js';
import { busyErrorFor } from './commands/scriptCommands.js';
import { subscriberModeReply } from './commands/subscribeCommands.js';
import { PubSub } from './pubSub/pubSub.js';
import type { KvRedisService } from './storeSession.js';
import { WatchPlacement } from './watchPlacement.js';

export const storeTraits: CommandTraits = {
  examinesManyKeys,
  isExclusive,
  mayBeLogged,
  mayHaveLongReply,
  watchPlacement: (port) => new WatchPlacement(port),
};

export function kvRedisService({ port, clock, random, report }: RedisServiceHost): KvRedisService {
  const { groupLogs } = port;
  const pubSub = groupLogs && new PubSub({ groupLogs, clock, random, report });
  return {
    findCommand,
    traits: storeTraits,
    subscriberModeReply,
    busyErrorFor,
    pubSub,
    waiters: new Waiters(port, clock),
    stop: () => pubSub?.stop(),
  };
}
