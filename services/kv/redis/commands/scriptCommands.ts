/** The SCRIPT subcommands that the front end handles itself, without the store. */
import { errorReply } from '../../protocol/reply.js';
import { command, container, noKeys, type RedisCommand } from './command.js';

const notBusy = errorReply('NOTBUSY No scripts in execution right now.');

export const scriptCommands: readonly RedisCommand[] = [
  container('script', -2, 'Manages the stored scripts.', [
    command(
      'script|kill',
      2,
      'noscript',
      noKeys,
      'Returns NOTBUSY: a limit of steps ends a long script.',
      (_request, session) => session.reply(notBusy),
    ),
  ]),
];
