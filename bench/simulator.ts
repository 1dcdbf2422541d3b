/**
 * Measures the simulator's speed with five servers, idle and under load, with codec, log store and
 * all invariant checks enabled. An event is a message, timer or disk completion delivered to a
 * server.
 */
import { fromReducer } from '../actors/applying/fromReducer.js';
import { raftLaws } from '../properties/laws/raft/raftLaws.js';
import type { LoadItem, Schedule } from '../sim/schedule.js';
import { simulate } from '../sim/simulation.js';
import { median } from './percentile.js';
import type { Print } from './table.js';

const roundCount = 5;
const durationMs = 60_000;
const requestsPerSecond = 20;
/** The target speed on one core. */
const targetEventsPerSecond = 100_000;

const sumStateMachine = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

export async function run(print: Print): Promise<boolean> {
  const load: LoadItem<number>[] = [];
  for (let atMs = 600; atMs < durationMs; atMs += 1_000 / requestsPerSecond) {
    load.push({ at: atMs, client: load.length % 5, command: load.length });
  }
  print('Simulator: 5 servers, with codec, log store and all invariants, one core');
  measureSpeed(scheduleWith(load)); // Warms up the JIT compiler.
  const loadedSpeeds = Array.from({ length: roundCount }, () => measureSpeed(scheduleWith(load)));
  const idleSpeeds = Array.from({ length: roundCount }, () => measureSpeed(scheduleWith([])));
  const rate = median(loadedSpeeds.map((speed) => speed.eventsPerSecond));
  printSpeeds(print, `${requestsPerSecond} requests per virtual second`, loadedSpeeds);
  printSpeeds(print, 'idle', idleSpeeds);
  const isMet = rate >= targetEventsPerSecond;
  print(
    `  target: ${targetEventsPerSecond / 1_000} k events ` +
      `per second under load: ${isMet ? 'met' : 'MISSED'}`,
  );
  return isMet;
}

function scheduleWith(load: readonly LoadItem<number>[]): Schedule<number> {
  return { servers: 5, forMs: durationMs, windows: [], load, deviations: [] };
}

interface SimulatorSpeed {
  readonly eventsPerSecond: number;
  readonly timesRealTime: number;
}

/** Simulates the schedule and returns its speed. Uses CPU time, which other load barely affects. */
function measureSpeed(schedule: Schedule<number>): SimulatorSpeed {
  const cpuBefore = process.cpuUsage();
  const result = simulate({ schedule, seed: 1, stateMachine: sumStateMachine, laws: raftLaws });
  const { user, system } = process.cpuUsage(cpuBefore);
  const seconds = (user + system) / 1e6;
  if (!result.ok)
    throw new Error(`an invariant was violated: ${JSON.stringify(result.violations)}`);
  return { eventsPerSecond: result.events / seconds, timesRealTime: durationMs / 1_000 / seconds };
}

function printSpeeds(print: Print, label: string, speeds: readonly SimulatorSpeed[]): void {
  const rate = Math.round(median(speeds.map((speed) => speed.eventsPerSecond)));
  const timesRealTime = Math.round(median(speeds.map((speed) => speed.timesRealTime)));
  print(
    `  ${label}: ${rate.toLocaleString('en')} events ` +
      `per CPU second, ${timesRealTime} times real time`,
  );
}
