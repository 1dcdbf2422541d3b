/**
 * MULTI, EXEC, DISCARD, WATCH and UNWATCH. A transaction runs several commands as one log entry.
 */
import { commandFromRequest, operation } from '../../store/kvCommand.js';
import { transactionRefused } from '../errors.js';
import { emptyArray, failure, nil, ok, type Reply, replyType, status } from '../reply.js';
import { keptRequest, type Request } from '../request.js';
import type { Client, Session } from '../session.js';
import { Transaction, Watching } from '../transaction.js';
import { allKeys, type Command, command, noKeys, type Run } from './command.js';

const queued = status('QUEUED');
const execWithoutMulti = failure('ERR EXEC without MULTI');
const discardWithoutMulti = failure('ERR DISCARD without MULTI');
const nestedMulti = failure('ERR MULTI calls can not be nested');
const watchInsideMulti = failure('ERR WATCH inside MULTI is not allowed');
const tooManyWatched = failure('ERR too many keys are watched: UNWATCH, and begin again');

/** Commands that run immediately even inside MULTI. */
const runAtOnce = new Set(['multi', 'exec', 'discard', 'watch', 'quit', 'reset']);

/**
 * Queues the command if a transaction is open and the command is queueable. Returns whether it did.
 */
export function isQueued(asked: Command, request: Request, session: Session): boolean {
  const { transaction } = session.client;
  if (transaction === undefined || runAtOnce.has(asked.name)) return false;
  if (!transaction.isRefused) queue(transaction, asked, request, session);
  const most = session.front.limits.commandBytesMax;
  if (transaction.length <= most) {
    session.answer(queued);
  } else {
    transaction.refuse();
    session.answer(failure(`ERR the transaction takes more than ${most} bytes; EXEC will fail`));
  }
  return true;
}

/**
 * A store command's handler runs now, against a session that only records the encoded command. Any
 * other handler is deferred until EXEC.
 */
function queue(
  transaction: Transaction,
  { run, flags }: Command,
  request: Request,
  session: Session,
): void {
  if (flags.includes('denyoom')) transaction.mayGrow = true;
  if (flags.includes('write') || flags.includes('readonly')) {
    const keep = (command: Uint8Array) => transaction.add(command);
    const answer = (reply: Reply) => transaction.addAside(() => reply, reply.length);
    return run!(request, within(session, keep, answer));
  }
  const kept = keptRequest(request);
  transaction.addAside(() => {
    let answered: Reply = nil;
    const answer = (reply: Reply) => {
      answered = reply;
    };
    run!(kept, within(session, hasNoState, answer));
    return answered;
  }, kept.bytes.length);
}

function hasNoState(): never {
  throw new Error('A command that is neither a read nor a write tried to access the store.');
}

/** Wraps a session so that a handler's commands and replies go to the given callbacks. */
function within(
  session: Session,
  ask: (command: Uint8Array) => void,
  answer: (reply: Reply) => void,
): Session {
  const { client, front } = session;
  const [hold, end] = [() => session.hold(), () => session.end()];
  return { client, front, hold, end, execute: ask, query: ask, answer };
}

/** Clears the client's MULTI and WATCH state. */
export function endTransaction(client: Client): void {
  client.transaction = undefined;
  client.watching = undefined;
}

const multi: Run = (_request, session) => {
  if (session.client.transaction !== undefined) return session.answer(nestedMulti);
  session.client.transaction = new Transaction();
  session.answer(ok);
};

const exec: Run = (_request, session) => {
  const { client } = session;
  const { transaction, watching, protocol } = client;
  if (transaction === undefined) return session.answer(execWithoutMulti);
  endTransaction(client);
  if (transaction.isRefused) return session.answer(transactionRefused);
  if (transaction.isLocal && watching === undefined) return execHere(transaction, session);
  const { command, setVersions } = transaction.encode(watching?.all ?? []);
  // Suspend parsing: a deferred HELLO or CLIENT REPLY affects the requests after EXEC.
  const release = transaction.hasAside ? session.hold() : undefined;
  session.execute(command, {
    before: setVersions,
    after(reply) {
      release?.();
      return transaction.answerWith(reply, protocol, client);
    },
  });
};

/** Runs a transaction of local commands. The reply uses the settings from before EXEC. */
function execHere(transaction: Transaction, session: Session): void {
  const { client } = session;
  const { protocol, isSilent } = client;
  const reply = transaction.answerWith(emptyArray, protocol, client);
  const chosen = client.protocol;
  client.protocol = protocol;
  client.isSilent = isSilent;
  session.answer(reply);
  client.protocol = chosen;
}

const discard: Run = (_request, session) => {
  if (session.client.transaction === undefined) return session.answer(discardWithoutMulti);
  endTransaction(session.client);
  session.answer(ok);
};

const watch: Run = (request, session) => {
  const { client, front } = session;
  if (client.transaction !== undefined) return session.answer(watchInsideMulti);
  const watching = (client.watching ??= new Watching());
  if (watching.length > front.limits.commandBytesMax / 2) {
    watching.loseTrack();
    return session.answer(tooManyWatched);
  }
  const learn = watching.add(request);
  const after = (reply: Reply) => {
    learn(reply);
    return reply[0] === replyType.array ? ok : reply;
  };
  session.query(commandFromRequest(operation.versions, 0, request), { after });
};

const unwatch: Run = (_request, session) => {
  session.client.watching = undefined;
  session.answer(ok);
};

const flags = 'noscript loading stale fast';

export const transactionCommands: readonly Command[] = [
  command('multi', 1, flags, noKeys, 'Starts a transaction.', multi),
  command(
    'exec',
    1,
    'noscript loading stale',
    noKeys,
    'Runs the queued commands atomically, unless a watched key has changed.',
    exec,
  ),
  command('discard', 1, flags, noKeys, 'Discards the queued commands.', discard),
  command('watch', -2, flags, allKeys, 'Makes EXEC fail if one of the keys changes.', watch),
  command('unwatch', 1, flags, noKeys, 'Stops watching all keys.', unwatch),
];
