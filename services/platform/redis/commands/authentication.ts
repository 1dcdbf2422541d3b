/** AUTH and HELLO: authentication and protocol negotiation. */

import { hostOf } from '../access/accessControl.js';
import { defaultUserName, fromBytewise } from '../access/aclFile.js';
import { syntaxError, wrongPassword } from '../protocol/errors.js';
import { latin1 } from '../protocol/latin1.js';
import {
  bulkText,
  emptyArray,
  errorReply,
  integer,
  mapReply,
  ok,
  type Reply,
} from '../protocol/reply.js';
import {
  argument,
  argumentText,
  integerArgument,
  keyword,
  type Request,
} from '../protocol/request.js';
import type { CommandHandler } from '../session.js';
import { type RedisSession, redisVersion } from '../session.js';
import { redisModeOf } from '../slotMap.js';

const noPasswordConfigured = errorReply(
  'ERR AUTH <password> called without any password configured for the default user. ' +
    'Are you sure your configuration is correct?',
);
const notAuthenticated = errorReply(
  'NOAUTH HELLO must be called with the client already authenticated, ' +
    'otherwise the HELLO <proto> AUTH <user> <pass> option can be used ' +
    'to authenticate the client and select the RESP protocol version at the same time',
);
const loginMustWait = errorReply('ERR a login has failed recently; log in outside a transaction');
const unsupportedVersion = errorReply('NOPROTO unsupported protocol version');
const versionNotAnInteger = errorReply('ERR Protocol version is not an integer or out of range');
/** The error for a client name that would break the space-separated format of CLIENT LIST. */
export const badClientName = errorReply(
  'ERR Client names cannot contain spaces, newlines or special characters.',
);

/** Whether a text is printable ASCII without spaces, as CLIENT LIST requires. */
export const isPrintableWord = (text: string) => /^[!-~]*$/u.test(text);

export const auth: CommandHandler = (request, session) => {
  if (request.count > 3) return session.reply(syntaxError);
  if (request.count === 2 && session.frontEnd.access.anonymousUser !== undefined)
    return session.reply(noPasswordConfigured);
  const name = request.count === 3 ? latin1(argument(request, 1)) : defaultUserName;
  logIn(session, name, argument(request, request.count - 1), () => ok);
};

export const hello: CommandHandler = (request, session) => {
  const version = request.count > 1 ? integerArgument(request, 1) : session.client.protocol;
  if (version === undefined) return session.reply(versionNotAnInteger);
  if (version !== 2 && version !== 3) return session.reply(unsupportedVersion);
  const options = parseHelloOptions(request);
  if ('error' in options) return session.reply(options.error);
  const { user, password, name } = options;
  const completeHello = () => applyHello(session, version, name);
  if (user !== undefined && password !== undefined) logIn(session, user, password, completeHello);
  else session.reply(session.client.user === undefined ? notAuthenticated : completeHello());
};

function applyHello(session: RedisSession, version: 2 | 3, name: string | undefined): Reply {
  const { client } = session;
  client.name = name ?? client.name;
  client.protocol = version;
  return mapReply([
    ['server', bulkText('redis')],
    ['version', bulkText(redisVersion)],
    ['proto', integer(version)],
    ['id', integer(client.id)],
    ['mode', bulkText(redisModeOf(session.frontEnd.port.slots))],
    ['role', bulkText('master')],
    ['modules', emptyArray],
  ]);
}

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
      options.user = latin1(argument(request, index + 1));
      options.password = argument(request, index + 2);
      index += 2;
    } else if (word === 'setname' && remaining >= 1) {
      options.name = argumentText(request, ++index);
      if (!isPrintableWord(options.name)) return { error: badClientName };
    } else {
      const option = argumentText(request, index);
      return { error: errorReply(`ERR Syntax error in HELLO option '${option}'`) };
    }
  }
  return options;
}

/** Checks a name and password. After earlier failed logins, the reply is delayed. */
function logIn(
  session: RedisSession,
  name: string,
  password: Uint8Array,
  accept: () => Reply,
): void {
  const { client, frontEnd } = session;
  const { access } = frontEnd;
  // EXEC cannot delay a reply, so a transaction would let a client guess passwords at full speed.
  if (session.isInTransaction && access.hasRecentFailure(client.address, name))
    return session.reply(loginMustWait);
  const { user, delayMs } = access.logIn(client.address, name, password);
  if (user === undefined) {
    frontEnd.totals.failedLogins++;
    // Do not log an unknown name: it may be a password that was sent as the name by mistake.
    const subject = access.users.has(name) ? `user ${fromBytewise(name)}` : 'an unknown user';
    frontEnd.report(`a login as ${subject} from ${hostOf(client.address)} failed`);
  }
  const finish = (): void => {
    // ACL LOAD may have replaced the user during the delay.
    if (user === undefined || access.users.get(name) !== user) return session.reply(wrongPassword);
    client.user = user;
    session.reply(accept());
  };
  if (delayMs === 0 || session.isInTransaction) return finish();
  const resume = session.suspend();
  const onDelayEnd = session.guard<void, void>(() => {
    resume();
    finish();
  });
  access.after(delayMs, onDelayEnd);
}
