/** Converts an error to the form that replies and receipts have, and that to a caller's error. */
import { asError, RaftError } from '../../../actors/raftError.js';
import { overloadRefusal } from '../../../machines/state/outcome.js';
import { packErrorData } from './packing/errorData.js';
import { unpackError } from './packing/packedState.js';
import { isTemporary, Rejection, SchemaRejection, UnhandledActivityError } from './rejection.js';
import { reasonOfText } from './rejectionTexts.js';
import type { Rejected } from './state/instanceCommand.js';

export function encodeRejection(thrown: unknown): Rejected {
  const error = asError(thrown);
  const reason = error instanceof Rejection ? error.reason : 'threw';
  if (error instanceof SchemaRejection)
    return { error: error.message, reason, issues: error.issues };
  if (originOf(reason) === 'library') return { error: error.message, reason };
  const isWrapper = error instanceof Rejection || error instanceof UnhandledActivityError;
  const own = isWrapper ? asError(error.cause) : error;
  const { name, code } = own as Error & { readonly code?: unknown };
  const cause = { name, ...(typeof code === 'string' && { code }), ...packErrorData(own) };
  return { error: error.message, reason, cause };
}

/** Whether the response to a request with `why` is a rejection. */
export function isRejected(response: unknown): response is Rejected {
  return typeof (response as Partial<Rejected> | null | undefined)?.error === 'string';
}

export function decodeRejection(rejected: Rejected): RaftError {
  const { error: message, reason = reasonOfText(message), issues } = rejected;
  if (reason === 'overloaded' && message === overloadRefusal.reason)
    return new RaftError('RAFT_OVERLOADED', 'notDone', message);
  const origin = originOf(reason);
  const code = reason === 'unfit' ? 'RAFT_VERSION' : 'RAFT_APPLY_THREW';
  const cause = origin === 'machine' ? unpackError({ ...rejected.cause, message }) : undefined;
  const outcome = isTemporary(reason) || issues !== undefined ? 'notDone' : 'done';
  const error = new RaftError(code, outcome, message, { cause });
  return Object.assign(error, { origin, reason }, issues && { issues });
}

function originOf(reason: Rejected['reason']): NonNullable<RaftError['origin']> {
  return reason === 'threw' || reason === 'needsInput' ? 'machine' : 'library';
}
