/**
 * Fault templates: combinations of faults that independent random timing rarely produces, each with
 * the settings and load that it needs. A run uses at most one template. Times, targets and
 * durations are random, and shrinking can remove any part.
 */
import * as fc from 'fast-check';
import type { FaultKind } from '../../sim/faults/fault.js';
import type { LoadItem, Schedule } from '../../sim/schedule.js';
import { quietMsOf } from '../laws/quietTime.js';
import { targetedSchedules } from './aimedSchedules.js';
import { crashesAtRotation, longBacklog } from './backlogScenes.js';
import { snapshotWithReads, abortedTransfer } from './readScenes.js';
import { arrayOf, type FaultTemplate } from './sceneParts.js';

/** Default length of a run, in virtual ms. */
export const forMsDefault = 4_000;

/** The subset of `ScheduleOptions` that templates respect. */
interface TemplateOptions<C> {
  readonly command?: fc.Arbitrary<C>;
  readonly query?: fc.Arbitrary<unknown>;
  readonly faults?: readonly FaultKind[];
  readonly servers?: number | readonly number[];
  readonly forMs?: number;
  readonly windowsMax?: number;
  readonly loadMax?: number;
}

/** Turns a template into a full schedule, without the parts that the options exclude. */
export function scheduleFromTemplate<C>(
  template: FaultTemplate<C>,
  { servers, forMs }: Pick<Schedule<C>, 'servers' | 'forMs'>,
  { faults, servers: sizes, windowsMax, loadMax }: TemplateOptions<C>,
): Schedule<C> {
  const { windows, servers: templateServers = servers } = template;
  const isSizeAllowed = sizes === undefined || [sizes].flat().includes(templateServers);
  return {
    settings: {},
    slowDisksMs: [],
    ...template,
    forMs: Math.min(template.forMs ?? forMs, forMs),
    servers: isSizeAllowed ? templateServers : servers,
    quietMs: quietMsOf(template),
    windows: windows
      .filter(({ fault }) => faults?.includes(fault.kind) ?? true)
      .toSorted((a, b) => a.at - b.at)
      .slice(0, windowsMax),
    load: template.load.toSorted((a, b) => a.at - b.at).slice(0, loadMax),
    deviations: [],
  };
}

export function arbitraryTemplate<C>(options: TemplateOptions<C>): fc.Arbitrary<FaultTemplate<C>> {
  const { query = fc.constant(undefined), command, forMs = forMsDefault } = options;
  const numbers = fc.nat(1_000) as fc.Arbitrary<unknown> as fc.Arbitrary<C>;
  const generators = { query, command: command ?? numbers };
  const at = fc.integer({ min: 300, max: Math.max(301, forMs - 1_500) });
  return fc.oneof(
    { arbitrary: snapshotWithReads(at, generators), weight: 3 },
    { arbitrary: abortedTransfer(at, generators), weight: 3 },
    { arbitrary: crashesAtRotation(at, generators), weight: 3 },
    { arbitrary: longBacklog(at, generators), weight: 3 },
    // A higher weight, because there are many targeted schedules.
    { arbitrary: targetedTemplate(command), weight: 4 },
  );
}

/** Picks a targeted schedule. If `command` is given, it replaces the numeric commands. */
function targetedTemplate<C>(command: fc.Arbitrary<C> | undefined): fc.Arbitrary<FaultTemplate<C>> {
  const schedule = fc.constantFrom(...Object.values(targetedSchedules)).map(clampFaults);
  if (command === undefined)
    return schedule as fc.Arbitrary<unknown> as fc.Arbitrary<FaultTemplate<C>>;
  return fc.record({ schedule, commands: arrayOf(command, 8, 8) }).map(({ schedule, commands }) => {
    const load = schedule.load.map((item, n) =>
      item.command === undefined ? item : { ...item, command: commands[n % commands.length]! },
    );
    return { ...schedule, load: load as LoadItem<C>[] };
  });
}

/** Ends all faults when the schedule ends, so that the cluster can make progress afterwards. */
function clampFaults(schedule: Schedule<number>): Schedule<number> {
  const { forMs } = schedule;
  const windows = schedule.windows.map((window) => ({
    ...window,
    dur: Math.min(window.dur, Math.max(0, forMs - window.at)),
  }));
  return { ...schedule, windows };
}
