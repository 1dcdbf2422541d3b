/** Checks that entry timestamps, the state machines' only clock, never decrease along the log. */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { Law } from '../../../sim/law.js';

/** Number of entries at the end of the log that are checked after each change. */
const checkedEntryCount = 32;

export const logTime: Law = {
  name: 'Log Time',
  sentence: 'Each entry is stamped no earlier than the entry before it.',
  watch() {
    const sometimes = { 'a leader’s wall clock was behind the log’s time': 0 };
    return {
      sometimes,
      step(server, { event, before, after }: ServerStep) {
        const { log } = after.context;
        if (log === before!.context.log) return undefined;
        if (event?.type === 'ClientRequest' && event.wallMs < before!.context.log.lastStampMs) {
          sometimes['a leader’s wall clock was behind the log’s time']++;
        }
        const fromIndex = Math.max(log.firstIndex, log.lastIndex - checkedEntryCount);
        let stampMs = fromIndex === log.firstIndex ? log.base.stampMs : 0;
        for (let index = fromIndex; index <= log.lastIndex; index++) {
          const { stampMs: nextStampMs } = log.entryAt(index)!;
          if (nextStampMs < stampMs)
            return `entry ${index} of ${server} is stamped ${stampMs - nextStampMs} ms too early`;
          stampMs = nextStampMs;
        }
        return undefined;
      },
    };
  },
};
