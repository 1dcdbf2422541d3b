/**
 * The command table, and the dispatcher that looks up a request's command and checks its arity,
 * authentication and the memory limit before running it.
 */

import { noAuthentication, notInTransaction, outOfMemory, wrongArity } from '../errors.js';
import { array, failure, type Reply, replyType, status } from '../reply.js';
import { argumentText, keyword, type Request } from '../request.js';
import type { Client, Session } from '../session.js';
import { clientCommands } from './clientCommands.js';
import { clusterCommands } from './clusterCommands.js';
import type { Command } from './command.js';
import { commandCommands } from './introspectionCommands.js';
import { keyCommands } from './keyCommands.js';
import { keyspaceCommands } from './keyspaceCommands.js';
import { serverCommands } from './serverCommands.js';
import { stringCommands } from './stringCommands.js';
import { endTransaction, isQueued, transactionCommands } from './transactionCommands.js';

/** Commands by their Redis documentation group. */
const groups: Readonly<Record<string, readonly Command[]>> = {
  string: stringCommands,
  generic: [...keyCommands, ...keyspaceCommands],
  transactions: transactionCommands,
  connection: clientCommands,
  cluster: clusterCommands,
  server: [...serverCommands, ...commandCommands(() => commands, groupOf)],
};

function groupOf({ name }: Command): string {
  const [top] = name.split('|');
  const found = Object.entries(groups).find(([, all]) => all.some((one) => one.name === top));
  return found![0];
}

/** All top-level commands. */
export const commands: readonly Command[] = Object.values(groups).flat();

/** Runs the request's command, or replies with an error. */
export function runCommand(request: Request, session: Session): void {
  const top = findCommand(request);
  if (top === undefined) return refuseUnknown(request, session);
  const asked = subcommandOf(top, request);
  if (asked === undefined) return refuse(unknownSubcommand(top, request), session);
  const { arity } = asked;
  const isWrong = arity > 0 ? request.count !== arity : request.count < -arity;
  if (isWrong || asked.run === undefined)
    return refuseCommand(asked, wrongArity(asked.name), session);
  const { client } = session;
  client.lastCommand = asked.name;
  if (!client.isAuthenticated && !asked.flags.includes('no_auth')) {
    return refuse(noAuthentication, session);
  }
  if (session.front.port.memory?.isFull === true && mayGrow(asked, client)) {
    return refuseCommand(asked, outOfMemory, session);
  }
  if (client.transaction !== undefined && asked.flags.includes('no_multi')) {
    return refuse(notInTransaction, session);
  }
  if (client.transaction !== undefined && isQueued(asked, request, session)) return;
  asked.run(request, session);
}

/** Replies with an error, and makes the open transaction, if any, fail at EXEC. */
function refuse(error: Reply, session: Session): void {
  if (error[0] === replyType.error) session.client.transaction?.refuse();
  session.answer(error);
}

/** Like `reject`, for a known command. A rejected EXEC discards its transaction. */
function refuseCommand({ name }: Command, error: Reply, session: Session): void {
  if (name !== 'exec') return refuse(error, session);
  endTransaction(session.client);
  const why = new TextDecoder().decode(error.subarray(1)).replace(/^ERR /u, '');
  session.answer(failure(`EXECABORT Transaction discarded because of: ${why}`));
}

/**
 * Whether a command may grow the data. Redis also rejects any command queued by MULTI, since the
 * queue takes memory. Here the queue is bounded, so a transaction that only deletes is allowed.
 */
function mayGrow({ name, flags }: Command, { transaction }: Client): boolean {
  return flags.includes('denyoom') || (name === 'exec' && transaction?.mayGrow === true);
}

/** Returns the requested subcommand, or the command itself if it has none or none is given. */
function subcommandOf(top: Command, request: Request): Command | undefined {
  if (top.subcommands.length === 0 || request.count === 1) return top;
  const name = `${top.name}|${keyword(request, 1)}`;
  return top.subcommands.find((one) => one.name === name);
}

function unknownSubcommand(top: Command, request: Request): Reply {
  if (keyword(request, 1) === 'help') {
    const lines = top.subcommands.map((one) => {
      const word = one.name.slice(top.name.length + 1).toUpperCase();
      return status(`${word}: ${one.summary}`);
    });
    return array([status(`${top.name.toUpperCase()}: ${top.summary}`), ...lines]);
  }
  const given = argumentText(request, 1).slice(0, 128);
  return failure(`ERR unknown subcommand '${given}'. Try ${top.name.toUpperCase()} HELP.`);
}

/** Maximum length of request text quoted in an error, in characters. */
const quotedMax = 128;

function refuseUnknown(request: Request, session: Session): void {
  const name = argumentText(request, 0);
  const lower = name.toLowerCase();
  if (lower === 'post' || lower === 'host:') {
    // A browser was tricked into sending an HTTP request. The rest must not be executed.
    session.end();
    return;
  }
  let quoted = '';
  for (let index = 1; index < request.count && quoted.length < quotedMax; index++) {
    quoted += `'${argumentText(request, index).slice(0, quotedMax - quoted.length)}' `;
  }
  const shown = name.slice(0, quotedMax);
  const what = `ERR unknown command '${shown}', with args beginning with: ${quoted}`;
  refuse(failure(what), session);
}

/** Looks up the request's command, ignoring case, without allocating a string. */
export function findCommand(request: Request): Command | undefined {
  const start = request.starts[0]!;
  const end = request.ends[0]!;
  const { bytes } = request;
  let hash = end - start;
  if (hash > longestName) return undefined;
  for (let at = start; at < end; at++) hash = nextHash(hash, bytes[at]! | 0x20);
  const found = byHash.get(hash);
  if (found === undefined) return undefined;
  const { name } = found;
  if (name.length !== end - start) return undefined;
  for (let at = start; at < end; at++) {
    if (lowerCase(bytes[at]!) !== name.charCodeAt(at - start)) return undefined;
  }
  return found;
}

/** The mask keeps the hash a small integer, which V8 does not box. */
const nextHash = (hash: number, byte: number) => (hash * 31 + byte) & 0xfffffff;

const lowerCase = (byte: number) => (byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte);

const longestName = Math.max(...commands.map((one) => one.name.length));

const byHash: ReadonlyMap<number, Command> = (() => {
  const table = new Map<number, Command>();
  for (const one of commands) {
    let hash = one.name.length;
    for (const character of one.name) hash = nextHash(hash, character.charCodeAt(0) | 0x20);
    const other = table.get(hash);
    if (other !== undefined) {
      throw new Error(`'${one.name}' and '${other.name}' have the same hash: change nextHash.`);
    }
    table.set(hash, one);
  }
  return table;
})();
