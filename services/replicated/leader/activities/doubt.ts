/**
 * Decides whether a failed attempt is *in doubt*: whether its activity may have had its effect.
 *
 * An attempt is in doubt if it has timed out, or if its connection has broken. So is every attempt
 * after one that was in doubt or has ended without an outcome. For example, a bank takes the money
 * and crashes. The next attempt finds its port closed, which says nothing about the first one.
 *
 * Only a success ends the doubt, or an operator who has asked the other system and retries with
 * `hadNoEffect`. A plain `retry` does not, because the operator may have been too early.
 */
import type { Activity } from '../../model/state/instance.js';

/** The codes of Node and undici for a connection that may have carried a request. */
const brokenCodes: ReadonlySet<unknown> = new Set([
  'ECONNRESET',
  'ECONNABORTED',
  'EPIPE',
  'ETIMEDOUT',
  'UND_ERR_SOCKET',
  'UND_ERR_HEADERS_TIMEOUT',
  'UND_ERR_BODY_TIMEOUT',
]);

const causesMax = 8;

/** `activity` is the record under which the attempt that has thrown `error` began. */
export function isInDoubt(activity: Activity, error: unknown): boolean {
  const { attempt = 1, failures = 0, attemptsWithoutEffect = 0, lastError } = activity;
  // These attempts have ended without an outcome, or were in doubt when the instance failed.
  const doubtedCount = attempt - 1 - failures - attemptsWithoutEffect;
  if (doubtedCount > 0 || lastError?.outcome === 'unknown') return true;
  try {
    let cause = error;
    for (let depth = 0; depth <= causesMax && Object(cause) === cause; depth++) {
      const { name, code, outcome, cause: next } = cause as Readonly<Record<string, unknown>>;
      if (outcome === 'unknown' || name === 'TimeoutError' || brokenCodes.has(code)) return true;
      cause = next;
    }
  } catch {
    // A getter of the error has thrown.
  }
  return false;
}
