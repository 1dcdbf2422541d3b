/** The store on the Redis port of a process: each command goes to the group of its keys. */

import type { GroupAccess } from '../../host/connections/hostedGroup.js';
import type { ServiceFrontEnd } from '../../host/groupService.js';
import { kvRedisService } from '../redis/kvRedisService.js';
import { GroupsPort } from '../routing/groupsPort.js';
import { outcomeWithReply } from '../routing/slotRouter.js';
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
