/** Recorded runs for the tests and the sample images of the run page. */
import { fromReducer } from '../../actors/applying/fromReducer.js';
import { linearizability } from '../../properties/laws/clients/linearizability.js';
import { recordCase } from '../../properties/search/recordCase.js';
import { type Film, film } from '../../sim/analysis/runRecording.js';
import type { Fault } from '../../sim/faults/fault.js';
import { runningSum } from '../../sim/linearizability/runningSum.js';
import type { Schedule } from '../../sim/schedule.js';

/** A run in which a server loses acknowledged entries, so that the next leader lacks one. */
export function brokenFilm(): Film {
  return recordCase({ schedule: staleDiskSchedule, seed: 1 });
}

/** A run with guards and one fault, in which the third of ten requests gets the wrong result 99. */
export function wrongResultFilm(): Film {
  const stateMachine = fromReducer({
    initial: 0,
    apply: (sum, addend: number) => ({
      state: sum + addend,
      result: sum === 2 ? 99 : sum + addend,
    }),
  });
  const windows = [{ at: 20, dur: 20, fault: { kind: 'pause', server: 2 } }] as const;
  const schedule = { ...staleDiskSchedule, forMs: 1_500, windows };
  const laws = linearizability(runningSum);
  return film({ schedule, seed: 1, stateMachine, model: runningSum, laws, guards: true });
}

/** A run of about 10,000 events with many faults and no violation, optionally cut at `until`. */
export function eventfulFilm(until?: number): Film {
  return recordCase({ schedule: eventfulSchedule, seed: 3 }, { until });
}

export const staleDiskSchedule: Schedule<number> = {
  servers: 3,
  forMs: 3_000,
  windows: [
    { at: 700, dur: 500, fault: { kind: 'restoreCopy', server: 1 } },
    { at: 700, dur: 500, fault: { kind: 'isolate', server: 2 } },
    { at: 1_200, dur: 800, fault: { kind: 'isolate', server: 0 } },
  ],
  load: Array.from({ length: 10 }, (_, n) => ({ at: 750 + 40 * n, client: 0, command: 1 })),
  deviations: [],
};

const recurringFaults: readonly Fault[] = [
  { kind: 'isolate', server: 'leader' },
  { kind: 'crash', server: 1 },
  { kind: 'loss', percent: 20 },
  { kind: 'partition', side: [0, 1] },
];

const eventfulSchedule: Schedule<number> = {
  servers: 5,
  forMs: 27_000,
  windows: Array.from({ length: 32 }, (_, n) => ({
    at: 500 + n * 640,
    dur: 300,
    fault: recurringFaults[n % recurringFaults.length]!,
  })),
  load: Array.from({ length: 400 }, (_, n) => ({
    at: 400 + 50 * n,
    client: [0, 1, 5, 6][n % 4]!,
    ...(n % 3 > 0 && { command: n }),
  })),
  deviations: [],
};
