import { describe, expect, it } from 'vitest';
import { faultyWeather } from '../../properties/support/faultyWeather.js';
import { VirtualClock } from '../time/virtualClock.js';
import type { Fault } from './fault.js';

/** Returns, for each server, the servers that can reach it under this fault, including itself. */
function reachability(servers: number, fault: Fault, server?: number): number[][] {
  const { weather, begin } = faultyWeather(new VirtualClock(), 1, servers);
  begin(fault, server);
  const numbers = Array.from({ length: servers }, (_, number) => number);
  return numbers.map((to) => numbers.filter((from) => from === to || weather.reaches(from, to)));
}

describe('a bridge', () => {
  it('connects to both halves, which cannot reach each other', () => {
    expect(reachability(5, { kind: 'bridge', server: 0 }, 0)).toEqual([
      [0, 1, 2, 3, 4],
      [0, 1, 2],
      [0, 1, 2],
      [0, 3, 4],
      [0, 3, 4],
    ]);
    expect(reachability(3, { kind: 'bridge', server: 1 }, 1)).toEqual([
      [0, 1],
      [0, 1, 2],
      [1, 2],
    ]);
  });
});

describe('a ring', () => {
  it('connects each server to a different majority', () => {
    for (const servers of [3, 4, 5, 6, 7]) {
      const reachable = reachability(servers, { kind: 'ring' });
      for (const peers of reachable) expect(2 * peers.length).toBeGreaterThan(servers);
      expect(new Set(reachable.map(String)).size).toBe(servers);
    }
  });

  it('cuts nothing between two servers', () => {
    expect(reachability(2, { kind: 'ring' })).toEqual([
      [0, 1],
      [0, 1],
    ]);
  });
});

describe('a server that flaps', () => {
  it('is alternately isolated and connected, and counts as unreliable throughout', () => {
    const clock = new VirtualClock();
    const { weather, begin, mattered } = faultyWeather(clock);
    clock.runUntil(7);
    const heal = begin({ kind: 'flap', server: 1, everyMs: 10 }, 1);
    const seen: boolean[] = [];
    for (const ms of [7, 16, 17, 26, 27]) {
      clock.runUntil(ms);
      expect([weather.reaches(0, 1), weather.stops(0, 2)]).toEqual([false, false]);
      seen.push(weather.stops(0, 1));
    }
    expect(seen).toEqual([true, true, false, false, true]);
    expect(mattered()).toBe(3);
    heal();
    expect([weather.stops(0, 1), weather.reaches(0, 1)]).toEqual([false, true]);
  });
});
