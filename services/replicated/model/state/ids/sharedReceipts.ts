/**
 * One id can serve both a `start` and a call with events. The two share one receipt, so each call
 * needs one hash, and a group of a lower feature level still takes either for a duplicate.
 */
import type { SendCommand } from '../instanceCommand.js';
import type { Receipt } from './receiptRecord.js';

function isOfStart({ outcomes, isPartial }: Receipt): boolean {
  return outcomes.length === 0 && isPartial !== true;
}

function startOf(receipt: Receipt): Receipt['start'] {
  const { index, created, start } = receipt;
  if (start !== undefined) return start;
  if (created) return { index, created };
  return isOfStart(receipt) ? { index } : undefined;
}

/** Returns the part of a stored receipt that makes `command` a duplicate, if there is one. */
export function receiptFor({ events }: SendCommand, stored: Receipt): Receipt | undefined {
  if (events.length > 0) {
    const { start: _, ...ofEvents } = stored;
    return isOfStart(stored) ? undefined : ofEvents;
  }
  const [{ address, id, at }, start] = [stored, startOf(stored)];
  return start && { address, id, at, outcomes: [], ...start };
}

/** Returns the receipt that supersedes `stored`, and keeps what it says about the other call. */
export function combineReceipts(stored: Receipt, added: Receipt): Receipt {
  if (isOfStart(added)) return { ...stored, at: added.at, start: startOf(added)! };
  const start = isOfStart(stored) ? startOf(stored) : stored.start;
  return start === undefined ? added : { ...added, start };
}
