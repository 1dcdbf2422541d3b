/**
 * Transition coverage for a server's subcharts: membership change, follower progress and snapshot
 * installation. A server stores each subchart's state as plain data and advances it with plain
 * functions. Each transition must therefore be inferred by comparing the context before and after a
 * step.
 */
import type { ServerStep } from '../../actors/serverActor.js';
import type { Configuration } from '../../machines/state/configuration.js';
import type { ServerContext } from '../../machines/state/context.js';
import { changeMachine, changeState } from '../../machines/state/membershipChange.js';
import { type Progress, progressMachine } from '../../machines/state/progress.js';
import { installationMachine } from '../../machines/state/snapshotInstallation.js';
import type { Law } from '../../sim/law.js';
import type { TransitionCounter } from '../laws/transitionCounter.js';

/** Returns an observer that counts the subcharts' transitions. It never reports a violation. */
export function subchartCoverage(counter: TransitionCounter): Law {
  counter.register(changeMachine);
  counter.register(progressMachine);
  counter.register(installationMachine);
  const step = (_server: string, { event, before, after }: ServerStep): undefined => {
    const [previous, current] = [before!.context, after.context];
    if (previous.installation !== current.installation) {
      const state = previous.installation?.state ?? 'idle';
      counter.take(`${state}: ${installationTransition(event?.type, current)}`);
    }
    if (previous.leadership === undefined || current.leadership === undefined) return;
    if (previous.configuration !== current.configuration) {
      counter.take(changeTransition(event?.type, previous.configuration, current.configuration));
    }
    if (previous.leadership.progress === current.leadership.progress) return;
    for (const [id, newProgress] of Object.entries(current.leadership.progress)) {
      const oldProgress = previous.leadership.progress[id];
      if (oldProgress === undefined || oldProgress === newProgress) continue;
      for (const transition of progressTransitions(oldProgress, newProgress))
        counter.take(transition);
    }
  };
  return {
    name: 'Lines of Parts',
    sentence: 'Counts the transitions of the subcharts, and is never violated.',
    watch: () => ({ sometimes: {}, step }),
  };
}

/** Returns the `changeMachine` transition that leads from one configuration to the next. */
function changeTransition(
  event: string | undefined,
  previous: Configuration,
  current: Configuration,
): string {
  const state = changeState(previous);
  if (event !== 'ChangeMembers') return `${state}: committed line 1`;
  const positions = { settled: 1, joint: 2, learning: 3 } as const;
  const position = state === 'settled' ? positions[changeState(current)] : 1;
  return `${state}: ChangeMembers line ${position}`;
}

function installationTransition(
  event: string | undefined,
  { installation }: ServerContext,
): string {
  if (event !== 'InstallSnapshotRequest') return `${event} line 1`;
  return installation?.state === 'completing' ? 'chunk line 1' : 'chunk line 2';
}

/**
 * Returns the names of the statechart transitions that change a follower's `Progress` from
 * `previous` to `current`. One step can take several transitions, for example when the leader
 * receives a response and then sends entries.
 */
function progressTransitions(previous: Progress, current: Progress): string[] {
  const transitions: string[] = [];
  const { installing } = current;
  if (installing !== undefined && installing !== previous.installing) {
    const isSameSnapshot = installing.base === previous.installing?.base;
    transitions.push(
      isSameSnapshot ? 'snapshotting: chunkSent line 1' : 'progress: compacted line 1',
    );
  }
  switch (previous.state) {
    case 'probing':
      if (current.state === 'replicating') transitions.push('probing: accepted line 1');
      else if (current.nextIndex < previous.nextIndex) transitions.push('probing: refused line 1');
      if (current.state === 'probing' && current.isProbed) transitions.push('probing: sent line 1');
      break;
    case 'replicating':
      if (current.state === 'probing') transitions.push('replicating: refused line 1');
      else if (current.matchIndex > previous.matchIndex)
        transitions.push('replicating: accepted line 1');
      if (current.inFlight.length > previous.inFlight.length)
        transitions.push('replicating: sent line 1');
      break;
    case 'snapshotting':
      if (current.state === 'replicating') transitions.push('snapshotting: accepted line 1');
      else if (current.matchIndex > previous.matchIndex)
        transitions.push('snapshotting: accepted line 2');
  }
  return transitions;
}
