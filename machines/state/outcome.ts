/**
 * The outcome of a request, from which every layer derives its own result type.
 *
 * A request in a distributed system has three outcomes, because a response can be lost. A layer
 * chooses the fields that come with them, and may add cases such as `threw`.
 */

/**
 * `done`: the request took effect. `notDone`: it had no effect and never will, so a retry is safe.
 * `unknown`: it may have taken effect, or may still do so.
 */
export type OutcomeType = 'done' | FailureType;

/** The outcomes of a request that has no result. */
export type FailureType = 'notDone' | 'unknown';

/**
 * An {@link OutcomeType} with the fields of `Result` if it is `done`, or else those of `Failure`.
 */
export type RequestOutcome<Result, Failure = { readonly reason: string }> =
  ({ readonly type: 'done' } & Result) | ({ readonly type: FailureType } & Failure);

/**
 * The response to a request that cannot finish in time. No server retries it, since that would add
 * to the load. The wire carries only its text, which therefore never changes.
 */
export const overloadRefusal = {
  type: 'notDone',
  reason: 'the leader is overloaded, and cannot finish this in time',
} as const;

export function isOverloadRefusal(response: {
  readonly type: string;
  readonly reason?: string;
}): boolean {
  return response.type === 'notDone' && response.reason === overloadRefusal.reason;
}

/**
 * How long before its caller's timeout a server gives up a command that it cannot run, in ms. The
 * client does not retry it in that time: the retry could end as unknown, or follow later commands.
 */
export const rejectionLeadMs = (timeoutMs: number): number => Math.min(250, timeoutMs / 4);
