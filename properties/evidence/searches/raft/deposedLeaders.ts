/**
 * Generates short schedules in which a leader fails with work in flight: commands of all kinds of
 * client, and sometimes a change of the members. Its entries are committed or overwritten without
 * its knowledge, and it may learn of that from a snapshot. Meanwhile the clients retry or give up.
 * Few other faults occur, because they would prevent that sequence.
 */
import * as fc from 'fast-check';
import type { FaultWindow } from '../../../../sim/faults/fault.js';
import { type LoadItem, type Schedule, sessionClientsFrom } from '../../../../sim/schedule.js';
import { snapshotsOnly } from '../../../search/scheduleBuilders.js';
import { schedules } from '../../../search/schedules.js';

/** By this time, in ms, the first leader is usually elected and the sessions are open. */
const readyMs = 700;
const faultMsMax = 800;
const forMs = 1_600;

export function deposedLeaders(): fc.Arbitrary<Schedule> {
  const command = fc.record({
    client: fc.integer({ min: sessionClientsFrom - 2, max: sessionClientsFrom + 2 }),
    aheadMs: fc.nat(3),
    abortAfterMs: fc.integer({ min: 20, max: 400 }),
  });
  const episode = fc.record({
    at: fc.integer({ min: readyMs, max: forMs - faultMsMax }),
    kind: fc.constantFrom(...(['deafen', 'isolate', 'isolate', 'pause', 'kill', 'kill'] as const)),
    dur: fc.constantFrom(150, 500, faultMsMax),
    commands: fc.array(command, { minLength: 4, maxLength: 6 }),
    leavingServer: fc.option(fc.nat(29), { freq: 3 }),
    changeDelayMs: fc.oneof(fc.constant(1), fc.integer({ min: -12, max: 0 })),
    settings: fc.constantFrom({}, snapshotsOnly),
    clients: fc.constantFrom({}, { patienceMs: 20 }, { patienceMs: 60 }),
  });
  const faults = ['delay', 'duplication', 'transfer', 'kill'] as const;
  const calm = schedules({ servers: [2, 3, 3, 3, 5], faults, forMs, windowsMax: 1, loadMax: 4 });
  return fc.tuple(calm, fc.noBias(episode)).map(([schedule, drawn]) => {
    const { servers, windows, load } = schedule;
    const { at, kind, dur, commands, leavingServer, changeDelayMs } = drawn;
    const added: FaultWindow[] = [{ at, dur, fault: { kind, server: 'leader' } }];
    if (leavingServer !== null) {
      const to = [...Array(servers).keys()].filter((n) => n !== leavingServer % servers);
      added.push({ at: at + changeDelayMs, dur: 5, fault: { kind: 'change', to } });
    }
    const requests = commands.flatMap(({ client, aheadMs, abortAfterMs }, n): LoadItem[] => [
      { at: at - 150, client, command: 1 },
      { at: at - aheadMs, client, command: n + 1, abortAfterMs },
      { at: at + dur - 10 * (n + 1), client: 0, command: 1 },
    ]);
    return {
      ...schedule,
      founders: servers,
      settings: { ...schedule.settings, ...drawn.settings },
      clients: { ...schedule.clients, ...drawn.clients },
      windows: [...windows, ...added].sort((a, b) => a.at - b.at),
      load: [...load, ...requests].sort((a, b) => a.at - b.at),
    };
  });
}
