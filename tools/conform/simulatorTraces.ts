/** Produces protocol traces in the simulator. */
import type { TraceLine } from '../../actors/observing/protocolTrace.js';
import type { server } from '../../machines/server.js';
import { type Case, drawn } from '../../properties/search/campaign.js';
import { runningSum } from '../../properties/search/play.js';
import { faultKinds, schedules } from '../../properties/search/schedules.js';
import { faultRules } from '../../sim/faults/faults.js';
import { simulate } from '../../sim/simulation.js';

/** Raft assumes that a disk keeps what it has synced, so no fault may destroy durable state. */
const faults = faultKinds.filter((kind) => faultRules[kind].destroysStateOf === undefined);
const randomSchedules = schedules({ faults, forMs: 2_000 });

/** Returns a case of the random search, without its quiet period. */
export function randomCase(seed: number, run: number): Case {
  const testCase = drawn(randomSchedules, seed, run);
  const windows = testCase.schedule.windows.filter(({ fault }) => faults.includes(fault.kind));
  return { ...testCase, schedule: { ...testCase.schedule, windows, quietMs: 0 } };
}

/** Plays a case without the simulator's invariants, and returns its trace. */
export function traceOf({ schedule, seed }: Case, machine?: typeof server): TraceLine[] {
  const lines: TraceLine[] = [];
  const protocolTrace = (line: string) => lines.push(JSON.parse(line) as TraceLine);
  simulate({ schedule, seed, stateMachine: runningSum, machine, protocolTrace });
  return lines;
}

/** Short cases that together use every rule of the specification that raftchart has. */
export function fixedCases(): Case[] {
  return [3, 8, 9].map((run) => randomCase(1, run));
}
