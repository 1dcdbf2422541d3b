/**
 * Shrinks a failing schedule by delta debugging. It first removes everything after the violation.
 * It then removes faults and requests in ever smaller groups, resets settings, and finally shortens
 * the faults. This works because the parts of a schedule are independent: each fault ends by
 * itself, each purpose has its own random stream, and nothing fails unless the schedule says so.
 */
import { defaultSettings, settingsFlaw } from '../../machines/state/settings.js';
import type { FaultWindow } from '../../sim/faults/fault.js';
import { type GroupsSchedule, isGroupsSchedule } from '../../sim/groups/groupsSchedule.js';
import type { Violation } from '../../sim/law.js';
import type { Schedule } from '../../sim/schedule.js';
import { progress } from '../laws/progress.js';

/** Plays a schedule, and returns the violation or undefined. */
export type FindViolation<C> = (schedule: Schedule<C>) => Violation | undefined;

/**
 * Removing a request shifts the attempts of other requests' activities by a few ms. Without this
 * margin, an attempt would miss its fault, or time out after the end of the truncated run.
 */
const slackMs = 50;

/**
 * Returns a smaller schedule that still fails. The result is minimal (no single part of it can be
 * removed), unless the budget of `playsMax` runs is used up first.
 */
export function minimize<C>(
  failing: Schedule<C>,
  findViolation: FindViolation<C>,
  playsMax = 1_000,
): Schedule<C> {
  let smallestFailing = failing;
  let lastPlayed = failing;
  let playCount = 0;
  const activityFaults = () => groupFieldsOf(smallestFailing).activityFaults ?? [];
  const tryCandidate = (candidate: Schedule<C>): boolean => {
    if (playCount >= playsMax) return false;
    playCount++;
    const forMs = Math.min(failing.forMs, candidate.forMs + slackMs);
    const played = activityFaults().length > 0 ? { ...candidate, forMs } : candidate;
    const violation = findViolation(played);
    if (violation === undefined) return false;
    lastPlayed = played;
    smallestFailing = truncateAt(played, violation);
    return true;
  };
  const windows = () => smallestFailing.windows;
  const tryWindows = (fewerWindows: readonly FaultWindow[]) =>
    tryCandidate({ ...smallestFailing, windows: fewerWindows });
  tryCandidate(failing);
  for (
    let size = Number.POSITIVE_INFINITY;
    sizeOf(smallestFailing) < size && playCount < playsMax;
  ) {
    size = sizeOf(smallestFailing);
    removeElements(windows, tryWindows);
    removeElements(
      () => smallestFailing.load,
      (load) => tryCandidate({ ...smallestFailing, load }),
    );
    for (const name of ['cutOffs', 'losses', 'activityFaults'] as const) {
      removeElements<unknown>(
        () => groupFieldsOf(smallestFailing)[name] ?? [],
        (rest) => tryCandidate({ ...smallestFailing, [name]: rest }),
      );
    }
    if (activityFaults().length > 0 && smallestFailing.load.length > 1) {
      const wider = activityFaults().map(({ at, dur, ...fault }) => ({
        at: Math.max(0, at - slackMs),
        dur: dur + 2 * slackMs,
        ...fault,
      }));
      removeElements(
        () => smallestFailing.load,
        (load) => tryCandidate({ ...smallestFailing, load, activityFaults: wider } as Schedule<C>),
      );
    }
    for (const name of groupOptions) {
      if (groupFieldsOf(smallestFailing)[name] === undefined) continue;
      tryCandidate({ ...smallestFailing, [name]: undefined });
    }
    const idle = () => groupFieldsOf(smallestFailing).idle;
    removeElements(
      () => idle()?.load ?? [],
      (load) => tryCandidate({ ...smallestFailing, idle: { ...idle(), load } } as Schedule<C>),
    );
    splitPipelines(() => smallestFailing, tryCandidate);
    simplifications(smallestFailing).forEach((candidate) =>
      tryCandidate({ ...smallestFailing, ...candidate }),
    );
  }
  removeTriggers(windows, tryWindows);
  shortenFaults(windows, tryWindows);
  // Try again: now that the faults are shorter, some of them may have become redundant.
  removeElements(windows, tryWindows);
  // The workload of several groups may depend on the run's length, which `truncateAt` has changed.
  const isUnchecked = smallestFailing !== lastPlayed && isGroupsSchedule(failing);
  return isUnchecked && findViolation(smallestFailing) === undefined ? lastPlayed : smallestFailing;
}

/** The options of a schedule of several groups that can be left out. */
const groupOptions = [
  ...(['clockSkewsMs', 'bufferBytes', 'sliceKeys', 'tinyStructures'] as const),
  ...(['dataBytes', 'clientBytes', 'oldPeers', 'holdLevel', 'idle'] as const),
];

/** Returns the fields that only a schedule of several groups has. */
function groupFieldsOf(schedule: Schedule<any>): Partial<GroupsSchedule> {
  return isGroupsSchedule(schedule) ? schedule : {};
}

/** Tries to shorten each request that is a list of commands. Only for multi-group schedules. */
function splitPipelines<C>(
  schedule: () => Schedule<C>,
  tryCandidate: (candidate: Schedule<C>) => boolean,
): void {
  if (!isGroupsSchedule(schedule())) return;
  for (let index = 0; index < schedule().load.length; index++) {
    const partsOf = (): readonly unknown[] => {
      const command = schedule().load[index]?.command;
      return Array.isArray(command) ? command : [];
    };
    removeElements(partsOf, (parts) => {
      const load = schedule().load.with(index, { ...schedule().load[index]!, command: parts as C });
      return parts.length > 0 && tryCandidate({ ...schedule(), load });
    });
  }
}

/** Drops everything after the time of the violation. */
function truncateAt<C>(schedule: Schedule<C>, { at, law }: Violation): Schedule<C> {
  // Only a run with a quiet period looks for stalls.
  const needsQuietPeriod = at > schedule.forMs || law === progress.name;
  return {
    ...schedule,
    forMs: Math.min(schedule.forMs, Math.ceil(at) + 1),
    ...(!needsQuietPeriod && { quietMs: 0 }),
    windows: schedule.windows.filter((window) => window.at <= at),
    load: schedule.load.filter((item) => item.at <= at),
  };
}

/** Shrinks a list by removing each half, then each quarter, down to single elements. */
export function removeElements<T>(
  list: () => readonly T[],
  tryCandidate: (rest: readonly T[]) => boolean,
): void {
  for (
    let size = Math.ceil(list().length / 2);
    size >= 1;
    size = size === 1 ? 0 : Math.ceil(size / 2)
  ) {
    for (let from = 0; from < list().length;) {
      if (!tryCandidate(list().toSpliced(from, size))) from += size;
    }
  }
}

const defaults = { segmentBytes: 256 * 1_024, sessionsMax: 4_096 } as const;

/** Returns simpler schedules. Each resets one option, or all settings, to the default. */
function simplifications<C>({
  slowDisksMs,
  settings = {},
  ...rest
}: Schedule<C>): Partial<Schedule<C>>[] {
  const candidates: Partial<Schedule<C>>[] = [{ settings: {} }];
  if (Object.keys(rest.clients ?? {}).length > 0) candidates.push({ clients: {} });
  if (rest.turns !== undefined) candidates.push({ turns: undefined });
  if (rest.segmentRecordsMax !== undefined) candidates.push({ segmentRecordsMax: undefined });
  if (rest.segmentBytes !== defaults.segmentBytes)
    candidates.push({ segmentBytes: defaults.segmentBytes });
  // Do not add `sessionsMax` to a multi-group schedule, whose file format has no such field.
  const { sessionsMax = defaults.sessionsMax } = rest;
  if (sessionsMax !== defaults.sessionsMax) candidates.push({ sessionsMax: defaults.sessionsMax });
  if (slowDisksMs !== undefined && slowDisksMs.length > 0) candidates.push({ slowDisksMs: [] });
  for (const removedName of Object.keys(settings)) {
    const rest = Object.entries(settings).filter(([name]) => name !== removedName);
    candidates.push({ settings: Object.fromEntries(rest) });
  }
  return candidates.filter(hasValidSettings);
}

/** Settings depend on each other, so removing one can make the rest invalid. */
function hasValidSettings<C>({ settings }: Partial<Schedule<C>>): boolean {
  return settings === undefined || settingsFlaw({ ...defaultSettings, ...settings }) === undefined;
}

/** Tries starting each fault at its fixed time instead of on a trigger. */
function removeTriggers(
  windows: () => readonly FaultWindow[],
  tryCandidate: (windows: readonly FaultWindow[]) => boolean,
): void {
  for (let index = 0; index < windows().length; index++) {
    const { when, ...untriggered } = windows()[index]!;
    if (when !== undefined) tryCandidate(windows().with(index, untriggered));
  }
}

/** Halves the duration of each fault for as long as the schedule still fails. */
function shortenFaults(
  windows: () => readonly FaultWindow[],
  tryCandidate: (windows: readonly FaultWindow[]) => boolean,
): void {
  for (let index = 0; index < windows().length; index++) {
    for (let isShorter = true; isShorter;) {
      const window = windows()[index];
      if (window === undefined || window.dur <= 1) break;
      isShorter = tryCandidate(
        windows().with(index, { ...window, dur: Math.floor(window.dur / 2) }),
      );
    }
  }
}

function sizeOf<C>({ windows, load, settings = {}, slowDisksMs = [] }: Schedule<C>): number {
  return windows.length + load.length + Object.keys(settings).length + slowDisksMs.length;
}
