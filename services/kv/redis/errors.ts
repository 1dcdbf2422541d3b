/**
 * Error replies that several commands share, worded as in Redis. An error reply means that the
 * command was not executed.
 */
import { failure } from './reply.js';

export const syntaxError = failure('ERR syntax error');
export const notAnInteger = failure('ERR value is not an integer or out of range');
export const wouldOverflow = failure('ERR increment or decrement would overflow');
export const noValidFloat = failure('ERR value is not a valid float');
export const wouldBeInfinite = failure('ERR increment would produce NaN or Infinity');
export const offsetOutOfRange = failure('ERR offset is out of range');
export const noSuchKey = failure('ERR no such key');
export const databaseOutOfRange = failure('ERR DB index is out of range');
export const noAuthentication = failure('NOAUTH Authentication required.');
export const wrongPassword = failure(
  'WRONGPASS invalid username-password pair or user is disabled.',
);
export const stringTooLong = failure(
  'ERR string exceeds maximum allowed size (proto-max-bulk-len)',
);

export const transactionRefused = failure(
  'EXECABORT Transaction discarded because of previous errors.',
);

export const notInTransaction = failure('ERR Command not allowed inside a transaction');

/** Rejects commands that may grow the data while it exceeds the memory limit. */
export const outOfMemory = failure("OOM command not allowed when used memory > 'maxmemory'.");

export const wrongArity = (command: string) =>
  failure(`ERR wrong number of arguments for '${command}' command`);

export const invalidExpireTime = (command: string) =>
  failure(`ERR invalid expire time in '${command}' command`);

/** A command names keys of several groups. */
export const crossSlot = failure("CROSSSLOT Keys in request don't hash to the same slot");

/** The port reported that the command was not executed. */
export const clusterDown = (reason: string) =>
  failure(
    `CLUSTERDOWN The cluster has no leader just now; nothing was done, try again (${reason})`,
  );
