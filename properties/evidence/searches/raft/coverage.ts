/**
 * Transition coverage of campaigns. Every statechart transition must be taken by random runs or, if
 * it is rare, by a targeted schedule. Otherwise it must be listed as unreachable, with a reason.
 */

import { allLaws } from '../../../laws/allLaws.js';
import { TransitionCounter, type Transitions } from '../../../laws/transitionCounter.js';
import { unreachable, unreachableAreNotTaken } from '../../../laws/unreachableTransitions.js';
import { play, withTransitionCounter } from '../../../search/play.js';
import { targetedSchedules, targetedSeedCount } from '../../../search/targetedSchedules.js';

/** Transitions taken by at most one random run in 200. A hand-written schedule targets each. */
export const rareTransitions: readonly string[] = [
  'follower: AppendEntriesRequest line 3',
  'follower: RequestVoteResponse line 1',
  'follower: InstallSnapshotResponse line 1',
  'preCandidate: InstallSnapshotResponse line 1',
  'candidate: timer.election line 2',
  'candidate: AppendEntriesRequest line 1',
  'candidate: AppendEntriesResponse line 1',
  'candidate: PreVoteResponse line 1',
  'candidate: RequestVoteResponse line 1',
  'leader: InstallSnapshotRequest line 1',
  'leader: PreVoteResponse line 1',
  'leader: RequestVoteResponse line 1',
  'leader: tickDue line 1',
  'leader: timer.heartbeat line 1',
  'serving: timer.heartbeat line 1',
  'transferring: timer.heartbeat line 1',
  'settled: ChangeMembers line 1',
  'raft: snapshotFailed line 1',
  'storing: snapshotFailed line 1',
  'completing: chunk line 1',
  'completing: chunk line 2',
  'completing: snapshotFailed line 1',
  'client: answered line 3',
];

/** A campaign of at least this many runs must take every reachable transition that is not rare. */
export const runsToCover = 3_000;

/**
 * Throws `NotCovered` if a campaign missed a transition, or took a transition that is listed as
 * unreachable. A campaign of fewer than {@link runsToCover} runs may miss any transition.
 */
export function assertCampaignCovered(campaign: {
  readonly runs: number;
  readonly transitions: Pick<Transitions, 'untaken'>;
}): void {
  const { runs, transitions } = campaign;
  assertCovered(transitions, runs < runsToCover ? transitions.untaken : rareTransitions);
}

/** The result of playing a schedule that was written to reach one transition. */
export interface TargetedResult {
  /** The first seed with which the transition is taken, or undefined if there is none. */
  readonly seed: number | undefined;
  /** The transition coverage of all runs, up to and including the one with `seed`. */
  readonly transitions: Transitions;
}

/**
 * Plays the schedule written for `transition` with successive seeds, until a run takes that
 * transition.
 * @throws Error if an invariant is violated
 */
export function playTargeted(transition: string): TargetedResult {
  const schedule = targetedSchedules[transition]!;
  const counter = new TransitionCounter();
  const playOptions = withTransitionCounter(counter, {
    laws: [...allLaws, unreachableAreNotTaken],
  });
  for (let seed = 1; seed <= targetedSeedCount; seed++) {
    const [violation] = play({ schedule, seed }, playOptions).violations;
    if (violation !== undefined) {
      throw new Error(`${transition}, seed ${seed}: ${violation.law}: ${violation.detail}`);
    }
    const transitions = counter.result;
    if (!transitions.untaken.includes(transition)) return { seed, transitions };
  }
  return { seed: undefined, transitions: counter.result };
}

/** Thrown by {@link assertCovered} if a transition was missed, or an unreachable one was taken. */
export class NotCovered extends Error {
  /** Transitions that the campaign should have taken and did not. */
  readonly untaken: readonly string[];
  /** Transitions that were taken although they are listed as unreachable. */
  readonly impossible: readonly string[];
  constructor(untaken: readonly string[], impossible: readonly string[]) {
    const lines = [
      ...untaken.map((transition) => `- never taken: ${transition}`),
      ...impossible.map(
        (transition) =>
          `- taken, but listed as unreachable: ${transition}: ${unreachable[transition]}`,
      ),
    ];
    super(`The charts were not covered:\n${lines.join('\n')}`);
    this.name = 'NotCovered';
    this.untaken = untaken;
    this.impossible = impossible;
  }
}

/**
 * Throws {@link NotCovered} unless a campaign took all reachable transitions and no unreachable
 * one. The transitions in `rare` may be missing.
 */
export function assertCovered(
  { untaken }: Pick<Transitions, 'untaken'>,
  rare: readonly string[] = [],
): void {
  const missed = untaken.filter(
    (transition) => !(transition in unreachable) && !rare.includes(transition),
  );
  const impossible = Object.keys(unreachable).filter((transition) => !untaken.includes(transition));
  if (missed.length > 0 || impossible.length > 0) throw new NotCovered(missed, impossible);
}
