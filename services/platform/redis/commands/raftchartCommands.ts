/** RAFTCHART: administrative commands for the server that the client is connected to. */

import type { ServerAdmin } from '../commandPort.js';
import { wrongArity } from '../protocol/errors.js';
import { bulk, bulkText, errorReply, integer, ok, type Reply } from '../protocol/reply.js';
import { argumentText, keyword, type Request } from '../protocol/request.js';
import type { CommandHandler, RedisCommand, RedisSession } from '../session.js';
import { commandFactory, container } from './command.js';

/**
 * RAFTCHART TRANSFER [server [group]]. Replies once the leadership transfer has started. RAFTCHART
 * STATUS shows the result. An empty server name selects the most up-to-date follower.
 */
const transfer: CommandHandler = (request, session) => {
  const to = request.count > 2 ? argumentText(request, 2) || undefined : undefined;
  runOnServer(request, session, 3, (server) => server.transfer(to));
};

/** RAFTCHART SNAPSHOT [group]. Replies once the snapshot has started. */
const snapshot: CommandHandler = (request, session) =>
  runOnServer(request, session, 2, (server) => server.snapshot());

const finalize: CommandHandler = (_request, session) => {
  const { admin } = session.frontEnd.port;
  if (admin?.finalize === undefined) return session.reply(noAdminError);
  admin.finalize();
  session.reply(ok);
};

const reportStatus: CommandHandler = (request, session) => {
  const server = serverNamedAt(request, session, 2);
  if (server !== undefined) session.reply(bulkText(toJson(server.report())));
};

/**
 * RAFTCHART CHANGE `{"add":{"s4":"host:port"},"remove":["s3"]}` [group]. The connection is
 * suspended until the reply.
 */
const changeMembers: CommandHandler = (request, session) => {
  const server = serverNamedAt(request, session, 3);
  if (server === undefined) return;
  const resume = session.suspend();
  server.changeMembers(argumentText(request, 2), (error, index = 0) => {
    resume();
    session.reply(error === undefined ? integer(index) : errorReply(`ERR ${error}`));
  });
};

const members: CommandHandler = (request, session) => {
  const server = serverNamedAt(request, session, 2);
  if (server === undefined) return;
  const report = server.members();
  session.reply(report === undefined ? notRunningError : bulkText(toJson(report)));
};

/** Returns the handler of a command about the whole cluster, which replies asynchronously. */
function clusterReport(name: 'shards' | 'groups' | 'check'): CommandHandler {
  return (_request, session) => {
    const report = session.frontEnd.port.admin?.[name];
    if (report === undefined) return session.reply(noAdminError);
    report(replyLater(session));
  };
}

/** Returns the handler of a command whose argument is a change to the shard plan, as JSON. */
function planRequest(name: 'plan' | 'preview'): CommandHandler {
  return (request, session) => {
    const handle = session.frontEnd.port.admin?.[name];
    if (handle === undefined) return session.reply(noAdminError);
    handle(argumentText(request, 2), replyLater(session));
  };
}

/** RAFTCHART BACKUP offset. Returns the next bytes of this connection's backup. */
const backup: CommandHandler = (request, session) => {
  const { port, clients } = session.frontEnd;
  if (port.admin?.backup === undefined) return session.reply(noAdminError);
  const offset = argumentText(request, 2);
  if (!/^\d{1,15}$/u.test(offset)) return session.reply(errorReply('ERR invalid offset'));
  const { id } = session.client;
  const resume = session.suspend();
  port.admin.backup(
    { id, isConnected: () => clients.has(id) },
    Number(offset),
    session.guard((error, bytes) => {
      resume();
      session.reply(error === undefined ? bulk(bytes!) : errorReply(error));
    }),
  );
};

/** Suspends the connection. Returns a callback that sends the reply and resumes the connection. */
function replyLater(session: RedisSession): (error: string | undefined, result?: object) => void {
  const resume = session.suspend();
  return session.guard((error, result = {}) => {
    resume();
    session.reply(error === undefined ? bulkText(toJson(result)) : errorReply(`ERR ${error}`));
  });
}

const notRunningError = errorReply('ERR the server is not running');
const noAdminError = errorReply('ERR no server of a cluster is behind this port');

function runOnServer(
  request: Request,
  session: RedisSession,
  groupIndex: number,
  action: (server: ServerAdmin) => string | undefined,
): void {
  const server = serverNamedAt(request, session, groupIndex);
  if (server === undefined) return;
  const error = action(server);
  session.reply(error === undefined ? ok : errorReply(`ERR ${error}`));
}

/**
 * Returns this process's server in the group that the argument at `index` names. The default is the
 * first group. If there is no such server, replies with an error and returns undefined.
 */
function serverNamedAt(
  request: Request,
  session: RedisSession,
  index: number,
): ServerAdmin | undefined {
  const reject = (reply: Reply): undefined => {
    session.reply(reply);
    return undefined;
  };
  if (request.count > index + 1) return reject(wrongArity(`raftchart|${keyword(request, 1)}`));
  const { admin } = session.frontEnd.port;
  if (admin === undefined) return reject(noAdminError);
  if (request.count <= index) return admin;
  const group = argumentText(request, index);
  const { servers = new Map<string, ServerAdmin>() } = admin;
  const hostedGroups = [...servers.keys()].join(', ') || 'one group';
  const message = `ERR this process has no server of group ${group}; it hosts ${hostedGroups}`;
  return servers.get(group) ?? reject(errorReply(message));
}

/** Serializes a value as JSON. Undefined becomes null, so that every field is present. */
function toJson(value: object): string {
  return JSON.stringify(value, (_name, inner: unknown) => inner ?? null);
}

const subcommand = commandFactory('admin noscript loading stale', 'raftchart');
/** Defines a subcommand that replies asynchronously. It cannot be queued inside MULTI. */
export const asyncSubcommand = commandFactory('admin noscript loading stale no_multi', 'raftchart');

export const operatorCommands: readonly RedisCommand[] = [
  container('raftchart', -2, 'Administers this server.', [
    subcommand('status [group]', -2, 'Returns the status as JSON.', reportStatus),
    subcommand('snapshot [group]', -2, 'Starts a snapshot.', snapshot),
    subcommand(
      'transfer [server] [group]',
      -2,
      'Starts a leadership transfer, to the given server or to the most up-to-date one.',
      transfer,
    ),
    subcommand('finalize', 2, "Ends this process's hold on the feature level.", finalize),
    subcommand('members [group]', -2, 'Returns the members as JSON.', members),
    asyncSubcommand(
      'change change [group]',
      -3,
      'Starts a membership change, given as JSON, and returns its log index.',
      changeMembers,
    ),
    asyncSubcommand(
      'shards',
      2,
      'Returns the assignment of slots to groups as JSON.',
      clusterReport('shards'),
    ),
    asyncSubcommand(
      'groups',
      2,
      'Returns the servers of all groups and their addresses as JSON.',
      clusterReport('groups'),
    ),
    asyncSubcommand(
      'preview event',
      3,
      'Returns the moves that a change of the shard plan would cause, as JSON.',
      planRequest('preview'),
    ),
    asyncSubcommand(
      'check',
      2,
      'Returns the faults of slot ownership, and their repairs, as JSON.',
      clusterReport('check'),
    ),
    asyncSubcommand(
      'backup offset',
      3,
      'Returns the bytes of a backup from an offset on. Offset 0 starts the backup.',
      backup,
    ),
    asyncSubcommand(
      'plan event',
      3,
      'Changes the shard plan by an event, given as JSON.',
      planRequest('plan'),
    ),
  ]),
];
