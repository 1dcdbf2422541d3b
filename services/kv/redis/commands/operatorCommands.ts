/** RAFTCHART: administrative commands for the server that the client is connected to. */

import type { ServerOperator } from '../commandPort.js';
import { wrongArity } from '../errors.js';
import { bulkText, failure, integer, ok, type Reply } from '../reply.js';
import { argumentText, keyword, type Request } from '../request.js';
import type { Session } from '../session.js';
import { type Command, command, container, noKeys, type Run } from './command.js';

/**
 * RAFTCHART TRANSFER [server [group]]. Replies once the transfer has started; RAFTCHART STATUS
 * shows the result. An empty name selects the most up-to-date follower.
 */
const transfer: Run = (request, session) => {
  const to = request.count > 2 ? argumentText(request, 2) || undefined : undefined;
  give(request, session, 3, (server) => server.transfer(to));
};

/** RAFTCHART SNAPSHOT [group]. Replies once the snapshot has started. */
const snapshot: Run = (request, session) =>
  give(request, session, 2, (server) => server.snapshot());

const report: Run = (request, session) => {
  const server = serverAt(request, session, 2);
  if (server !== undefined) session.answer(bulkText(jsonOf(server.report())));
};

/**
 * RAFTCHART CHANGE `{"add":{"s4":"host:port"},"remove":["s3"]}` [group]. The connection is
 * suspended until the reply.
 */
const change: Run = (request, session) => {
  const server = serverAt(request, session, 3);
  if (server === undefined) return;
  const release = session.hold();
  server.changeMembers(argumentText(request, 2), (refusal, index = 0) => {
    release();
    session.answer(refusal === undefined ? integer(index) : failure(`ERR ${refusal}`));
  });
};

const members: Run = (request, session) => {
  const server = serverAt(request, session, 2);
  if (server === undefined) return;
  const report = server.members();
  session.answer(report === undefined ? notRunning : bulkText(jsonOf(report)));
};

/**
 * RAFTCHART SHARDS and RAFTCHART PLAN `{"type":"leave","groups":["main/3"]}` reply asynchronously.
 */
const shards: Run = (_request, session) => {
  const { operator } = session.front.port;
  if (operator?.shards === undefined) return session.answer(noOperator);
  operator.shards(later(session));
};

const plan: Run = (request, session) => {
  const { operator } = session.front.port;
  if (operator?.plan === undefined) return session.answer(noOperator);
  operator.plan(argumentText(request, 2), later(session));
};

/** Suspends the connection. Returns a callback that replies and resumes it. */
function later(session: Session): (refusal: string | undefined, answer?: object) => void {
  const release = session.hold();
  return (refusal, answer = {}) => {
    release();
    session.answer(refusal === undefined ? bulkText(jsonOf(answer)) : failure(`ERR ${refusal}`));
  };
}

const notRunning = failure('ERR the server is not running');
const noOperator = failure('ERR no server of a cluster is behind this port');

function give(
  request: Request,
  session: Session,
  groupAt: number,
  order: (server: ServerOperator) => string | undefined,
): void {
  const server = serverAt(request, session, groupAt);
  if (server === undefined) return;
  const refusal = order(server);
  session.answer(refusal === undefined ? ok : failure(`ERR ${refusal}`));
}

/**
 * Returns the server of the group named by the argument at `index`, or by default of the first
 * group. If there is none, replies with an error and returns undefined.
 */
function serverAt(request: Request, session: Session, at: number): ServerOperator | undefined {
  const refuse = (reply: Reply): undefined => {
    session.answer(reply);
    return undefined;
  };
  if (request.count > at + 1) return refuse(wrongArity(`raftchart|${keyword(request, 1)}`));
  const { operator } = session.front.port;
  if (operator === undefined) return refuse(noOperator);
  if (request.count <= at) return operator;
  const group = argumentText(request, at);
  const { servers = new Map<string, ServerOperator>() } = operator;
  const known = [...servers.keys()].join(', ') || 'one group';
  const stranger = `ERR this process has no server of group ${group}; it hosts ${known}`;
  return servers.get(group) ?? refuse(failure(stranger));
}

/** Serializes undefined as null, so that every field is present. */
function jsonOf(value: object): string {
  return JSON.stringify(value, (_name, inner: unknown) => inner ?? null);
}

const flags = 'admin noscript loading stale';
/** Commands that reply asynchronously cannot be deferred to EXEC. */
const laterFlags = `${flags} no_multi`;

export const operatorCommands: readonly Command[] = [
  container('raftchart', -2, 'Administers this server.', [
    command('raftchart|status', -2, flags, noKeys, 'Returns the status as JSON.', report),
    command('raftchart|snapshot', -2, flags, noKeys, 'Starts a snapshot.', snapshot),
    command(
      'raftchart|transfer',
      -2,
      flags,
      noKeys,
      'Starts a leadership transfer, to the given server or to the most up-to-date one.',
      transfer,
    ),
    command('raftchart|members', -2, flags, noKeys, 'Returns the members as JSON.', members),
    command(
      'raftchart|change',
      -3,
      laterFlags,
      noKeys,
      'Starts a membership change, given as JSON, and returns its log index.',
      change,
    ),
    command(
      'raftchart|shards',
      2,
      laterFlags,
      noKeys,
      'Returns the assignment of slots to groups as JSON.',
      shards,
    ),
    command(
      'raftchart|plan',
      3,
      laterFlags,
      noKeys,
      'Changes the shard plan by an event, given as JSON.',
      plan,
    ),
  ]),
];
