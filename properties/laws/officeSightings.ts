/** Read and leadership transfer situations. */
import type { Step } from '../../actors/serverActor.js';
import type { ServerId } from '../../machines/entry.js';
import type { Law, Watch } from '../../sim/law.js';

export const leadershipSightings: Law = {
  name: 'Sightings of Office',
  sentence: 'Counts situations in reads and leadership transfers, and is never violated.',
  watch: () => new LeadershipSightings(),
};

class LeadershipSightings implements Watch {
  readonly sometimes = {
    'a leader was deposed with reads in flight': 0,
    'a lease answered a read': 0,
    'a round of answers confirmed a read': 0,
    'a read came before the no-op was committed': 0,
    'a transfer succeeded': 0,
    'a transfer was given up': 0,
    'a leader whose disk does not serve handed over': 0,
  };
  /** The term in which each server campaigns because it received TimeoutNow. */
  readonly #transferTerms = new Map<ServerId, number>();

  step(server: ServerId, { event, before, after, effects }: Step): undefined {
    const previous = before!.context.leadership;
    const { leadership: current, currentTerm, commitIndex, disk } = after.context;
    const { sometimes } = this;
    if (previous === undefined && current === undefined) {
      if (event?.type === 'TimeoutNowRequest') this.#transferTerms.set(server, currentTerm);
      return;
    }
    if (previous === undefined) {
      if (this.#transferTerms.get(server) === currentTerm) sometimes['a transfer succeeded']++;
      return;
    }
    if (current === undefined) {
      if (previous.reads.length > 0) sometimes['a leader was deposed with reads in flight']++;
      return;
    }
    if (previous.transfer !== current.transfer) {
      if (current.transfer === undefined) sometimes['a transfer was given up']++;
      else if (previous.transfer === undefined && disk !== 'ok') {
        sometimes['a leader whose disk does not serve handed over']++;
      }
    }
    if (event?.type === 'ReadRequest') {
      if (commitIndex < current.noOpIndex)
        sometimes['a read came before the no-op was committed']++;
      const isConfirmed = effects.some(({ type }) => type === 'confirmReads');
      if (isConfirmed && current.round === previous.round) sometimes['a lease answered a read']++;
    } else if (current.reads.length < previous.reads.length) {
      sometimes['a round of answers confirmed a read']++;
    }
  }
}
