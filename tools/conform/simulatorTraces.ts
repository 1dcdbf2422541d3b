/** Produces protocol traces in the simulator. */
import type { TraceLine } from '../../actors/serverParts/protocolTrace.js';
import type { server } from '../../machines/server.js';
import { type Case, drawn } from '../../properties/search/campaign.js';
import { runningSum } from '../../properties/search/play.js';
import {
  dropMessages,
  faultFrom,
  firstServerLeads,
  isolateServer,
  threeServerSchedule,
  untilEndMs,
} from '../../properties/search/scheduleBuilders.js';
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

/** A leader removes itself, cannot hand over, and is then cut off. The search rarely gets there. */
const removedLeaderAlone = threeServerSchedule(
  1_500,
  [
    ...firstServerLeads,
    dropMessages(0, 'TimeoutNowRequest'),
    faultFrom(400, { kind: 'change', to: [1, 2] }, 200),
    isolateServer(700, 0, untilEndMs),
  ],
  { founders: 3 },
);

/** Short cases that were chosen to use every rule between them. */
export function fixedCases(): Case[] {
  const runs = [5, 12, 18, 19, 39, 49, 66, 73];
  return [...runs.map((run) => randomCase(1, run)), { schedule: removedLeaderAlone, seed: 0 }];
}
