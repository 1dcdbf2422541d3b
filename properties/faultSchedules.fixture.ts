/**
 * The inputs of the three property tests beside this file: short schedules of the faults in the
 * Raft paper. `search/schedules.ts` is the full generator, with disks, clocks and changing members.
 */
import * as fc from 'fast-check';
import { inject } from 'vitest';
import type { Fault, Target } from '../sim/faults/fault.js';
import type { Schedule } from '../sim/schedule.js';
import { sample } from './search/fastCheckRuns.js';
import { fastTimeouts } from './search/scheduleBuilders.js';

/** A server by its role, by its number, or as the next one to win an election. */
const server = fc.constantFrom<Target>('leader', 'follower', 0, 1, 2, 'elected');
const percent = fc.integer({ min: 10, max: 60 });

const fault: fc.Arbitrary<Fault> = fc.oneof(
  fc.record({ kind: fc.constant('isolate'), server }),
  fc.record({ kind: fc.constantFrom('crash', 'pause'), server }),
  fc.record({ kind: fc.constant('partition'), side: fc.subarray([0, 1, 2], { minLength: 1 }) }),
  fc.record({ kind: fc.constantFrom('loss', 'duplication'), percent }),
  fc.record({ kind: fc.constant('delay'), percent, maxMs: fc.constant(50) }),
);

/** A fault with its start and duration, in virtual ms. Shrinking keeps or drops it as a whole. */
const timedFault = fc.noShrink(
  fc.record({
    at: fc.integer({ min: 60, max: 300 }),
    dur: fc.integer({ min: 20, max: 200 }),
    fault,
  }),
);

const writes = Array.from({ length: 14 }, (_, n) => ({
  at: 80 + 30 * n,
  client: n % 5,
  command: n,
}));

/** With election timeouts of 40 to 44 ms, two candidates often compete in one term. */
const settings = fc
  .noShrink(fc.constantFrom(44, 80))
  .map((electionTimeoutMaxMs) => ({ ...fastTimeouts, electionTimeoutMaxMs }));

/** Three servers suffer up to ten faults in half a second, while clients write to them. */
export const faultSchedules: fc.Arbitrary<Schedule<number>> = fc.record({
  windows: fc.noBias(fc.array(timedFault, { maxLength: 10 })),
  servers: fc.constant(3),
  forMs: fc.constant(500),
  settings,
  load: fc.constant(writes),
  deviations: fc.constant([]),
});

/** A seed decides the rest of a run, such as election timeouts. A smaller one is no simpler. */
export const seeds = fc.noShrink(fc.nat());

const freshSeed = inject('freshSeed');

/** `npm test` repeats the same runs, and `npm run properties` makes many new ones. */
export const runs = { seed: freshSeed ?? 1, numRuns: freshSeed === undefined ? 40 : 200 };

/** Under `npm run properties`, prints the faults that `runs` generates. */
export function printTried(): void {
  if (freshSeed === undefined) return;
  const counts = new Map<string, number>();
  for (const { windows } of sample(faultSchedules, runs))
    for (const { fault } of windows) counts.set(fault.kind, (counts.get(fault.kind) ?? 0) + 1);
  const faults = [...counts].map(([kind, count]) => `${count} × ${kind}`).join(', ');
  console.log(`${runs.numRuns} schedules from SEED=${runs.seed}, with these faults: ${faults}`);
}

/** Under `npm run properties`, prints a violation and the faults that remain after shrinking. */
export function printShrunk(details: fc.RunDetails<[Schedule<number>, number]>): void {
  if (freshSeed === undefined || details.counterexample === null) return;
  const { numRuns, numShrinks, errorInstance, counterexample } = details;
  const faults = counterexample[0].windows.map((window) => `\n  ${JSON.stringify(window)}`);
  console.log((errorInstance as Error).message);
  const summary = `Found in run ${numRuns}, and shrunk in ${numShrinks} steps (server 0 is s1):`;
  console.log(summary + faults.join(''));
}
