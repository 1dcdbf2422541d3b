import { describe, expect, it } from 'vitest';
import { progress } from '../properties/laws/progress.js';
import { runningSum } from '../properties/search/play.js';
import type { FaultWindow } from './faults/fault.js';
import { benign } from './schedule.js';
import { Simulation } from './simulation.js';

/** From 900 ms on, heartbeats arrive but entries do not. No fault of the schedule explains that. */
function violationsWith(windows: readonly FaultWindow[]) {
  const load = [{ at: 1_000, client: 1, command: 1 }];
  const schedule = { ...benign(3, 1_800), quietMs: 1_000, load, windows };
  const simulation = new Simulation({ schedule, stateMachine: runningSum, laws: [progress] });
  simulation.runUntil(900);
  const { network } = simulation.surroundings;
  network.intercept = (from, to, message) => {
    const hasEntries = message.type === 'AppendEntriesRequest' && message.entries.length > 0;
    network.send(from, to, hasEntries ? { ...message, entries: [] } : message);
  };
  simulation.runUntil(1_800);
  return simulation.result().violations.map(({ detail }) => detail);
}

describe('a leader that replicates nothing', () => {
  it('violates Progress while a majority is healthy', () => {
    expect(violationsWith([])).toEqual([expect.stringMatching(/^nothing was replicated for 5/u)]);
  });

  it('is excused while the network loses messages', () => {
    const loss = { at: 950, dur: 2_000, fault: { kind: 'loss', percent: 1 } } as const;
    expect(violationsWith([loss])).toEqual([]);
  });

  it('is excused after a fault that is too brief for a sample', () => {
    const loss = { at: 1_400, dur: 0.25, fault: { kind: 'loss', percent: 1 } } as const;
    expect(violationsWith([loss])).toEqual([]);
  });
});
