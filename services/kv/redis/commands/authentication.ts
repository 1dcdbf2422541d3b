/** AUTH and HELLO: authentication and protocol negotiation. */

import { syntaxError, wrongPassword } from '../../protocol/errors.js';
import {
  bulkText,
  emptyArray,
  errorReply,
  integer,
  mapReply,
  ok,
  type Reply,
} from '../../protocol/reply.js';
import {
  argument,
  argumentText,
  integerArgument,
  keyword,
  type Request,
} from '../../protocol/request.js';
import type { RedisSession } from '../session.js';
import { redisVersion } from '../session.js';
import { redisModeOf } from '../slotMap.js';
import type { CommandHandler } from './command.js';

const defaultUser = 'default';
const noPasswordConfigured = errorReply(
  'ERR AUTH <password> called without any password configured for the default user. ' +
    'Are you sure your configuration is correct?',
);
const notAuthenticated = errorReply(
  'NOAUTH HELLO must be called with the client already authenticated, ' +
    'otherwise the HELLO <proto> AUTH <user> <pass> option can be used ' +
    'to authenticate the client and select the RESP protocol version at the same time',
);
const unsupportedVersion = errorReply('NOPROTO unsupported protocol version');
const versionNotAnInteger = errorReply('ERR Protocol version is not an integer or out of range');
/** The error for a client name that would break the space-separated format of CLIENT LIST. */
export const badClientName = errorReply(
  'ERR Client names cannot contain spaces, newlines or special characters.',
);

/** Whether a text is printable ASCII without spaces, as CLIENT LIST requires. */
export const isListable = (text: string) => /^[!-~]*$/u.test(text);

export const auth: CommandHandler = (request, session) => {
  if (request.count > 3) return session.reply(syntaxError);
  if (request.count === 2 && session.frontEnd.password === undefined) {
    return session.reply(noPasswordConfigured);
  }
  const user = request.count === 3 ? argumentText(request, 1) : defaultUser;
  const isValid = areCredentialsValid(session, user, argument(request, request.count - 1));
  if (isValid) session.client.isAuthenticated = true;
  else session.frontEnd.totals.failedLogins++;
  session.reply(isValid ? ok : wrongPassword);
};

export const hello: CommandHandler = (request, session) => {
  const version = request.count > 1 ? integerArgument(request, 1) : session.client.protocol;
  if (version === undefined) return session.reply(versionNotAnInteger);
  if (version !== 2 && version !== 3) return session.reply(unsupportedVersion);
  const options = parseHelloOptions(request);
  if ('error' in options) return session.reply(options.error);
  const { client } = session;
  if (options.user !== undefined && options.password !== undefined) {
    if (!areCredentialsValid(session, options.user, options.password)) {
      session.frontEnd.totals.failedLogins++;
      return session.reply(wrongPassword);
    }
    client.isAuthenticated = true;
  }
  if (!client.isAuthenticated) return session.reply(notAuthenticated);
  client.name = options.name ?? client.name;
  client.protocol = version;
  session.reply(
    mapReply([
      ['server', bulkText('redis')],
      ['version', bulkText(redisVersion)],
      ['proto', integer(version)],
      ['id', integer(client.id)],
      ['mode', bulkText(redisModeOf(session.frontEnd.port.slots))],
      ['role', bulkText('master')],
      ['modules', emptyArray],
    ]),
  );
};

interface HelloOptions {
  user?: string;
  password?: Uint8Array;
  name?: string;
}

function parseHelloOptions(request: Request): HelloOptions | { error: Reply } {
  const options: HelloOptions = {};
  for (let index = 2; index < request.count; index++) {
    const word = keyword(request, index);
    const remaining = request.count - 1 - index;
    if (word === 'auth' && remaining >= 2) {
      options.user = argumentText(request, index + 1);
      options.password = argument(request, index + 2);
      index += 2;
    } else if (word === 'setname' && remaining >= 1) {
      options.name = argumentText(request, ++index);
      if (!isListable(options.name)) return { error: badClientName };
    } else {
      const option = argumentText(request, index);
      return { error: errorReply(`ERR Syntax error in HELLO option '${option}'`) };
    }
  }
  return options;
}

/**
 * Checks a user name and password. If no password is configured, the default user is accepted with
 * any password.
 */
function areCredentialsValid(session: RedisSession, user: string, password: Uint8Array): boolean {
  if (user !== defaultUser) return false;
  const configured = session.frontEnd.password;
  return (
    configured === undefined || constantTimeEquals(new TextEncoder().encode(configured), password)
  );
}

/**
 * Compares two byte strings. Always reads all of `candidate`, so that the time taken does not
 * reveal how much of `candidate` is correct.
 */
function constantTimeEquals(secret: Uint8Array, candidate: Uint8Array): boolean {
  let difference = secret.length ^ candidate.length;
  for (let index = 0; index < candidate.length; index++) {
    difference |= candidate[index]! ^ (secret[index % Math.max(1, secret.length)] ?? 0);
  }
  return difference === 0;
}
