/**
 * Checks that the cluster makes progress in bounded time. Once no new faults occur and a majority
 * is connected, a leader must be elected and commit an entry within several election timeouts
 * (§5.6). Before that, a leader must not stall while it has a healthy majority.
 */
import type { Law } from '../../sim/law.js';

/** A leader repeats a request several times within this time, in ms. */
const stallMsMax = 500;

export const progress: Law = {
  name: 'Progress',
  sentence: 'An undisturbed majority commits a new entry within a few election timeouts.',
  watch() {
    const sometimes = { 'the cluster made progress after the faults': 0 };
    return {
      sometimes,
      stalled: (_, ms) =>
        ms > stallMsMax
          ? `nothing was replicated for ${Math.floor(ms)} ms, although a majority was healthy`
          : undefined,
      timerOverdue: (_, ms) =>
        ms > stallMsMax
          ? `an idle leader has not fired a timer for ${Math.floor(ms)} ms`
          : undefined,
      leftAlone(tookMs) {
        if (tookMs === undefined) return 'nothing was committed';
        sometimes['the cluster made progress after the faults']++;
        return undefined;
      },
    };
  },
};
