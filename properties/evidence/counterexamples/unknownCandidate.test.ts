import { expect, it } from 'vitest';
import { Simulation } from '../../../sim/simulation.js';
import { runningSum } from '../../search/play.js';
import {
  campaignsFirst,
  crashServer,
  faultAt,
  firstServerLeads,
  isolateServer,
  threeServerSchedule,
  untilEndMs,
} from '../../search/scheduleBuilders.js';

it('a deposed leader with an uncommitted configuration votes for a server added since', () => {
  const windows = [
    // s1 appends commands and a configuration that no other server gets.
    ...firstServerLeads,
    isolateServer(600, 0, 1_700),
    faultAt(610, 5, { kind: 'change', to: [0, 1] }),
    // s2 adds s4 at a lower index, gives it the longest log, and dies.
    campaignsFirst(600, 1, 400),
    faultAt(1_500, 500, { kind: 'change', to: [0, 1, 2, 3] }),
    isolateServer(2_200, 2, 100),
    crashServer(2_250, 1, untilEndMs),
  ];
  const load = [
    ...Array.from({ length: 12 }, () => ({ at: 601, client: 0, server: 0, command: 1 })),
    { at: 2_210, client: 0, command: 1 },
  ];
  const schedule = threeServerSchedule(5_000, windows, { servers: 4, founders: 3, load });
  const simulation = new Simulation({ schedule, seed: 6, stateMachine: runningSum });
  const actorOf = (number: number) => simulation.servers[number]!.actor!;
  simulation.runUntil(2_260);
  expect([0, 3].map((n) => actorOf(n).snapshot!.context.configuration.index)).toEqual([15, 6]);
  simulation.runUntil(5_000);
  expect(actorOf(3).isLeader).toBe(true);
});
