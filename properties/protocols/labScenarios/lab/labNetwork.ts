/** The unreliable and the reordering network of the MIT 6.824 lab tests. */
import type { NetworkFault } from '../../../../sim/network/activeFaults.js';
import { draw, isWithinPercent } from '../../../../sim/random.js';

const lossPercent = 10;
const requestDelayMaxMs = 26;

/** Ids for the purposes of this file's random draws. They must differ from those in `random.ts`. */
const purposes = { loss: 101, lateness: 102, holding: 103, reordering: 104 } as const;

/**
 * Returns a fault that delays each request by up to 26 ms, and drops one in ten requests and
 * responses. On a TCP-like connection the delay is the same, and a drop breaks the connection.
 */
export function unreliableNetwork(seed: number, isRequest = hasRequestName): NetworkFault {
  return {
    touches(message) {
      const { type, link, number } = message;
      const delayMs = draw(seed, purposes.lateness, link, number) % (requestDelayMaxMs + 1);
      const extraMs = isRequest(type) ? delayMs : 0;
      message.extraMs += extraMs;
      const isLost = isWithinPercent(lossPercent, draw(seed, purposes.loss, link, number));
      message.isLost ||= isLost;
      return isLost || extraMs > 0;
    },
    strains(message) {
      message.extraMs += (message.drawn >>> 4) % (requestDelayMaxMs + 1);
      message.isBroken ||= isWithinPercent(lossPercent, message.drawn);
      return true;
    },
    mattered: () => {},
  };
}

/** Returns a fault that delays two in three responses by 200 to 2,200 ms, mostly at the low end. */
export function reorderingNetwork(seed: number, isRequest = hasRequestName): NetworkFault {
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

export function hasRequestName(type: string): boolean {
  return type.endsWith('Request');
}
