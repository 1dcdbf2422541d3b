/** The sequence of membership changes that the kill test makes, and the commands that make them. */
import { type ServerIndex, serverIdOf } from '../../harness/processCluster.js';

export interface MemberStep {
  /** Number of servers to add. */
  readonly joining: number;
  /** The role of the server to remove, if any. */
  readonly leaving?: 'leader' | 'follower';
}

type StepKind = 'replace' | 'remove' | 'add';

/** Replaces three members one by one, then goes through 1, 3, 5 and 3 members. */
const cycle: readonly StepKind[] = [
  ...(['replace', 'replace', 'replace'] as const),
  ...(['remove', 'remove', 'add', 'add', 'remove', 'remove'] as const),
];

export const stepsPerCycle = cycle.length;

const joiningCounts: Readonly<Record<StepKind, number>> = { replace: 1, remove: 0, add: 2 };

/** Returns step `index`, counted from 0. Removals alternate between the leader and a follower. */
export function memberStep(index: number): MemberStep {
  const kindOf = (i: number): StepKind => cycle[i % cycle.length]!;
  const kind = kindOf(index);
  if (kind === 'add') return { joining: joiningCounts.add };
  const earlierKinds = Array.from({ length: index }, (_, i) => kindOf(i));
  const earlierRemovals = earlierKinds.filter((earlier) => earlier !== 'add');
  const leaving = earlierRemovals.length % 2 === 0 ? 'leader' : 'follower';
  return { joining: joiningCounts[kind], leaving };
}

export interface MemberChange {
  readonly joining: readonly ServerIndex[];
  readonly leaving: ServerIndex | undefined;
}

/** Returns the arguments of the `raftchart member` command for a change. */
export function memberArgs(
  { joining, leaving }: MemberChange,
  addressOf: (server: ServerIndex) => string,
): readonly string[] {
  const additions = joining.map((server) => `${serverIdOf(server)}=${addressOf(server)}`).join(',');
  if (leaving === undefined) return ['member', 'add', additions];
  if (joining.length === 0) return ['member', 'remove', serverIdOf(leaving)];
  return ['member', 'replace', serverIdOf(leaving), additions];
}
