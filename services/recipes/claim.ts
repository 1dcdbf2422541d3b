/**
 * Claims with leases, as the machines of the recipes keep them: whoever has one keeps it by saying
 * so again, and loses it when log time has come to its end.
 *
 * A lease lasts from the stamp of its owner's last word. Nothing else makes it longer, so that its
 * owner, who knows when it spoke, knows a time before which the lease cannot be over.
 */
import { now } from '../replicated/validation/stepContext.js';

/** Something that lasts until its owner has been silent for too long. */
export interface Claim {
  /** Who made it: no two are alike, not even of one program. At most 64 characters. */
  readonly claim: string;
  /** When it is over unless it is renewed, log time, ms since 1970. */
  readonly untilMs: number;
}

/** What is bounded of claims. */
export const claimLimits = {
  /** A day. */
  leaseMsMax: 24 * 60 * 60 * 1_000,
  claimLengthMax: 64,
  /** Characters of the names that people read. */
  nameLengthMax: 128,
} as const;

/** A claim that begins, or is renewed, now. Throws for what is none, alike on every server. */
export function claimed({ claim, leaseMs }: { claim: string; leaseMs: number }): Claim {
  const { leaseMsMax, claimLengthMax } = claimLimits;
  if (!(Number.isSafeInteger(leaseMs) && leaseMs >= 1 && leaseMs <= leaseMsMax)) {
    throw new RangeError(`leaseMs: ${leaseMs} is no whole number from 1 to ${leaseMsMax}`);
  }
  return { claim: checkedText('claim', claim, claimLengthMax), untilMs: now() + leaseMs };
}

/** What has a claim, after its owner's word `by`. No word, however late it comes, shortens it. */
export function renewed<T extends Claim>(one: T, by: Claim): T {
  return { ...one, untilMs: Math.max(one.untilMs, by.untilMs) };
}

/** A name that people read. Throws for what is none. */
export function checkedName(what: string, name: string): string {
  return checkedText(what, name, claimLimits.nameLengthMax);
}

function checkedText(what: string, text: unknown, lengthMax: number): string {
  if (typeof text === 'string' && text.length > 0 && text.length <= lengthMax) return text;
  throw new RangeError(`${what}: a text of 1 to ${lengthMax} characters is needed`);
}

/** Whether it is over by log time. */
export function isLapsed({ untilMs }: Claim): boolean {
  return untilMs <= now();
}

/** How long it is to the end of the first, ms of log time; as long as can be if there is none. */
export function untilFirstLapse(claims: readonly Claim[]): number {
  const left = claims.map(({ untilMs }) => untilMs - now());
  return Math.max(0, Math.min(claimLimits.leaseMsMax, ...left));
}
