/** Prints the rejections that no listener gets. A line has the type of an event, but no payload. */
import type { EventObject } from 'xstate';
import { printError } from '../../../actors/basics/warnings.js';
import { errorMessageOf, type RaftError } from '../../../actors/raftError.js';

/** The types of the events that wait to be printed, by the rest of their line. */
const unprinted = new Map<string, { readonly firstType: string; count: number }>();

/** Events that are rejected together, and for the same cause, share a line. */
export function printRejection(address: string, event: EventObject, error: unknown): void {
  const { outcome } = Object(error) as Partial<RaftError>;
  const verdict = outcome === 'unknown' ? 'may not have applied' : 'has not applied';
  const key = JSON.stringify([address, verdict, errorMessageOf(error)]);
  if (unprinted.size === 0) void Promise.resolve().then(printLines);
  if (!unprinted.has(key)) unprinted.set(key, { firstType: event.type, count: 0 });
  unprinted.get(key)!.count++;
}

function printLines(): void {
  for (const [key, { firstType, count }] of unprinted) {
    unprinted.delete(key);
    const [address, verdict, message] = JSON.parse(key) as readonly string[];
    const others = count > 1 ? ` and ${count - 1} more` : '';
    printError(`${address} ${verdict} the event "${firstType}"${others}: ${message}`);
  }
}
