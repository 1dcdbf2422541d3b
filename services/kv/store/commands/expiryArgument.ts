/** Parses expiry arguments, converts them to ms and checks their range. */

import { invalidExpireTime, notAnInteger } from '../../../platform/redis/protocol/errors.js';
import { integerMax, integerMin } from '../../../platform/redis/protocol/integer.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import type { Reply } from '../../../platform/redis/protocol/reply.js';
import { integerArgument, type Request } from '../../../platform/redis/protocol/request.js';

export interface ExpiryRules {
  /** Milliseconds per unit of the argument. */
  readonly unitMs: 1 | 1000;
  /** The time that the argument is relative to, in ms: the wall clock, or 0 if it is absolute. */
  readonly originMs: number;
  /** Whether an expiry of zero or less is allowed. EXPIRE allows it, and SET does not. */
  readonly mayBePast: boolean;
  /** The command's name, for the error message. */
  readonly command: string;
}

export const expirySyntax =
  'EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds';

/** The latest expiry time that can be stored (the year 287,396). Later times are clamped to it. */
const expiryMaxMs = Number.MAX_SAFE_INTEGER;
/** The lowest expiry in seconds. Lower values overflow 64 bits when converted to ms. */
const expiryMinSeconds = integerMin / 1000n;

/** Returns the expiry in ms as decimal digits for a store command, or an error reply. */
export function parseExpiry(
  request: Request,
  index: number,
  rules: ExpiryRules,
): { digits: Uint8Array } | { reply: Reply } {
  const value = integerArgument(request, index);
  if (value === undefined) return { reply: notAnInteger };
  const ms = Number(value) * rules.unitMs;
  const isTooEarly = rules.unitMs === 1000 && value < expiryMinSeconds;
  const isTooLate =
    ms > expiryMaxMs &&
    BigInt(value) * BigInt(rules.unitMs) + BigInt(Math.floor(rules.originMs)) > integerMax;
  if (isTooEarly || isTooLate || (ms <= 0 && !rules.mayBePast)) {
    return { reply: invalidExpireTime(rules.command) };
  }
  return { digits: latin1Bytes(String(Math.min(Math.max(ms, -expiryMaxMs), expiryMaxMs))) };
}
