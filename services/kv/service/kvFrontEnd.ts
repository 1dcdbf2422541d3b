/** The store on the Redis port of a process: each command goes to the group of its keys. */

import type { GroupAccess } from '../../platform/host/connections/hostedGroup.js';
import type { ServiceFrontEnd } from '../../platform/host/groupService.js';
import type { RedisServiceHost } from '../../platform/redis/redisServer.js';
import type { CommandTraits } from '../../platform/redis/session.js';
import { Waiters } from '../redis/blocking/waiters.js';
import { findCommand } from '../redis/commands/commandTable.js';
import { busyErrorFor } from '../redis/commands/scriptCommands.js';
import { subscriberModeReply } from '../redis/commands/subscribeCommands.js';
import { PubSub } from '../redis/pubSub/pubSub.js';
import type { KvRedisService } from '../redis/storeSession.js';
import { WatchPlacement } from '../redis/watchPlacement.js';
import { GroupsPort } from '../routing/groupsPort.js';
import { outcomeWithReply } from '../routing/slotRouter.js';
import {
  examinesManyKeys,
  isExclusive,
  mayBeLogged,
  mayHaveLongReply,
} from '../store/commands/commandTraits.js';
import { encodeRedirect, slotsOf } from '../store/slots.js';

export const kvFrontEnd: ServiceFrontEnd = {
  createService: kvRedisService,
  createPort: ({ connectionTo, isLost, ...groups }) =>
    new GroupsPort({
      ...groups,
      remote: (name) => redirectingIfLost(connectionTo(name), () => isLost(name)),
    }),
};

/**
 * Wraps a group so that queries are redirected once the group is declared lost. Backpressure can
 * delay a query long after it was routed, and it would otherwise wait for a timeout.
 */
function redirectingIfLost(group: GroupAccess, isLost: () => boolean): GroupAccess {
  return {
    execute: (command, done) => group.execute(command, done),
    query: (query, done, whenWritable = (run) => run()) =>
      whenWritable(() => {
        const slots = isLost() ? slotsOf(query) : 'all';
        if (slots === 'all' || slots.length === 0) group.query(query, done);
        else done(outcomeWithReply(encodeRedirect('moved', slots[0]!, '')));
      }),
  };
}

/** What the store adds to the host's Redis front end: data commands, blocking and pub/sub. */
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
