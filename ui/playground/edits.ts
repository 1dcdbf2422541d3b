/**
 * Functions that edit a playground scenario. An edit changes only the schedule, and only from the
 * time `at` on. So a new run from time 0 repeats every earlier event.
 */
import type { Fault, FaultWindow } from '../../sim/faults/fault.js';
import type { Deviation, LoadItem, Schedule } from '../../sim/schedule.js';
import type { RecordedFault, RecordedMessage, Scenario } from './recording.js';

/** The duration of a fault that lasts until the user ends it, in ms. */
export const untilHealedMs = 1_000_000;

/** The maximum duration of a run, in ms. */
export const runMsMax = 120_000;

/** The time by which a run grows when the user reaches its end, in ms. */
const extensionMs = 10_000;

/** The simulator starts no fault before this time, in ms. */
const firstFaultMs = 10;

/** Returns the time for an edit: the next multiple of 1/16 ms, which is exact in floating point. */
export function editTime(cursorMs: number): number {
  return Math.max(firstFaultMs, (Math.floor(cursorMs * 16) + 1) / 16);
}

function withPatch(scenario: Scenario, patch: Partial<Schedule<number>>): Scenario {
  return { ...scenario, schedule: { ...scenario.schedule, ...patch } };
}

/** Adds a fault, unless the same one starts at that time already, as after a double click. */
export function withFault(
  scenario: Scenario,
  at: number,
  fault: Fault,
  dur = untilHealedMs,
): Scenario {
  const { windows } = scenario.schedule;
  const added: FaultWindow = { at, dur, fault };
  const isSame = (other: FaultWindow) =>
    other.at === at && other.dur === dur && JSON.stringify(other.fault) === JSON.stringify(fault);
  return windows.some(isSame) ? scenario : withPatch(scenario, { windows: [...windows, added] });
}

export function withHealed(
  scenario: Scenario,
  at: number,
  faults: readonly RecordedFault[],
): Scenario {
  const windows = [...scenario.schedule.windows];
  for (const recordedFault of faults) {
    const index = windows.findIndex((window) => isWindowOf(recordedFault, window));
    if (index >= 0) windows[index] = { ...windows[index]!, dur: at - recordedFault.at };
  }
  return withPatch(scenario, { windows });
}

/** Whether a recorded fault came from this schedule window. A trigger may have delayed it. */
function isWindowOf({ fault, at, healedAt }: RecordedFault, window: FaultWindow): boolean {
  const hasDuration = healedAt === Number.POSITIVE_INFINITY || at + window.dur === healedAt;
  // Comparing by identity works: a structured clone preserves shared references.
  return window.fault === fault && window.at <= at && hasDuration;
}

/** Returns the scenario with one in-flight message dropped or delayed. */
export function withDeviation(
  scenario: Scenario,
  { from, to, number }: RecordedMessage,
  change: 'drop' | { readonly delayMs: number },
): Scenario {
  const { deviations } = scenario.schedule;
  const existing = deviations.find(
    (it) => it.from === from && it.to === to && it.message === number,
  );
  const deviation: Deviation = {
    from,
    to,
    message: number,
    ...(change === 'drop'
      ? { drop: true }
      : { extraMs: (existing?.extraMs ?? 0) + change.delayMs }),
  };
  return withPatch(scenario, {
    deviations: [...deviations.filter((it) => it !== existing), deviation],
  });
}

export function withRequest(scenario: Scenario, request: LoadItem<number>): Scenario {
  return withPatch(scenario, { load: [...scenario.schedule.load, request] });
}

/** Removes the faults that start after `at`, and the changes to messages that are sent later. */
export function withoutLaterFaults(
  scenario: Scenario,
  at: number,
  messages: readonly RecordedMessage[],
): Scenario {
  const { windows, deviations } = scenario.schedule;
  const sentMessages = new Set(
    messages.flatMap(({ from, to, number, sentAt }) =>
      sentAt <= at ? `${from} ${to} ${number}` : [],
    ),
  );
  return withPatch(scenario, {
    windows: windows.filter((window) => window.at <= at),
    deviations: deviations.filter(({ from, to, message }) =>
      sentMessages.has(`${from} ${to} ${message}`),
    ),
  });
}

/** Returns a steady client load for a time range: a repeating pattern of two writes and a read. */
function steadyLoad(fromMs: number, toMs: number): LoadItem<number>[] {
  const intervalMs = 250;
  const load: LoadItem<number>[] = [];
  for (let n = Math.ceil(fromMs / intervalMs); n * intervalMs < toMs; n++) {
    load.push({ at: n * intervalMs, client: 0, ...(n % 3 !== 2 && { command: 1 }) });
  }
  return load;
}

/** Makes a run longer, up to `runMsMax`, with a client that keeps writing and reading. */
export function extendRun(scenario: Scenario): Scenario {
  const { forMs, load } = scenario.schedule;
  const endMs = Math.min(runMsMax, forMs + extensionMs);
  return withPatch(scenario, { forMs: endMs, load: [...load, ...steadyLoad(forMs + 1, endMs)] });
}

/** The scenario that the page opens with: five servers, two spares, one client, a slow network. */
export const initialScenario: Scenario = {
  seed: 1,
  schedule: {
    servers: 7,
    founders: 5,
    latencyMs: 15,
    forMs: extensionMs,
    windows: [],
    load: steadyLoad(500, extensionMs),
    deviations: [],
  },
};
