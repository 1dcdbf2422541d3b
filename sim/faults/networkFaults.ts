/** Network faults: partitions, delays, rate limits, loss, duplication and corruption. */

import { ByteReader } from '../../actors/wire/bytes.js';
import { decodeMessage } from '../../actors/wire/wire.js';
import { WireError } from '../../actors/wire/wireError.js';
import type { ConnectionMessage } from '../network/activeFaults.js';
import { draw, isWithinPercent, purposes } from '../random.js';
import type { Fault } from './fault.js';
import type { FaultContext, FaultRules, FaultTable } from './faultContext.js';

type LinkPredicate = (from: number, to: number) => boolean;

/** The midpoints of 16 quantiles of an exponential distribution, scaled so that the mean is 16. */
const exponentialQuantiles = [1, 2, 3, 4, 5, 7, 8, 10, 12, 14, 17, 21, 25, 31, 40, 58] as const;

const throttleSlotMs = 100;

export const networkFaults = {
  // ---- Partitions

  partition: partitionRules(['N7', 'N12'], ({ fault: { side } }) => {
    return (from, to) => side.includes(from) !== side.includes(to);
  }),

  isolate: partitionRules(['N8'], ({ host, fault: { peer } }) => {
    const isOwnLink = linksOf(host!.number);
    if (peer === undefined) return isOwnLink;
    return (from, to) => isOwnLink(from, to) && (from === host!.number ? to : from) === peer;
  }),

  mute: partitionRules(['N9'], ({ host, fault: { peer } }) => {
    const { number } = host!;
    return (from, to) => from === number && (peer === undefined || to === peer);
  }),

  deafen: partitionRules(['N9'], ({ host }) => {
    const { number } = host!;
    return (_from, to) => to === number;
  }),

  bridge: partitionRules(['N10'], ({ host, hosts }) => {
    const { number } = host!;
    const half = Math.floor(hosts.length / 2);
    /** Number the servers relative to the one that stays connected to both halves (the bridge). */
    const isInFirstHalf = (server: number) =>
      (server - number + hosts.length) % hosts.length <= half;
    return (from, to) =>
      from !== number && to !== number && isInFirstHalf(from) !== isInFirstHalf(to);
  }),

  ring: partitionRules(['N11'], ({ hosts: { length } }) => {
    /** How many neighbours a server must reach on each side to form a majority with them. */
    const neighboursPerSide = Math.ceil(Math.floor(length / 2) / 2);
    return (from, to) => {
      const distance = Math.abs(from - to);
      // A ring of three would be fully connected, so three servers form a chain whose ends are
      // disconnected.
      return Math.min(distance, length > 3 ? length - distance : distance) > neighboursPerSide;
    };
  }),

  flap: {
    ids: ['N13', 'N8'],
    expected: 'masked',
    begin: ({ host, fault: { everyMs }, clock, activeFaults, mattered }) => {
      const startMs = clock.nowMs;
      const impairs = linksOf(host!.number);
      const isCut = () => Math.floor((clock.nowMs - startMs) / everyMs) % 2 === 0;
      return activeFaults.add({
        impairs,
        cuts: (from, to) => impairs(from, to) && isCut(),
        mattered,
      });
    },
  },

  // ---- Loss, duplication and corruption

  loss: {
    ids: ['N1'],
    expected: 'masked',
    begin: ({ fault: { percent }, activeFaults, seed, mattered }) =>
      activeFaults.add({
        impairs: isAnyLink,
        touches: (message) => {
          const { link, number } = message;
          message.isLost = isWithinPercent(percent, draw(seed, purposes.loss, link, number));
          return message.isLost;
        },
        strains: (message) => maybeBreakConnection(message, percent),
        mattered,
      }),
  },

  lossOf: {
    ids: ['N16', 'S3', 'M6'],
    expected: 'masked',
    begin: ({ fault: { type, percent }, activeFaults, seed, mattered }) =>
      activeFaults.add({
        impairs: isAnyLink,
        touches: (message) => {
          const { link, number } = message;
          message.isLost =
            message.type === type &&
            isWithinPercent(percent, draw(seed, purposes.loss, link, number));
          return message.isLost;
        },
        mattered,
      }),
  },

  duplication: {
    ids: ['N2', 'K2', 'S3'],
    expected: 'masked',
    begin: (context) => addDuplication(context, context.fault.percent, purposes.duplicate, 64),
  },

  replay: {
    ids: ['N2', 'N19', 'S4'],
    expected: 'masked',
    begin: (context) =>
      addDuplication(context, context.fault.percent, purposes.replay, context.fault.maxMs),
  },

  /**
   * Corrupts messages in transit, and drops the damaged ones. Frames need no checksum of their own:
   * TCP retransmits damaged packets, and TLS or the decoder closes the connection. Deliberate
   * tampering is not modelled.
   */
  corruption: {
    ids: ['N17'],
    expected: 'masked',
    begin: ({ fault: { percent }, activeFaults, seed, mattered }) =>
      activeFaults.add({
        impairs: isAnyLink,
        touches: (message) => {
          const { link, number, bytes } = message;
          const randomBits = draw(seed, purposes.corruption, link, number);
          if (!isWithinPercent(percent, randomBits)) return false;
          assertDecodesSafely(corruptedCopy(bytes, randomBits >>> 8));
          message.isLost = true;
          return true;
        },
        strains: (message) => maybeBreakConnection(message, percent),
        mattered,
      }),
  },

  // ---- Delays and rate limits

  delay: {
    ids: ['N3', 'N4', 'N19'],
    expected: 'masked',
    begin: ({ fault: { percent, maxMs }, activeFaults, seed, mattered }) =>
      activeFaults.add({
        impairs: isAnyLink,
        touches: (message) => {
          const { link, number } = message;
          if (!isWithinPercent(percent, draw(seed, purposes.delay, link, number))) return false;
          return addDelay(message, draw(seed, purposes.delay, link, number, 1) % (maxMs + 1));
        },
        strains: (message) => {
          if (!isWithinPercent(percent, message.drawn >>> 8)) return false;
          return addDelay(message, (message.drawn >>> 4) % (maxMs + 1));
        },
        mattered,
      }),
  },

  latency: {
    ids: ['N4', 'N3'],
    expected: 'masked',
    begin: ({ fault: { meanMs }, activeFaults, seed, mattered }) => {
      const randomDelayMs = (randomBits: number) =>
        Math.floor((meanMs * exponentialQuantiles[randomBits % 16]!) / 16);
      return activeFaults.add({
        impairs: isAnyLink,
        touches: (message) => {
          const { link, number } = message;
          return addDelay(message, randomDelayMs(draw(seed, purposes.delay, link, number, 2)));
        },
        strains: (message) => addDelay(message, randomDelayMs(message.drawn >>> 12)),
        mattered,
      });
    },
  },

  slowLink: {
    ids: ['N5'],
    expected: 'masked',
    begin: ({ host, hosts, fault: { to, extraMs }, activeFaults, mattered }) => {
      const impairs: LinkPredicate = (sender, receiver) =>
        sender === host!.number && receiver === to % hosts.length;
      const slowDown = (message: { from: number; to: number; extraMs: number }) =>
        impairs(message.from, message.to) && addDelay(message, extraMs);
      return activeFaults.add({ impairs, touches: slowDown, strains: slowDown, mattered });
    },
  },

  throttle: {
    ids: ['N6'],
    expected: 'masked',
    begin: ({ fault: { messages }, clock, activeFaults, mattered }) => {
      /** For each link, the current time slot and the number of messages sent in it. */
      const links: { slot: number; count: number }[] = [];
      return activeFaults.add({
        impairs: isAnyLink,
        touches: (message) => {
          const slot = Math.floor(clock.nowMs / throttleSlotMs);
          const link = (links[message.link] ??= { slot, count: 0 });
          if (link.slot !== slot) Object.assign(link, { slot, count: 0 });
          message.isLost = ++link.count > messages;
          return message.isLost;
        },
        mattered,
      });
    },
  },

  clog: {
    ids: ['N14', 'N15'],
    expected: 'masked',
    begin: ({ host, clock, activeFaults, mattered }) => {
      const { number } = host!;
      const heldMessages: { readonly resume: () => void; readonly origin: number }[] = [];
      const isAffected = (_from: number, to: number) => to === number;
      const removeFault = activeFaults.add({
        impairs: isAffected,
        holds: (from, to, resume) => {
          if (!isAffected(from, to)) return false;
          heldMessages.push({ resume, origin: clock.origin });
          return true;
        },
        mattered,
      });
      return () => {
        removeFault();
        for (const { resume, origin } of heldMessages.splice(0)) clock.schedule(0, resume, origin);
      };
    },
  },
} satisfies Partial<FaultTable>;

function partitionRules<F extends Fault>(
  ids: readonly string[],
  cutLinksOf: (context: FaultContext<F>) => LinkPredicate,
): FaultRules<F> {
  return {
    ids,
    expected: 'masked',
    begin: (context) =>
      context.activeFaults.add({ cuts: cutLinksOf(context), mattered: context.mattered }),
  };
}

function linksOf(server: number): LinkPredicate {
  return (from, to) => from === server || to === server;
}

/** Delays a message by `ms`. Returns true if that is more than 0. */
function addDelay(message: { extraMs: number }, ms: number): boolean {
  message.extraMs += ms;
  return ms > 0;
}

/** Delivers a percentage of all messages a second time, up to `maxMs` later. */
function addDuplication(
  { activeFaults, seed, mattered }: FaultContext,
  percent: number,
  purpose: number,
  maxMs: number,
) {
  return activeFaults.add({
    touches: ({ link, number, copies }) => {
      const randomBits = draw(seed, purpose, link, number);
      if (!isWithinPercent(percent, randomBits)) return false;
      copies.push({ laterMs: 1 + ((randomBits >>> 16) % maxMs), arrived: mattered });
      return false;
    },
    mattered,
  });
}

export function corruptedCopy(bytes: Uint8Array, randomBits: number): Uint8Array {
  const offset = (randomBits >>> 4) % bytes.length;
  if (randomBits % 2 === 0) return bytes.slice(0, offset);
  const copy = bytes.slice();
  copy[offset]! ^= 1 << ((randomBits >>> 1) % 8);
  return copy;
}

/** Checks that the decoder throws nothing but a `WireError` for these bytes. */
function assertDecodesSafely(bytes: Uint8Array): void {
  try {
    decodeMessage(new ByteReader(bytes), 'somebody');
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
}

/**
 * Randomly breaks the connection that carries a message. The probability is only an eighth of the
 * loss rate `percent`, because connections retransmit lost packets.
 */
function maybeBreakConnection(message: ConnectionMessage, percent: number): boolean {
  if (message.isBroken) return false;
  message.isBroken = isWithinPercent(percent / 8, message.drawn);
  return message.isBroken;
}

function isAnyLink(): boolean {
  return true;
}
