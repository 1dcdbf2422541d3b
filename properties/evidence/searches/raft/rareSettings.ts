/** Varies the settings that the shipped generator leaves at their defaults. */
import * as fc from 'fast-check';
import type { Schedule } from '../../../../sim/schedule.js';
import { Dice } from '../../../../testSupport/runs/dice.js';

export function withRareSettings(schedules: fc.Arbitrary<Schedule>): fc.Arbitrary<Schedule> {
  return fc.tuple(schedules, fc.noBias(fc.nat())).map(([schedule, seed]) => {
    const dice = new Dice(seed);
    const settings = {
      ...(dice.oneIn(6) && { snapshotAfterBytes: dice.pick([1, 1_000]) }),
      ...(dice.oneIn(6) && { trailingBytesMax: dice.pick([0, 8]) }),
      ...(dice.oneIn(6) && { clockDriftPercentMax: 50 }),
      ...(schedule.settings?.bytesPerMessageMax === 1 && dice.oneIn(3) && { bytesInFlightMax: 16 }),
      slowIdleHeartbeats: dice.oneIn(3),
      ...schedule.settings,
      thrifty: dice.oneIn(3),
    };
    const clients = {
      ...(dice.oneIn(8) && { unansweredBytesMax: 4 }),
      ...(dice.oneIn(8) && { retryMinMs: 2, retryMaxMs: 40 }),
      ...schedule.clients,
    };
    return { ...schedule, settings, clients };
  });
}
