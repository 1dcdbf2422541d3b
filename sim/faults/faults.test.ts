import { describe, expect, it } from 'vitest';
import { networkFaultHarness } from '../../testSupport/harnesses/networkFaultHarness.js';
import type { ActiveFaults, OutgoingMessage } from '../network/activeFaults.js';
import { VirtualClock } from '../time/virtualClock.js';
import { type Fault } from './fault.js';
import { faultRules } from './faults.js';

/** Returns the unreliable links among three servers, as `from to`. */
function cutLinks(weather: ActiveFaults): string[] {
  const links: string[] = [];
  for (const from of [0, 1, 2]) {
    for (const to of [0, 1, 2]) {
      if (from !== to && !weather.reaches(from, to)) links.push(`${from} ${to}`);
    }
  }
  return links;
}

/** Returns the unreliable links after starting this fault on `server`. */
function cutBy(fault: Fault, server?: number): string[] {
  const { weather, begin } = networkFaultHarness(new VirtualClock());
  begin(fault, server);
  return cutLinks(weather);
}

/** Returns 1,000 messages on one link, after the active faults have been applied to them. */
function sendMessages(weather: ActiveFaults): OutgoingMessage[] {
  return Array.from({ length: 1_000 }, (_, number) => {
    const [from, to, link] = [0, 1, 1];
    const effects = { isLost: false, extraMs: 0, copies: [], tellOnArrival: [] };
    const payload = { type: 'AppendEntriesRequest', bytes: Uint8Array.of(1, 5, 0, 0) };
    const message = { from, to, link, number, ...payload, ...effects };
    weather.touch(message);
    return message;
  });
}

describe('a fault', () => {
  it('has no effect before it starts', () => {
    const { weather } = networkFaultHarness(new VirtualClock());
    expect(cutLinks(weather)).toEqual([]);
    const isAffected = ({ isLost, extraMs, copies }: OutgoingMessage) =>
      isLost || extraMs > 0 || copies.length > 0;
    expect(sendMessages(weather).filter(isAffected)).toEqual([]);
  });

  it('cuts, as a partition, every link between its side and the others', () => {
    expect(cutBy({ kind: 'partition', side: [0] })).toEqual(['0 1', '0 2', '1 0', '2 0']);
    expect(cutBy({ kind: 'partition', side: [1, 2] })).toEqual(['0 1', '0 2', '1 0', '2 0']);
    expect(cutBy({ kind: 'partition', side: [0, 1, 2, 6] })).toEqual([]);
  });

  it('cuts both directions for isolate, outbound for mute, and inbound for deafen', () => {
    const server = 'leader';
    expect(cutBy({ kind: 'isolate', server }, 1)).toEqual(['0 1', '1 0', '1 2', '2 1']);
    expect(cutBy({ kind: 'mute', server }, 1)).toEqual(['1 0', '1 2']);
    expect(cutBy({ kind: 'deafen', server }, 1)).toEqual(['0 1', '2 1']);
  });

  it('heals idempotently, and leaves other faults active', () => {
    const { weather, begin } = networkFaultHarness(new VirtualClock());
    const unmute = begin({ kind: 'mute', server: 0 }, 0);
    const undeafen = begin({ kind: 'deafen', server: 0 }, 0);
    expect(cutLinks(weather)).toEqual(['0 1', '0 2', '1 0', '2 0']);
    unmute();
    expect(cutLinks(weather)).toEqual(['1 0', '2 0']);
    unmute();
    undeafen();
    expect(cutLinks(weather)).toEqual([]);
  });

  it('does not heal another of the same kind', () => {
    const { weather, begin } = networkFaultHarness(new VirtualClock());
    const heals = [10, 30, 20].map((percent) => begin({ kind: 'loss', percent }));
    const lost = () => sendMessages(weather).filter(({ isLost }) => isLost).length;
    const lostBefore = lost();
    heals[1]!();
    const lostAfter = lost();
    expect(lostBefore).toBeGreaterThan(250);
    expect(lostAfter).toBeGreaterThan(150);
    expect(lostAfter).toBeLessThan(lostBefore - 50);
  });

  it('counts as having mattered only if it had an effect', () => {
    const { weather, begin, mattered } = networkFaultHarness(new VirtualClock());
    const heal = begin({ kind: 'mute', server: 0 }, 0);
    expect([weather.stops(1, 0), mattered()]).toEqual([false, 0]);
    expect([weather.stops(0, 1), mattered()]).toEqual([true, 1]);
    heal();
    begin({ kind: 'loss', percent: 0 });
    sendMessages(weather);
    expect(mattered()).toBe(1);
  });

  it('has catalogue ids', () => {
    for (const { ids } of Object.values(faultRules)) {
      expect(ids.length).toBeGreaterThan(0);
      for (const id of ids) expect(id).toMatch(/^[A-Z]\d+$/u);
    }
  });
});
