/**
 * Checks that the cluster still has a quorum once a change is in the log. A configuration takes
 * effect when it is appended. A configuration without a quorum can therefore be neither committed
 * nor undone.
 */

import { hasRecentContact } from '../../machines/rules/membership.js';
import type { EventOf, ServerContext } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import { votersOf } from '../../machines/state/membershipChange.js';
import { isQuorum } from '../../machines/state/quorum.js';
import { handshakeTimeoutMs, type LearnerHandshakeOptions } from './learnerHandshake.js';

export interface MoveResults {
  /** The handshake result of each server whose address changes: undefined if it responded. */
  readonly errors: ReadonlyMap<ServerId, Error | undefined>;
  /** A server whose address is unchanged counts as reachable if it responded after this time. */
  readonly sinceMs: number;
}

/**
 * Performs a handshake with each server at its new address, if the transport supports handshakes,
 * and calls `done` once. If a handshake fails, the other servers must form the quorum. `done` is
 * then delayed by two heartbeat intervals, to see which of them still respond.
 */
export function handshakeWithMoved(
  { transport, clock }: Omit<LearnerHandshakeOptions, 'servers'>,
  addresses: Readonly<Record<ServerId, string>>,
  heartbeatMs: number,
  done: (results: MoveResults) => void,
): void {
  const errors = new Map<ServerId, Error | undefined>();
  const moves = Object.entries(addresses);
  const succeed = (): void => done({ errors, sinceMs: Number.NEGATIVE_INFINITY });
  if (moves.length === 0 || transport.meet === undefined) return succeed();
  const sinceMs = clock.monotonicMs();
  const recordHandshake = (id: ServerId, error: Error | undefined): void => {
    if (errors.has(id)) return;
    errors.set(id, error);
    if (errors.size < moves.length) return;
    cancelTimeout();
    if ([...errors.values()].every((failure) => failure === undefined)) succeed();
    else clock.schedule(2 * heartbeatMs, () => done({ errors, sinceMs }));
  };
  const cancelTimeout = clock.schedule(handshakeTimeoutMs, () => {
    for (const [id] of moves)
      recordHandshake(id, new Error(`it has not answered for ${handshakeTimeoutMs} ms`));
  });
  for (const [id, address] of moves)
    transport.meet(id, address, (error) => recordHandshake(id, error));
}

export interface QuorumRejection {
  readonly reason: string;
  /** Whether a retry may succeed, because the servers that did not answer may merely be slow. */
  readonly isRetryable: boolean;
}

/** Returns an error message if the old or the new voters would lack a reachable majority. */
export function validateResultingQuorum(
  context: ServerContext,
  { wanted, known, atMs }: EventOf<'ChangeMembers'>,
  { errors: moveErrors, sinceMs }: MoveResults,
): QuorumRejection | undefined {
  const voterSets = [wanted, votersOf(context.configuration)];
  const isSoleVoter = voterSets.flat().every((id) => id === context.id);
  const isReachable = (id: ServerId): boolean =>
    moveErrors.has(id) ? moveErrors.get(id) === undefined : hasRecentContact(context, id, atMs);
  const failures = [...moveErrors].flatMap(([id, error]) => {
    const { address } = known.find((member) => member.id === id)!;
    return error === undefined ? [] : { error, text: `${id} at ${address}: ${error.message}` };
  });
  const invalidAddress = failures.find(({ error }) => error instanceof RangeError);
  if (invalidAddress !== undefined)
    return { reason: invalidAddress.error.message, isRetryable: false };
  // A sole voter needs no connections, so its address may be changed before it listens there.
  if (isSoleVoter) return undefined;
  const isConfirmed = (id: ServerId): boolean =>
    isReachable(id) && (moveErrors.has(id) || hasRespondedSince(context, id, sinceMs));
  const votersWithoutQuorum = voterSets.find((ids) => !isQuorum([ids], isConfirmed));
  if (votersWithoutQuorum === undefined) return undefined;
  const summary = `too few of ${votersWithoutQuorum.join(', ')} answer to confirm the change`;
  return {
    reason: [summary, ...failures.map(({ text }) => text)].join('; '),
    isRetryable: isQuorum(voterSets, isReachable),
  };
}

/**
 * Whether a follower has responded since `sinceMs`. If the latest no-op or configuration entry is
 * committed, the follower must also have that entry. Otherwise its last contact time is unreliable:
 * an election resets the time, and after an address change it may refer to the old address.
 */
function hasRespondedSince(
  { id: ownId, configuration, commitIndex, leadership }: ServerContext,
  id: ServerId,
  sinceMs: number,
): boolean {
  const progress = leadership!.progress[id];
  if (id === ownId || progress === undefined) return true;
  const index = Math.max(leadership!.noOpIndex, configuration.index);
  const lacksEntry = index <= commitIndex && progress.matchIndex < index;
  return progress.contactMs >= sinceMs && !lacksEntry;
}
