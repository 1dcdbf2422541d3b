/** A fault-free base schedule, and builders for the load and faults of hand-written schedules. */
import { type LoadItem, type Schedule, sessionClientsFrom } from '../../sim/schedule.js';

type FaultWindow = Schedule['windows'][number];

/** A schedule with three servers, no faults and no client requests. */
export const faultFree: Schedule<number> = {
  servers: 3,
  forMs: 2_600,
  windows: [],
  load: [],
  deviations: [],
};

/** Builds a load of one command every `everyMs`, from `startMs` until `endMs`. */
export function commandsEvery(startMs: number, endMs: number, everyMs: number): LoadItem<number>[] {
  const count = Math.ceil((endMs - startMs) / everyMs);
  return Array.from({ length: count }, (_, n) => ({
    at: startMs + n * everyMs,
    client: 0,
    command: 1,
  }));
}

/** Builds a load of one command every `everyMs`, sent in turn by five clients with sessions. */
export function sessionCommands(
  startMs: number,
  endMs: number,
  everyMs: number,
): LoadItem<number>[] {
  return commandsEvery(startMs, endMs, everyMs).map((item, n) => ({
    ...item,
    client: sessionClientsFrom + (n % 5),
  }));
}

/** Builds one read per ms from five clients without sessions. Some stay with a deposed leader. */
export function readsEveryMs(startMs: number, endMs: number): LoadItem<number>[] {
  const count = endMs - startMs;
  return Array.from({ length: count }, (_, n) => ({ at: startMs + n, client: n % 5 }));
}

/** A fault that starts at `at` and lasts for `dur` ms. */
export function faultAt(at: number, dur: number, fault: FaultWindow['fault']): FaultWindow {
  return { at, dur, fault };
}
