/** The rule by which clients refuse the queued calls whose timeouts cannot be met. */
import { rejectionLeadMs } from '../../machines/state/outcome.js';

const overloadedMarginMs = 2_500;

/**
 * Returns the time that a call must have left to be sent from a client's queue, in ms.
 *
 * The oldest call is next, so under lasting overload every call leaves with just this much time. A
 * busy leader is slow even to refuse, so the margin is wide once a call was refused while this one
 * waited. Otherwise the leader would work for calls that end as unknown.
 */
export function sendMarginMs(timeoutMs: number, followsRefusal: boolean): number {
  return followsRefusal ? Math.min(overloadedMarginMs, timeoutMs / 2) : rejectionLeadMs(timeoutMs);
}
