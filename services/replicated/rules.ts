/**
 * Rules: versions of this package's step semantics. Servers of two releases may share a cluster and
 * must compute the same state, so the log records which rules apply. The leader moves the log to
 * newer rules once every server supports them.
 *
 * 1. The first release. If a machine throws on an event from a timer or an activity, the event is
 *    dropped. A machine that ends in an error is removed like a final one. A delayed `raise`
 *    replaces an earlier one with the same id.
 * 2. In both error cases the instance fails, and is retained until `retry` or `forget`. Every
 *    delayed `raise` fires, as in XState.
 *
 * Commands and snapshots encode the rules in the version number of the machines, above any valid
 * version. A server of the first release therefore stops with RAFT_VERSION and asks for newer code.
 */

/** The newest rules that this release supports. */
export const newestRules = 2;

/** Exclusive upper bound for versions of machines. */
export const versionsMax = 10 ** 15;

export interface ReleaseAndRules {
  /** The version of the machines; 0 if the log has none yet. */
  readonly release: number;
  readonly rules: number;
}

/** Encodes both in one number. Under rules 1 it equals the version of the machines. */
export function encodeRelease({ release, rules }: ReleaseAndRules): number {
  return (rules - 1) * versionsMax + release;
}

/** The inverse of `encodeRelease`. */
export function decodeRelease(encoded: number): ReleaseAndRules {
  return { release: encoded % versionsMax, rules: Math.floor(encoded / versionsMax) + 1 };
}
