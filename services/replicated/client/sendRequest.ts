/** Sends requests so that every rejection reaches the caller with its origin and reason. */

import { knownRequestOptions } from '../../../actors/client/asyncClient.js';
import { type Envelope, withEnvelope } from '../../../actors/client/envelope.js';
import { RaftError } from '../../../actors/raftError.js';
import type { ReadOptions } from '../../../actors/server.js';
import { pickOptions } from '../../../machines/basics/knownOptions.js';
import { decodeRejection, isRejected } from '../model/rejectionCodec.js';
import { instanceEndedMessage } from '../model/state/instanceCommand.js';
import type { ActorConnection } from './followChanges.js';

/** A custom connection sees a rejection as an error, although it travels as a result. */
const rejections: Envelope = {
  wrap: (request) => Object.assign({}, request, { why: true }),
  unwrap(response) {
    if (isRejected(response)) throw decodeRejection(response);
    return response;
  },
};

/** Sends a command or a read, and resolves with its result unless that is a rejection. */
export async function sendRequest<R>(
  connection: Pick<ActorConnection, 'execute' | 'query'>,
  method: 'execute' | 'query',
  request: object,
  options?: ReadOptions,
): Promise<R> {
  const requestOptions = options && pickOptions(options, knownRequestOptions);
  let response: unknown;
  try {
    response = await connection[method](request as never, withEnvelope(requestOptions, rejections));
  } catch (error) {
    throw withReason(error);
  }
  // The response may be a part of a batch's result.
  return rejections.unwrap(response) as R;
}

function withReason(error: unknown): unknown {
  if (!(error instanceof RaftError) || error.reason !== undefined) return error;
  // Without the envelope, a rejection arrives as text.
  if (error.code === 'RAFT_APPLY_THREW') return decodeRejection({ error: error.message });
  if (error.code !== 'RAFT_TOO_LARGE') return error;
  return Object.assign(error, { origin: 'library', reason: 'tooLarge' });
}

/** Whether a request failed because the cluster is overloaded, or has no leader that responds. */
export function isOutage(error: unknown): boolean {
  const { code = '', reason } = Object(error) as Partial<RaftError>;
  return (
    ['RAFT_TIMEOUT', 'RAFT_OVERLOADED', 'RAFT_NOT_LEADER'].includes(code) || reason === 'overloaded'
  );
}

/** Returns the error for an event that is not sent, because its instance has ended. */
export function endedError(address: string): RaftError {
  return decodeRejection({ error: instanceEndedMessage(address), reason: 'ended' });
}
