/** The commands that access no stored data. Both clients and scripts may call them. */

import { type EncodedCommand, encodedCommand } from './encodedCommand.js';
import { databaseOutOfRange, notAnInteger, wrongArity } from './errors.js';
import { noKeys } from './keyPositions.js';
import { array, bulk, bulkText, ok, statusReply } from './reply.js';
import { argument, integerArgument } from './request.js';

const pong = statusReply('PONG');

export const pingCommand: EncodedCommand = encodedCommand({
  name: 'ping',
  arity: -1,
  flags: 'fast',
  group: 'connection',
  keys: noKeys,
  syntax: '[message]',
  summary: 'Returns PONG, or its argument.',
  encode(request) {
    if (request.count > 2) return { reply: wrongArity('ping') };
    return { reply: request.count === 1 ? pong : bulk(argument(request, 1)) };
  },
});

export const selectCommand: EncodedCommand = encodedCommand({
  name: 'select',
  arity: 2,
  flags: 'loading stale fast',
  group: 'connection',
  keys: noKeys,
  syntax: 'index',
  summary: 'Selects database 0, the only one.',
  encode(request) {
    const database = integerArgument(request, 1);
    if (database === undefined) return { reply: notAnInteger };
    return { reply: database === 0 ? ok : databaseOutOfRange };
  },
});

export const utilityCommands: readonly EncodedCommand[] = [
  pingCommand,
  selectCommand,
  encodedCommand({
    name: 'echo',
    arity: 2,
    flags: 'loading stale fast',
    group: 'connection',
    keys: noKeys,
    syntax: 'message',
    summary: 'Returns its argument.',
    encode: (request) => ({ reply: bulk(argument(request, 1)) }),
  }),
  encodedCommand({
    name: 'time',
    arity: 1,
    flags: 'loading stale fast',
    group: 'server',
    keys: noKeys,
    syntax: '',
    summary: "Returns this server's wall clock; in a script, the log time.",
    encode(_request, caller) {
      const ms = Math.floor(caller.nowMs());
      const parts = [Math.floor(ms / 1000), (ms % 1000) * 1000];
      return { reply: array(parts.map((part) => bulkText(String(part)))) };
    },
  }),
];
