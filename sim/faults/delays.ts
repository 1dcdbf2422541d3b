/** Faults that delay messages or limit the rate of a link. */
import { draw, happens, purposes } from '../chance.js';
import type { Fault } from './fault.js';
import type { FaultRules } from './onset.js';

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

const messageWasDelayed = 'a message was delayed';

export const delay: FaultRules<Of<'delay'>> = {
  ids: ['N3', 'N4', 'N19'],
  expected: 'masked',
  mattersWhen: messageWasDelayed,
  begin: ({ fault: { percent, maxMs }, weather: activeFaults, seed, mattered }) =>
    activeFaults.add({
      impairs: () => true,
      touches: (message) => {
        const { link, number } = message;
        if (!happens(percent, draw(seed, purposes.delay, link, number))) return false;
        const ms = draw(seed, purposes.delay, link, number, 1) % (maxMs + 1);
        message.extraMs += ms;
        return ms > 0;
      },
      strains: (message) => {
        if (!happens(percent, message.drawn >>> 8)) return false;
        const ms = (message.drawn >>> 4) % (maxMs + 1);
        message.extraMs += ms;
        return ms > 0;
      },
      mattered,
    }),
};

export const slowLink: FaultRules<Of<'slowLink'>> = {
  ids: ['N5'],
  expected: 'masked',
  mattersWhen: messageWasDelayed,
  begin: ({ host, hosts, fault: { to, extraMs }, weather: activeFaults, mattered }) => {
    const isAffected = (message: { from: number; to: number }) =>
      message.from === host!.number && message.to === to % hosts.length;
    const addDelay = (message: { from: number; to: number; extraMs: number }) => {
      if (!isAffected(message)) return false;
      message.extraMs += extraMs;
      return extraMs > 0;
    };
    const impairs = (from: number, other: number) => isAffected({ from, to: other });
    return activeFaults.add({ impairs, touches: addDelay, strains: addDelay, mattered });
  },
};

/** The midpoints of 16 quantiles of an exponential distribution, in sixteenths of the mean. */
const exponentialQuantiles = [1, 2, 3, 4, 5, 7, 8, 10, 12, 14, 17, 21, 25, 31, 40, 58] as const;

export const latency: FaultRules<Of<'latency'>> = {
  ids: ['N4', 'N3'],
  expected: 'masked',
  mattersWhen: messageWasDelayed,
  begin: ({ fault: { meanMs }, weather: activeFaults, seed, mattered }) => {
    const drawnMs = (drawn: number) =>
      Math.floor((meanMs * exponentialQuantiles[drawn % 16]!) / 16);
    return activeFaults.add({
      impairs: () => true,
      touches: (message) => {
        const { link, number } = message;
        const ms = drawnMs(draw(seed, purposes.delay, link, number, 2));
        message.extraMs += ms;
        return ms > 0;
      },
      strains: (message) => {
        const ms = drawnMs(message.drawn >>> 12);
        message.extraMs += ms;
        return ms > 0;
      },
      mattered,
    });
  },
};

const throttleSlotMs = 100;

export const throttle: FaultRules<Of<'throttle'>> = {
  ids: ['N6'],
  expected: 'masked',
  mattersWhen: 'a message exceeded the limit',
  begin: ({ fault: { messages }, clock, weather: activeFaults, mattered }) => {
    /** For each link, the current time slot and the number of messages sent in it. */
    const links: { slot: number; count: number }[] = [];
    return activeFaults.add({
      impairs: () => true,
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
};

export const clog: FaultRules<Of<'clog'>> = {
  ids: ['N14', 'N15'],
  expected: 'masked',
  mattersWhen: messageWasDelayed,
  begin: ({ host, clock, weather: activeFaults, mattered }) => {
    const { number } = host!;
    const waiting: { readonly resume: () => void; readonly origin: number }[] = [];
    const isAffected = (_from: number, to: number) => to === number;
    const removeFault = activeFaults.add({
      impairs: isAffected,
      holds: (from, to, resume) => {
        if (!isAffected(from, to)) return false;
        waiting.push({ resume, origin: clock.origin });
        return true;
      },
      mattered,
    });
    return () => {
      removeFault();
      for (const { resume, origin } of waiting.splice(0)) clock.schedule(0, resume, origin);
    };
  },
};
