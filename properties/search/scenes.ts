/**
 * Fault templates: combinations of faults that independent random timing rarely produces, each with
 * the settings and load that it needs. A run uses at most one template. Times, targets and
 * durations are random, and shrinking can remove any part.
 */
import * as fc from 'fast-check';
import type { FaultKind } from '../../sim/faults/fault.js';
import type { LoadItem, Schedule } from '../../sim/schedule.js';
import { quietMsOf } from '../laws/quietTime.js';
import { aimedSchedules } from './aimedSchedules.js';
import { betweenSegments, longBacklog } from './backlogScenes.js';
import { snapshotWithReads, vainTransfer } from './readScenes.js';
import { type Scene, some } from './sceneParts.js';

/** Default length of a run, in virtual ms. */
export const forMsDefault = 4_000;

/** The subset of `ScheduleOptions` that templates respect. */
interface SceneOptions<C> {
  readonly command?: fc.Arbitrary<C>;
  readonly query?: fc.Arbitrary<unknown>;
  readonly faults?: readonly FaultKind[];
  readonly servers?: number | readonly number[];
  readonly forMs?: number;
  readonly windowsMax?: number;
  readonly loadMax?: number;
}

/** Turns a template into a full schedule, without the parts that the options exclude. */
export function staged<C>(
  scene: Scene<C>,
  { servers, forMs }: Pick<Schedule<C>, 'servers' | 'forMs'>,
  { faults, servers: sizes, windowsMax, loadMax }: SceneOptions<C>,
): Schedule<C> {
  const { windows, servers: own = servers } = scene;
  const isFree = sizes === undefined || [sizes].flat().includes(own);
  return {
    settings: {},
    slowDisksMs: [],
    ...scene,
    forMs: Math.min(scene.forMs ?? forMs, forMs),
    servers: isFree ? own : servers,
    quietMs: quietMsOf(scene),
    windows: windows
      .filter(({ fault }) => faults?.includes(fault.kind) ?? true)
      .toSorted((a, b) => a.at - b.at)
      .slice(0, windowsMax),
    load: scene.load.toSorted((a, b) => a.at - b.at).slice(0, loadMax),
    deviations: [],
  };
}

export function sceneOf<C>(options: SceneOptions<C>): fc.Arbitrary<Scene<C>> {
  const { query = fc.constant(undefined), command, forMs = forMsDefault } = options;
  const numbers = fc.nat(1_000) as fc.Arbitrary<unknown> as fc.Arbitrary<C>;
  const asking = { query, command: command ?? numbers };
  const at = fc.integer({ min: 300, max: Math.max(301, forMs - 1_500) });
  return fc.oneof(
    { arbitrary: snapshotWithReads(at, asking), weight: 3 },
    { arbitrary: vainTransfer(at, asking), weight: 3 },
    { arbitrary: betweenSegments(at, asking), weight: 3 },
    { arbitrary: longBacklog(at, asking), weight: 3 },
    // A higher weight, because there are many targeted schedules.
    { arbitrary: known(command), weight: 4 },
  );
}

/** Picks a targeted schedule. If `command` is given, it replaces the numeric commands. */
function known<C>(command: fc.Arbitrary<C> | undefined): fc.Arbitrary<Scene<C>> {
  const schedule = fc.constantFrom(...Object.values(aimedSchedules)).map(endingInTime);
  if (command === undefined) return schedule as fc.Arbitrary<unknown> as fc.Arbitrary<Scene<C>>;
  return fc.record({ schedule, commands: some(command, 8, 8) }).map(({ schedule, commands }) => {
    const load = schedule.load.map((item, n) =>
      item.command === undefined ? item : { ...item, command: commands[n % commands.length]! },
    );
    return { ...schedule, load: load as LoadItem<C>[] };
  });
}

/** Ends all faults when the schedule ends, so that the cluster can make progress afterwards. */
function endingInTime(schedule: Schedule<number>): Schedule<number> {
  const { forMs } = schedule;
  const windows = schedule.windows.map((one) => ({
    ...one,
    dur: Math.min(one.dur, Math.max(0, forMs - one.at)),
  }));
  return { ...schedule, windows };
}
