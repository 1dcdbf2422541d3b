/** The labs' network faults: an unreliable network, and one that reorders responses. */

import type { NetworkFault } from '../../network/activeFaults.js';
import { draw, happens } from '../../random.js';

const lossPercent = 10;
const requestDelayMaxMs = 26;

/** Draw purposes that the simulator itself does not use. */
const purposes = { loss: 101, lateness: 102, holding: 103, reordering: 104 } as const;

/**
 * Delays each request by up to 26 ms, and drops one in ten requests and responses. Messages on
 * connections get the same delay, and a loss breaks the connection.
 */
export function unreliableNetwork(seed: number): NetworkFault {
  return {
    touches(message) {
      const { type, link, number } = message;
      const delayMs = draw(seed, purposes.lateness, link, number) % (requestDelayMaxMs + 1);
      const extraMs = isRequest(type) ? delayMs : 0;
      message.extraMs += extraMs;
      const isLost = happens(lossPercent, draw(seed, purposes.loss, link, number));
      message.isLost ||= isLost;
      return isLost || extraMs > 0;
    },
    strains(message) {
      message.extraMs += (message.drawn >>> 4) % (requestDelayMaxMs + 1);
      message.isBroken ||= happens(lossPercent, message.drawn);
      return true;
    },
    mattered: () => {},
  };
}

/** Delays two in three responses by 200 ms plus up to two seconds, skewed towards short delays. */
export function reorderingNetwork(seed: number): NetworkFault {
  return {
    touches(message) {
      const { type, link, number } = message;
      if (isRequest(type)) return false;
      if (draw(seed, purposes.holding, link, number) % 900 >= 600) return false;
      const boundMs = 1 + (draw(seed, purposes.reordering, link, number) % 2_000);
      message.extraMs += 200 + (draw(seed, purposes.reordering, link, number, 1) % boundMs);
      return true;
    },
    mattered: () => {},
  };
}

export function isRequest(type: string): boolean {
  return type.endsWith('Request');
}
