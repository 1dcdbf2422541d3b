/** Builders for hand-written schedules. A fault without a duration lasts until the run ends. */
import type { Settings } from '../../machines/state/settings.js';
import type { Fault, FaultWindow } from '../../sim/faults/fault.js';
import type { LoadItem, Schedule } from '../../sim/schedule.js';

/** Short timeouts: several elections fit into the time of one default election. */
export const fastTimeouts: Partial<Settings> = {
  heartbeatMs: 12,
  commitNoticeMs: 4,
  electionTimeoutMinMs: 40,
  electionTimeoutMaxMs: 60,
  retryMinMs: 5,
  retryMaxMs: 30,
};

/** Settings with which a follower that lags even slightly must catch up from a snapshot. */
export const snapshotsOnly: Partial<Settings> = { snapshotAfterEntries: 1, trailingEntriesMax: 0 };

/** A fault duration that outlasts any hand-written schedule. */
export const untilEndMs = 5_000;

/** A fault that starts at `at` and lasts for `dur` ms. */
export function faultAt(at: number, dur: number, fault: Fault): FaultWindow {
  return { at, dur, fault };
}

/** A fault that starts at `at`, and by default lasts until the run ends. */
export function faultFrom(at: number, fault: Fault, dur = untilEndMs): FaultWindow {
  return faultAt(at, dur, fault);
}

/** Delays messages from `server` to `to` by `extraMs`. */
export function slowLink(
  at: number,
  server: number,
  to: number,
  extraMs = untilEndMs,
  dur = untilEndMs,
): FaultWindow {
  return faultFrom(at, { kind: 'slowLink', server, to, extraMs }, dur);
}

export function dropMessages(
  at: number,
  type: Extract<Fault, { kind: 'lossOf' }>['type'],
  dur = untilEndMs,
) {
  return faultFrom(at, { kind: 'lossOf', type, percent: 100 }, dur);
}

/** Gives `server` the shortest election timeout, so that it campaigns before the others. */
export function campaignsFirst(at: number, server: number, dur: number): FaultWindow {
  return faultFrom(at, { kind: 'impatient', server }, dur);
}

/** Makes the first server the leader, by restarting it with the shortest election timeout. */
export const firstServerLeads = [
  campaignsFirst(0, 0, 200),
  faultFrom(0, { kind: 'kill', server: 0 }, 1),
] as const;

export function isolateServer(
  at: number,
  server: number | 'leader' | 'follower',
  dur: number,
): FaultWindow {
  return faultFrom(at, { kind: 'isolate', server }, dur);
}

/**
 * Crashes a server. Prefer this to isolation if the server must grant pre-votes later. Isolation
 * lengthens the server's adaptive election timeout, during which it rejects pre-votes.
 */
export function crashServer(at: number, server: number, dur: number): FaultWindow {
  return faultFrom(at, { kind: 'crash', server }, dur);
}

/** Transfers leadership `times` times, every `everyMs`. */
export function repeatedTransfers(at: number, times: number, everyMs: number): FaultWindow[] {
  const transfer: Fault = { kind: 'transfer', server: 'leader' };
  return Array.from({ length: times }, (_, n) => faultFrom(at + n * everyMs, transfer, 1));
}

/** Builds a load with one command, which adds 1 to the sum, at each of the given times. */
export function commandsAt(...times: readonly number[]): LoadItem<number>[] {
  return times.map((at) => ({ at, client: 0, command: 1 }));
}

/** A three-server schedule. `windows` may be in any order. */
export function threeServerSchedule(
  forMs: number,
  windows: readonly FaultWindow[],
  overrides: Partial<Schedule<number>> = {},
): Schedule<number> {
  const sortedWindows = windows.toSorted((a, b) => a.at - b.at);
  return { servers: 3, load: [], deviations: [], ...overrides, forMs, windows: sortedWindows };
}
