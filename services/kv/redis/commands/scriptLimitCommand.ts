/** RAFTCHART SCRIPT-LIMIT steps. */
import { errorReply, ok } from '../../../host/protocol/reply.js';
import { argumentText } from '../../../host/protocol/request.js';
import type { PortOutcome } from '../../../host/redis/commandPort.js';
import { asyncSubcommand } from '../../../host/redis/commands/raftchartCommands.js';
import type { CommandHandler, RedisCommand } from '../../../host/redis/session.js';
import {
  encodeScriptLimit,
  invalidScriptLimit,
  isScriptLimit,
} from '../../store/groupState/groupSettings.js';

/** Each group logs the limit, so a failed call can be repeated. */
const setScriptLimit: CommandHandler = (request, session) => {
  const { groupLogs } = session.frontEnd.port;
  if (groupLogs === undefined) return session.reply(errorReply('ERR this server runs no scripts'));
  const text = argumentText(request, 2);
  if (!/^\d+$/u.test(text) || !isScriptLimit(Number(text)))
    return session.reply(invalidScriptLimit);
  const resume = session.suspend();
  const pending = new Set(groupLogs.names());
  const failures: string[] = [];
  for (const group of groupLogs.names()) {
    const onOutcome = session.guard((outcome: PortOutcome) => {
      if (outcome.type !== 'done') failures.push(`${group}: ${outcome.reason}`);
      else if (outcome.value[0] !== ok[0]) failures.push(`${group}: it needs feature level 6`);
      pending.delete(group);
      if (pending.size > 0) return;
      resume();
      const error = `ERR not every group has confirmed the limit; ${failures.join('; ')}`;
      session.reply(failures.length === 0 ? ok : errorReply(error));
    });
    groupLogs.execute(group, encodeScriptLimit(Number(text)), onOutcome);
  }
};

export const scriptLimitCommand: RedisCommand = asyncSubcommand(
  'script-limit steps',
  3,
  'Sets the most steps of a script in all groups. 0 restores the default.',
  setScriptLimit,
);
