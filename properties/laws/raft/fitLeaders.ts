/**
 * A leader whose disk is not working blocks a cluster that could proceed without it. It must try to
 * transfer leadership to a responsive voter (thesis §3.10). The transfer need not succeed.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerContext } from '../../../machines/context.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const fitLeaders: Law = {
  name: 'Fit Leaders',
  sentence:
    'A leader that has committed in its term, and whose disk is not working, starts a ' +
    'transfer at its next heartbeat if a voter is responsive.',
  watch: () => new FitLeadersWatch(),
};

class FitLeadersWatch implements Watch {
  readonly sometimes = { 'a leader with a bad disk was about to hand over': 0 };

  step(server: ServerId, { event, before, after }: ServerStep): string | undefined {
    if (event?.type !== 'timer.heartbeat') return undefined;
    const { context } = before!;
    const { leadership, disk, commitIndex } = context;
    if (disk === 'ok' || leadership === undefined || leadership.transfer !== undefined) {
      return undefined;
    }
    // Before its no-op commits, a leader does not know which entries are committed.
    if (commitIndex < leadership.noOpIndex) return undefined;
    if (!hasResponsiveVoter(context, event.atMs) || after.context.leadership === undefined)
      return undefined;
    this.sometimes['a leader with a bad disk was about to hand over']++;
    if (after.context.leadership.transfer !== undefined) return undefined;
    return `${server} keeps leading with a disk that is ${disk}`;
  }
}

/** Whether another voter has responded within the minimum election timeout. */
function hasResponsiveVoter(
  { id, configuration, leadership, settings }: ServerContext,
  atMs: number,
) {
  return configuration.voters.flat().some((voter) => {
    const contactMs = leadership!.progress[voter]?.contactMs ?? Number.NEGATIVE_INFINITY;
    return voter !== id && atMs - contactMs < settings.electionTimeoutMinMs;
  });
}
