/**
 * Quorum arithmetic for elections, commits and reads. In a joint configuration (§6), a quorum needs
 * a majority of the old voters and a majority of the new voters.
 */
import type { ServerId } from './entry.js';

/** The voter lists of a configuration: normally one, but two (new and old) in joint consensus. */
export type Halves = readonly (readonly ServerId[])[];

/** Whether `agrees` is true for a majority of each voter list. False if there are no voters. */
export function isQuorum(halves: Halves, agrees: (id: ServerId) => boolean): boolean {
  for (const voters of halves) {
    let agreeingCount = 0;
    for (const id of voters) if (agrees(id)) agreeingCount++;
    if (agreeingCount <= voters.length / 2) return false;
  }
  return halves.length > 0;
}

/** Whether so many voters refuse that a quorum is impossible. */
export function isLost(halves: Halves, refuses: (id: ServerId) => boolean): boolean {
  return !isQuorum(halves, (id) => !refuses(id));
}

/** Returns the largest value that a quorum has reached, such as a majority's `matchIndex`. */
export function quorumValue(halves: Halves, valueOfVoter: (id: ServerId) => number): number {
  let lowest = Number.POSITIVE_INFINITY;
  for (const voters of halves) {
    if (voters.length === 0) return 0;
    lowest = Math.min(lowest, majorityValue(voters, valueOfVoter));
  }
  return halves.length === 0 ? 0 : lowest;
}

/** Returns the largest value that a majority of `voters` has reached. */
function majorityValue(
  voters: readonly ServerId[],
  valueOfVoter: (id: ServerId) => number,
): number {
  if (voters.length === 1) return valueOfVoter(voters[0]!);
  const values = voters.map(valueOfVoter).sort((a, b) => b - a);
  return values[Math.floor(voters.length / 2)]!;
}
