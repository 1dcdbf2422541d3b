import { expect, it } from 'vitest';
import { runningSum } from '../properties/search/play.js';
import { benign } from './schedule.js';
import { leaderOf } from './simulatedServer.js';
import { Simulation } from './simulation.js';

it('probing for progress builds no backlog on servers with slow disks', () => {
  const settings = { electionTimeoutMinMs: 6_000, electionTimeoutMaxMs: 12_000 };
  const schedule = { ...benign(3, 40_000), slowDisksMs: [2_000, 2_000, 2_000], settings };
  const simulation = new Simulation({ schedule, seed: 1, stateMachine: runningSum, laws: [] });
  simulation.runUntil(40_000);
  simulation.leaveAlone(20_000);
  const { log, commitIndex } = leaderOf(simulation.servers)!.actor!.snapshot!.context;
  expect(commitIndex).toBeGreaterThan(0);
  expect(log.lastIndex - commitIndex).toBeLessThan(10);
});
