/** CLIENT LIST and CLIENT KILL with their filters. They only see this server's connections. */

import { syntaxError } from '../../protocol/errors.js';
import { errorReply, integer, ok, type Reply, verbatim } from '../../protocol/reply.js';
import { argumentText, integerArgument, keyword, type Request } from '../../protocol/request.js';
import type { ClientState, RedisSession } from '../session.js';
import { formatClientLine } from './clientLine.js';
import type { CommandHandler } from './command.js';

type ClientFilter = (client: ClientState) => boolean;

const clientTypes = ['normal', 'master', 'replica', 'slave', 'pubsub'];

export const listClients: CommandHandler = (request, session) => {
  const filter = listFilter(request);
  if ('error' in filter) return session.reply(filter.error);
  const nowMs = session.frontEnd.port.wallMs();
  let text = '';
  for (const client of session.frontEnd.clients.values()) {
    if (filter.matches(client)) text += formatClientLine(client, nowMs);
  }
  session.reply(verbatim(text));
};

function listFilter(request: Request): { matches: ClientFilter } | { error: Reply } {
  if (request.count === 2) return { matches: () => true };
  const word = keyword(request, 2);
  if (request.count === 4 && word === 'type') return typeFilter(request, 3);
  if (request.count < 4 || word !== 'id') return { error: syntaxError };
  const ids = new Set<number | bigint>();
  for (let index = 3; index < request.count; index++) {
    const id = integerArgument(request, index);
    if (id === undefined) return { error: errorReply('ERR Invalid client ID') };
    ids.add(id);
  }
  return { matches: (client) => ids.has(client.id) };
}

export const killClients: CommandHandler = (request, session) => {
  if (request.count === 3) {
    // The legacy form may kill the caller's own connection.
    const address = argumentText(request, 2);
    const killedCount = kill(session, [(client) => client.address === address], false);
    return session.reply(killedCount === 0 ? errorReply('ERR No such client') : ok);
  }
  const filters: ClientFilter[] = [];
  let skipsCaller = true;
  for (let index = 2; index < request.count; index += 2) {
    if (index + 1 >= request.count) return session.reply(syntaxError);
    if (keyword(request, index) === 'skipme') {
      const choice = keyword(request, index + 1);
      if (choice !== 'yes' && choice !== 'no') return session.reply(syntaxError);
      skipsCaller = choice === 'yes';
    } else {
      const filter = killFilter(request, index, session);
      if ('error' in filter) return session.reply(filter.error);
      filters.push(filter.matches);
    }
  }
  session.reply(integer(kill(session, filters, skipsCaller)));
};

function killFilter(
  request: Request,
  index: number,
  session: RedisSession,
): { matches: ClientFilter } | { error: Reply } {
  const text = argumentText(request, index + 1);
  const value = integerArgument(request, index + 1);
  switch (keyword(request, index)) {
    case 'id':
      if (value === undefined || value < 1) {
        return { error: errorReply('ERR client-id should be greater than 0') };
      }
      return { matches: (client) => client.id === value };
    case 'addr':
      return { matches: (client) => client.address === text };
    case 'laddr':
      return { matches: (client) => client.localAddress === text };
    case 'type':
      return typeFilter(request, index + 1);
    case 'user':
      if (text !== 'default') return { error: errorReply(`ERR No such user '${text}'`) };
      return { matches: (client) => client.isAuthenticated };
    case 'maxage': {
      if (value === undefined) {
        return { error: errorReply('ERR maxage is not an integer or out of range') };
      }
      if (value <= 0) return { error: errorReply('ERR maxage should be greater than 0') };
      const connectedBeforeMs = session.frontEnd.port.wallMs() - Number(value) * 1000;
      return { matches: (client) => client.connectedMs <= connectedBeforeMs };
    }
    default:
      return { error: syntaxError };
  }
}

/** Every connection is of type `normal`. */
function typeFilter(request: Request, index: number): { matches: ClientFilter } | { error: Reply } {
  const type = keyword(request, index);
  if (clientTypes.includes(type)) return { matches: () => type === 'normal' };
  const typeName = argumentText(request, index);
  return { error: errorReply(`ERR Unknown client type '${typeName}'`) };
}

function kill(
  session: RedisSession,
  filters: readonly ClientFilter[],
  skipsCaller: boolean,
): number {
  let killedCount = 0;
  for (const client of session.frontEnd.clients.values()) {
    const isCaller = client === session.client;
    if ((isCaller && skipsCaller) || !filters.every((matches) => matches(client))) continue;
    killedCount++;
    // A client that kills itself gets its reply first.
    if (isCaller) session.end();
    else client.kill();
  }
  return killedCount;
}
