/** The command table of the store's Redis port: the data commands, and those of the host. */
import {
  inGroup,
  mergeCommands,
  submit,
  withHandler,
} from '../../../platform/redis/commands/command.js';
import {
  type CommandLookup,
  commandLookup,
} from '../../../platform/redis/commands/commandLookup.js';
import { hostCommands } from '../../../platform/redis/commands/hostCommands.js';
import type { RedisCommand } from '../../../platform/redis/session.js';
import { storeCommands } from '../../store/commands/commandTable.js';
import { blockingCommands } from './blockingCommands.js';
import { scriptCommands, scriptLimitCommand } from './scriptCommands.js';
import { slotKeyCommands } from './slotKeyCommands.js';
import { subscribeCommands } from './subscribeCommands.js';

/** All top-level commands. A front-end command overrides a store command of the same name. */
export const redisCommands: readonly RedisCommand[] = mergeCommands([
  ...storeCommands.map((record) => withHandler(record, submit.bind(undefined, record))),
  ...blockingCommands,
  ...inGroup('scripting', scriptCommands),
  ...inGroup('pubsub', subscribeCommands),
  ...hostCommands(() => redisCommands),
  ...inGroup('cluster', slotKeyCommands),
  scriptLimitCommand,
]);

export const findCommand: CommandLookup = commandLookup(redisCommands);
