/**
 * Error replies that several commands share, worded as in Redis. An error reply means that the
 * command was not executed, except for `unknownOutcome`.
 */
import { errorReply, type Reply, replyType } from './reply.js';

/** Thrown to end a store command with an error reply, before the command has changed anything. */
export class ReplyError extends Error {
  readonly reply: Reply;

  constructor(reply: Reply) {
    super('the command has an error reply');
    this.name = 'ReplyError';
    this.reply = reply;
  }
}

const limitErrors = new WeakSet<Reply>();

/** An error that reports a limit of this store, where Redis would have run the command. */
export function limitError(text: string): Reply {
  const reply = errorReply(text);
  limitErrors.add(reply);
  return reply;
}

/** Whether `limitError` created this reply. Such an error rolls back a transaction or script. */
export const isLimitError = (reply: Reply): boolean =>
  reply[0] === replyType.error && limitErrors.has(reply);

export const syntaxError = errorReply('ERR syntax error');
export const notAnInteger = errorReply('ERR value is not an integer or out of range');
export const wouldOverflow = errorReply('ERR increment or decrement would overflow');
export const notAFloat = errorReply('ERR value is not a valid float');
export const wouldBeInfinite = errorReply('ERR increment would produce NaN or Infinity');
export const offsetOutOfRange = errorReply('ERR offset is out of range');
export const wrongType = errorReply(
  'WRONGTYPE Operation against a key holding the wrong kind of value',
);
export const noSuchKey = errorReply('ERR no such key');
export const databaseOutOfRange = errorReply('ERR DB index is out of range');
export const databaseNotSelected = errorReply(
  'ERR this connection asked for a database other than 0, the only one; send SELECT 0 to use it',
);
export const authenticationRequired = errorReply('NOAUTH Authentication required.');
export const wrongPassword = errorReply(
  'WRONGPASS invalid username-password pair or user is disabled.',
);
export const stringTooLong = limitError(
  'ERR string exceeds maximum allowed size (proto-max-bulk-len)',
);

export const execAborted = errorReply(
  'EXECABORT Transaction discarded because of previous errors.',
);

export const notAllowedInTransaction = errorReply('ERR Command not allowed inside a transaction');

/** The reply sent while the memory limit is exceeded, to any command that may grow the data. */
export const outOfMemoryError = errorReply(
  "OOM command not allowed when used memory > 'maxmemory'.",
);

export const wrongArity = (command: string) =>
  errorReply(`ERR wrong number of arguments for '${command}' command`);

export const invalidExpireTime = (command: string) =>
  errorReply(`ERR invalid expire time in '${command}' command`);

/** The reply to a command that has keys in several groups but cannot run across groups. */
export const crossSlot = errorReply("CROSSSLOT Keys in request don't hash to the same slot");

/** The reply to a command that the `CommandPort` reported as not executed. */
export const clusterDown = (reason: string) =>
  errorReply(
    `CLUSTERDOWN The cluster is unavailable just now; nothing was done, try again (${reason})`,
  );

/** The start of {@link unknownOutcome}. Clients resend after codes that they know, or a close. */
export const unknownOutcomePrefix = 'UNKNOWN ';

/** The reply to a write that the `CommandPort` reported with an unknown outcome. */
export const unknownOutcome = (reason: string): Reply =>
  errorReply(
    `${unknownOutcomePrefix}The command may have taken effect, or may still do so (${reason})`,
  );
