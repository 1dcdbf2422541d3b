/**
 * Transition coverage for a server's subcharts: membership change, follower progress and snapshot
 * installation. A server stores their states as plain data and steps them with plain functions, so
 * the transition is inferred by comparing the context before and after each step.
 */
import type { Step } from '../../actors/serverActor.js';
import { changeMachine, changeState } from '../../machines/change.js';
import type { Configuration } from '../../machines/configuration.js';
import type { ServerContext } from '../../machines/context.js';
import { installationMachine } from '../../machines/installation.js';
import { type Progress, progressMachine } from '../../machines/progress.js';
import type { Law } from '../../sim/law.js';
import type { TransitionCounter } from './transitionCounter.js';

/** Returns an observer that counts the subcharts' transitions. It is never violated. */
export function partCharts(counter: TransitionCounter): Law {
  counter.expect(changeMachine);
  counter.expect(progressMachine);
  counter.expect(installationMachine);
  const step = (_server: string, { event, before, after }: Step): undefined => {
    const [was, is] = [before!.context, after.context];
    if (was.installation !== is.installation) {
      counter.take(`${was.installation?.state ?? 'idle'}: ${installationLine(event?.type, is)}`);
    }
    if (was.leadership === undefined || is.leadership === undefined) return;
    if (was.configuration !== is.configuration) {
      counter.take(changeLine(event?.type, was.configuration, is.configuration));
    }
    if (was.leadership.progress === is.leadership.progress) return;
    for (const [id, now] of Object.entries(is.leadership.progress)) {
      const then = was.leadership.progress[id];
      if (then === undefined || then === now) continue;
      for (const line of progressLines(then, now)) counter.take(line);
    }
  };
  return {
    name: 'Lines of Parts',
    sentence: 'Counts the transitions of the subcharts, and is never violated.',
    watch: () => ({ sometimes: {}, step }),
  };
}

/** Returns the transition that leads from one configuration of a leader to the next. */
function changeLine(event: string | undefined, was: Configuration, is: Configuration): string {
  const state = changeState(was);
  if (event !== 'ChangeMembers') return `${state}: committed line 1`;
  const lines = { settled: 1, joint: 2, learning: 3 } as const;
  return `${state}: ChangeMembers line ${state === 'settled' ? lines[changeState(is)] : 1}`;
}

function installationLine(event: string | undefined, { installation }: ServerContext): string {
  if (event !== 'InstallSnapshotRequest') return `${event} line 1`;
  return installation?.state === 'completing' ? 'chunk line 1' : 'chunk line 2';
}

/** Returns the transitions between two states. One step can take several: receive, then send. */
function progressLines(was: Progress, is: Progress): string[] {
  const lines: string[] = [];
  const { installing } = is;
  if (installing !== undefined && installing !== was.installing) {
    const isSame = installing.base === was.installing?.base;
    lines.push(isSame ? 'snapshotting: chunkSent line 1' : 'progress: compacted line 1');
  }
  switch (was.state) {
    case 'probing':
      if (is.state === 'replicating') lines.push('probing: accepted line 1');
      else if (is.nextIndex < was.nextIndex) lines.push('probing: refused line 1');
      if (is.state === 'probing' && is.isProbed) lines.push('probing: sent line 1');
      break;
    case 'replicating':
      if (is.state === 'probing') lines.push('replicating: refused line 1');
      else if (is.matchIndex > was.matchIndex) lines.push('replicating: accepted line 1');
      if (is.inFlight.length > was.inFlight.length) lines.push('replicating: sent line 1');
      break;
    case 'snapshotting':
      if (is.state === 'replicating') lines.push('snapshotting: accepted line 1');
      else if (is.matchIndex > was.matchIndex) lines.push('snapshotting: accepted line 2');
  }
  return lines;
}
