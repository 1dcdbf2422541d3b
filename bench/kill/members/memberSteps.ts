/** The sequence of membership changes that the kill test makes, and the commands that make them. */

export interface MemberStep {
  /** Number of servers to add. */
  readonly joining: number;
  /** The role of the server to remove, if any. */
  readonly leaving?: 'leader' | 'follower';
}

type Kind = 'replace' | 'remove' | 'add';

/** Number of members before the first step and after each cycle. */
export const foundersCount = 3;

/** Replaces three members one by one, then goes through 1, 3, 5 and 3 members. */
const cycle: readonly Kind[] = [
  ...(['replace', 'replace', 'replace'] as const),
  ...(['remove', 'remove', 'add', 'add', 'remove', 'remove'] as const),
];

export const stepsPerCycle = cycle.length;

const joining: Readonly<Record<Kind, number>> = { replace: 1, remove: 0, add: 2 };

/**
 * Returns the step with this index, from 0. Removals alternate between the leader and a follower.
 */
export function memberStep(number: number): MemberStep {
  const kindOf = (i: number): Kind => cycle[i % cycle.length]!;
  const kind = kindOf(number);
  if (kind === 'add') return { joining: joining.add };
  const leftBefore = Array.from({ length: number }, (_, i) => kindOf(i)).filter((k) => k !== 'add');
  const leaving = leftBefore.length % 2 === 0 ? 'leader' : 'follower';
  return { joining: joining[kind], leaving };
}
