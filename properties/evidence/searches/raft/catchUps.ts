/**
 * Adds catch-ups to schedules of one cluster. A server misses writes, and may miss a change of the
 * members. It crashes at a critical step of catching up, takes more writes, and restarts again.
 * Only the second restart shows what the catch-up and the first recovery have left on its disk.
 */
import * as fc from 'fast-check';
import type { FaultWindow } from '../../../../sim/faults/fault.js';
import type { Deed } from '../../../../sim/faults/trigger.js';
import { type Schedule, sessionClientsFrom } from '../../../../sim/schedule.js';

const lagMs = 400;
/** The time from the end of the lag to the second restart, in ms. */
const recoveryMs = 500;
/** The first leader is usually elected by this time, in ms. */
const readyMs = 500;

export function withCatchUps(schedules: fc.Arbitrary<Schedule>): fc.Arbitrary<Schedule> {
  const catchUp = fc.record({
    start: fc.nat(9_999),
    server: fc.nat(99),
    step: fc.constantFrom<Deed | null>('snapshotter', 'snapshotter', 'receiver', 'writer', null),
    snapshotAfterEntries: fc.constantFrom(1, 3, 5),
    client: fc.constantFrom(0, sessionClientsFrom, sessionClientsFrom),
    everyMs: fc.constantFrom(1, 2, 20),
  });
  const sometimes = fc.noBias(fc.option(catchUp, { freq: 2 }));
  return fc.tuple(schedules, sometimes).map(([schedule, drawn]) => {
    const { servers, forMs, windows, load, settings } = schedule;
    const spanMs = forMs - readyMs - lagMs - recoveryMs - 50;
    if (drawn === null || servers < 3 || spanMs <= 0) return schedule;
    const { start, step, snapshotAfterEntries, client, everyMs } = drawn;
    const server = drawn.server % servers;
    // Begin just before a change of the members, if there is one.
    const changes = windows.filter(({ fault }) => fault.kind === 'change');
    const changeMs = changes[start % changes.length]?.at ?? Number.POSITIVE_INFINITY;
    const at = changeMs < readyMs + spanMs ? Math.max(0, changeMs - 5) : readyMs + (start % spanMs);
    const healedMs = at + lagMs;
    const added: FaultWindow[] = [
      { at, dur: lagMs, fault: { kind: 'isolate', server } },
      { at: healedMs + recoveryMs, dur: 10, fault: { kind: 'crash', server } },
    ];
    if (step !== null)
      added.push({ at: healedMs, dur: 10, fault: { kind: 'crash', server: step } });
    const writes = [at + 100, healedMs + 250].flatMap((fromMs) =>
      Array.from({ length: 8 }, (_, n) => ({ at: fromMs + n * everyMs, client, command: n + 1 })),
    );
    return {
      ...schedule,
      settings: { ...settings, snapshotAfterEntries, trailingEntriesMax: 0 },
      windows: [...windows, ...added].sort((a, b) => a.at - b.at),
      load: [...load, ...writes].sort((a, b) => a.at - b.at),
    };
  });
}
