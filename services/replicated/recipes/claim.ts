/**
 * Defines claims. A claim is a client's lease on a resource, such as a lock or a queue item. It
 * expires unless its owner renews it. Expiry is measured in log time (the timestamps in the log).
 *
 * A lease runs from the timestamp of the owner's last command. The owner knows when it sent that
 * command, so it has a lower bound for the expiry.
 */

import { minOf } from '../../../machines/basics/arrays.js';
import { now, running } from '../sandbox/stepContext.js';

/** A client's lease on a resource, such as a lock. It expires unless the client renews it. */
export interface Claim {
  /** A unique id for the claim, of at most 64 characters. */
  readonly claim: string;
  /** The expiry in log time, in ms since the Unix epoch. */
  readonly untilMs: number;
}

/** The limits on a claim: the duration of its lease, and the lengths of its id and owner name. */
export const claimLimits = {
  /** The longest lease: one day. */
  leaseMsMax: 24 * 60 * 60 * 1_000,
  claimLengthMax: 64,
  /** The maximum length of the display name of a lock holder or a cron runner. */
  nameLengthMax: 128,
} as const;

/** Creates a claim whose lease starts at the current log time. Throws for invalid arguments. */
export function createClaim({ claim, leaseMs }: { claim: string; leaseMs: number }): Claim {
  const { leaseMsMax, claimLengthMax } = claimLimits;
  if (!(Number.isSafeInteger(leaseMs) && leaseMs >= 1 && leaseMs <= leaseMsMax)) {
    throw new RangeError(`leaseMs: ${leaseMs} is not an integer from 1 to ${leaseMsMax}`);
  }
  return { claim: validateString('claim', claim, claimLengthMax), untilMs: now() + leaseMs };
}

/** Moves a claim's expiry to the expiry of `renewal`, unless that would shorten the lease. */
export function extendClaim<T extends Claim>(current: T, renewal: Claim): T {
  return { ...current, untilMs: Math.max(current.untilMs, renewal.untilMs) };
}

/** Returns a fencing token above `lastToken`, and above those that a restore has undone. */
export function tokenAfter(lastToken: number): number {
  return Math.max(lastToken + 1, running.step?.context.tokenFloor ?? 0);
}

export function validateName(field: string, name: string): string {
  return validateString(field, name, claimLimits.nameLengthMax);
}

function validateString(field: string, text: unknown, lengthMax: number): string {
  if (typeof text === 'string' && text.length > 0 && text.length <= lengthMax) return text;
  throw new RangeError(`${field}: expected a string of 1 to ${lengthMax} characters`);
}

/** Whether the lease has expired, judged by the timestamp of the log entry being applied. */
export function isExpired({ untilMs }: Claim): boolean {
  return untilMs <= now();
}

/** Returns the ms until the first lease expires, or `leaseMsMax` if there are no claims. */
export function msUntilFirstExpiry(claims: readonly Claim[]): number {
  const remainingMs = claims.map(({ untilMs }) => untilMs - now());
  return Math.max(0, minOf([claimLimits.leaseMsMax, ...remainingMs]));
}
