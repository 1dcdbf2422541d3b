import { describe, expect, it } from 'vitest';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { simulateGroups } from '../../../sim/groups/simulatedGroups.js';
import { slow } from '../../../testSupport/sampling.js';
import type { KvSchedule } from './kvSchedules.js';
import { KvWorkload } from './kvWorkload.js';
import { kvSimulation } from './playKv.js';

/** Runs a schedule, and checks its history without a budget for the general checker. */
function verdictOfWitness(schedule: KvSchedule) {
  let workload: KvWorkload;
  const { violations } = simulateGroups({
    ...kvSimulation({ schedule, seed: 1 }),
    workload: (context) => (workload = new KvWorkload(schedule, context)),
  });
  expect(violations).toEqual([]);
  return workload!.linearize(true, 0).verdict;
}

describe('the recorded changes of keys', () => {
  it('include a new time to live that ends with the previous one', () => {
    const load = [500, 400, 300, 200, 100].map((ttlMs) => ({
      at: 1_500 - ttlMs,
      client: 0,
      command: [`SET t v${ttlMs}. PX ${ttlMs}`, 'GET t'],
    }));
    const schedule = { ...benignGroups(['main'], 1, 1_600), quietMs: 15_000, load };
    expect(verdictOfWitness(schedule)).toBe('linearizable');
  });

  it('include no expiry in a recovered group that has missed the move of the slot', slow, () => {
    const move = { type: 'move', first: 15_891, last: 15_891, group: 'main' };
    const schedule: KvSchedule = {
      ...benignGroups(['main', 'main/2'], 3, 3_500),
      quietMs: 15_000,
      sites: [['main'], ['main/2']],
      windows: [{ at: 1_800, dur: 1_200, group: 'main/2', fault: { kind: 'isolate', server: 1 } }],
      losses: [{ at: 3_000, group: 'main/2', survivor: 1 }],
      load: [
        { at: 1_900, client: 9, command: [`RAFTCHART PLAN ${JSON.stringify(move)}`] },
        { at: 2_900, client: 0, command: ['SET t v1. PX 500'] },
        { at: 3_200, client: 0, command: ['GET t'] },
      ],
    };
    expect(verdictOfWitness(schedule)).toBe('linearizable');
  });
});
