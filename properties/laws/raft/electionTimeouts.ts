/**
 * A follower resets its election timer on every AppendEntries from its leader, even one that it
 * rejects; otherwise it would depose a healthy leader. Timeouts are randomized, so that split votes
 * are rare (§5.2).
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/entry.js';
import { isQuorum } from '../../../machines/quorum.js';
import { roleOf } from '../../../machines/server.js';
import type { Law, Watch } from '../../../sim/law.js';

export const electionTimeouts: Law = {
  name: 'Election Timeouts',
  sentence: 'A message from the leader resets the election timer, to a randomized timeout.',
  watch: () => new ElectionTimeoutsWatch(),
};

class ElectionTimeoutsWatch implements Watch {
  readonly sometimes = { 'a follower waited anew for its leader': 0 };

  step(server: ServerId, { event, after, effects }: ServerStep): string | undefined {
    const { settings, currentTerm, configuration } = after.context;
    const voterSets = configuration.voters;
    const isRandomized =
      settings.electionTimeoutMinMs < settings.electionTimeoutMaxMs &&
      settings.retryMinMs < settings.retryMaxMs;
    let isTimerReset = false;
    for (const effect of effects) {
      if (effect.type !== 'setTimer' || effect.timer !== 'election') continue;
      isTimerReset = true;
      const { minMs, maxMs } = effect;
      // A server that is a quorum by itself campaigns immediately.
      const isAlone = maxMs === 0 && isQuorum(voterSets, (id) => id === server);
      if (isRandomized && minMs >= maxMs && !isAlone)
        return `${server} uses a fixed election timeout of ${minMs} ms`;
    }
    if (event?.type !== 'AppendEntriesRequest' || event.term !== currentTerm) return undefined;
    if (roleOf(after) !== 'follower') return undefined;
    if (!isTimerReset) return `${server} did not reset its timer for leader ${event.from}`;
    this.sometimes['a follower waited anew for its leader']++;
    return undefined;
  }
}
