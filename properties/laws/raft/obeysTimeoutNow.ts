/**
 * A follower that receives TimeoutNow campaigns immediately, without a pre-vote (thesis §3.10). It
 * ignores a TimeoutNow from an older term.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerContext } from '../../../machines/context.js';
import type { ServerId } from '../../../machines/entry.js';
import { roleOf } from '../../../machines/server.js';
import type { Law, Watch } from '../../../sim/law.js';

export const obeysTimeoutNow: Law = {
  name: 'Leader’s Word',
  sentence: 'A follower campaigns immediately on TimeoutNow, unless the message is stale.',
  watch: () => new TimeoutNowWatch(),
};

class TimeoutNowWatch implements Watch {
  readonly sometimes = { 'a follower stood for election at its leader’s word': 0 };

  step(server: ServerId, { event, before, after }: ServerStep): string | undefined {
    if (event?.type !== 'TimeoutNowRequest' || roleOf(before!) !== 'follower') return undefined;
    const { currentTerm } = before!.context;
    const isCandidate = after.context.currentTerm > Math.max(currentTerm, event.term);
    if (event.term < currentTerm) {
      return isCandidate ? `${server} of term ${currentTerm} obeys term ${event.term}` : undefined;
    }
    if (!canCampaign(before!.context)) return undefined;
    if (!isCandidate) return `${server} got TimeoutNow, but did not campaign immediately`;
    this.sometimes['a follower stood for election at its leader’s word']++;
    return undefined;
  }
}

function canCampaign({ id, configuration, disk }: ServerContext): boolean {
  return disk === 'ok' && configuration.voters.some((voters) => voters.includes(id));
}
