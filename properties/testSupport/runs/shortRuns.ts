/**
 * Turns the schedules of a full-stack search into short runs above the abstract log.
 *
 * A short run is an excerpt: a few consecutive requests, with the faults and moves of their time.
 * It keeps the settings and features of its schedule, so a search tries many more combinations.
 */
import * as fc from 'fast-check';
import type { GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import { hasPermanentFault } from '../../shards/groupSituations.js';

export interface ExcerptOptions {
  /** The requests before this time set the run up, and are always kept. In ms. */
  readonly readyMs: number;
  /** The numbers of requests to choose from. */
  readonly lengths: readonly number[];
}

/** An excerpt keeps the faults that begin this close to its requests, in ms. */
const marginMs = 50;
/** These clients move shards and upgrade groups. Their requests are kept as faults are. */
const operatorClients = [8, 9];

/** Makes schedules run above the abstract log, on as few servers as their faults allow. */
function aboveAbstractLog<S extends GroupsSchedule<any>>(schedule: S): S {
  const losses = (schedule.losses ?? []).map(({ at, group }) => ({ at, group }));
  const servers = Math.min(schedule.servers, hasPermanentFault(schedule) ? 3 : 2);
  return { ...schedule, abstractLog: true, servers, losses };
}

export function excerpts<S extends GroupsSchedule<any>>(
  schedules: fc.Arbitrary<S>,
  { readyMs, lengths }: ExcerptOptions,
): fc.Arbitrary<S> {
  const choices = fc.noBias(fc.tuple(fc.nat(9_999), fc.constantFrom(...lengths)));
  return fc.tuple(schedules, choices).map(([schedule, [position, length]]) => {
    const { load, forMs } = schedule;
    const requests = load.filter(({ at }) => at >= readyMs && at < forMs);
    if (requests.length <= length) return aboveAbstractLog(schedule);
    const first = position % (requests.length - length + 1);
    const [fromMs, toMs] = [requests[first]!.at, requests[first + length - 1]!.at];
    const shiftMs = Math.max(0, fromMs - marginMs - readyMs);
    const endMs = Math.min(forMs, toMs + marginMs) - shiftMs;
    const shifted = <T extends { readonly at: number }>(items: readonly T[] = []) =>
      items
        .filter(({ at }) => at >= fromMs - marginMs && at <= toMs + marginMs)
        .map((item) => ({ ...item, at: item.at - shiftMs }));
    const kept = requests.filter(
      ({ client }, n) => (n >= first && n < first + length) || operatorClients.includes(client),
    );
    // The last requests repeat earlier ones, or look at their results.
    const dropped = new Set(requests.filter((item) => !kept.includes(item)).map(textOf));
    const last = load.filter((item) => item.at >= forMs && !dropped.has(textOf(item)));
    return aboveAbstractLog({
      ...schedule,
      forMs: endMs,
      load: [
        ...load.filter(({ at }) => at < readyMs),
        ...shifted(kept),
        ...last.map((item) => ({ ...item, at: item.at - forMs + endMs })),
      ],
      windows: shifted(schedule.windows),
      cutOffs: shifted(schedule.cutOffs),
      losses: shifted(schedule.losses),
      activityFaults: shifted(schedule.activityFaults),
    });
  });
}

function textOf({ client, command, query }: GroupsSchedule['load'][number]): string {
  return JSON.stringify([client, command, query]);
}
