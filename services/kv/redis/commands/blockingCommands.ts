/** The handlers of the commands that can block. */

import { encodeFor, withHandler } from '../../../platform/redis/commands/command.js';
import { firstQueryOpcode } from '../../../platform/redis/protocol/commandEncoding.js';
import { errorReply } from '../../../platform/redis/protocol/reply.js';
import type { RedisCommand } from '../../../platform/redis/session.js';
import { storeCommands } from '../../store/commands/commandTable.js';
import { blockingRequestOf } from '../blocking/blockingRequest.js';
import { Waiter } from '../blocking/waiter.js';
import { serviceOf } from '../storeSession.js';

/** The maximum number of keys in a blocking command. Each key needs its own read and watch. */
const keysMax = 1_024;
const bytesMax = 1024 * 1024;
const tooLarge = errorReply(
  `ERR a blocking command may have ${keysMax} keys and ${bytesMax} bytes; nothing was done`,
);

export const blockingCommands: readonly RedisCommand[] = storeCommands
  .filter(({ flags }) => flags.includes('blocking'))
  .map((record) =>
    withHandler(record, (request, session) => {
      const command = encodeFor(record, request, session);
      const blocking = blockingRequestOf(record, command);
      if (blocking === undefined)
        return command[0]! < firstQueryOpcode ? session.execute(command) : session.query(command);
      if (blocking.keys.length > keysMax || command.length > bytesMax)
        return session.reply(tooLarge);
      const { waiters } = serviceOf(session);
      session.block({
        command: blocking.command,
        createWaiter: (guard, done) => new Waiter(blocking, waiters, guard, done),
      });
    }),
  );
