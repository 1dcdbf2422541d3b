/**
 * Feedback for a long search. It keeps each case that reached something new, and spends a part of
 * the runs on mutations of the kept cases, favouring those that reached rare situations.
 *
 * A mutation only changes the seed, or moves or repeats a short fault. The result is therefore a
 * schedule that the system must survive, like those of the generator.
 */
import type * as fc from 'fast-check';
import type { FaultWindow } from '../../../../sim/faults/fault.js';
import { isGroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import { serverRandom } from '../../../../sim/random.js';
import type { Schedule } from '../../../../sim/schedule.js';
import { type Case, drawn } from '../../../search/campaign.js';

/** One run in this many is a mutation. */
const mutationPeriod = 3;

export class GuidedCases<C> {
  readonly #schedules: fc.Arbitrary<Schedule<C>>;
  readonly #seed: number;
  readonly #below: (bound: number) => number;
  /** For each feature, the number of runs that reached it, and the first case that did. */
  readonly #features = new Map<string, { runs: number; readonly testCase: Case<C> }>();
  #drawnCount = 0;
  #mutatedCount = 0;

  constructor(schedules: fc.Arbitrary<Schedule<C>>, seed: number) {
    this.#schedules = schedules;
    this.#seed = seed;
    const random = serverRandom(seed, 0);
    this.#below = (bound) => random.integer(bound, 'mutation');
  }

  next(): Case<C> {
    const runCount = this.#drawnCount + this.#mutatedCount;
    const parent = runCount % mutationPeriod === mutationPeriod - 1 ? this.#pickRare() : undefined;
    if (parent === undefined) return drawn(this.#schedules, this.#seed, this.#drawnCount++);
    this.#mutatedCount++;
    const { schedule } = parent;
    // With the same seed, the run equals its parent's up to the changed fault.
    const windows = this.#below(4) === 0 ? undefined : this.#mutateFaults(schedule);
    if (windows === undefined) return { schedule, seed: this.#below(2 ** 31) };
    return { schedule: { ...schedule, windows }, seed: parent.seed };
  }

  /** `features` names what the run reached: situations or transitions. */
  record(testCase: Case<C>, features: readonly string[]): void {
    for (const feature of features) {
      const known = this.#features.get(feature);
      if (known === undefined) this.#features.set(feature, { runs: 1, testCase });
      else known.runs++;
    }
  }

  /** Picks a kept case. One that is picked often without reaching its feature again loses rank. */
  #pickRare(): Case<C> | undefined {
    const rarest = [...this.#features.values()].sort((a, b) => a.runs - b.runs).slice(0, 16);
    const picked = rarest.length === 0 ? undefined : rarest[this.#below(rarest.length)]!;
    if (picked !== undefined) picked.runs++;
    return picked?.testCase;
  }

  /** Moves or repeats a fault, so that it begins just after a request or another fault. */
  #mutateFaults(schedule: Schedule<C>): readonly FaultWindow[] | undefined {
    const { windows, load, forMs } = schedule;
    const short = windows.filter(({ at, dur }) => at + dur <= forMs && dur <= 1_000);
    if (short.length === 0) return undefined;
    const window = short[this.#below(short.length)]!;
    const anchors = [...load, ...windows];
    const at = Math.min(anchors[this.#below(anchors.length)]!.at + this.#below(12), forMs);
    const groups = isGroupsSchedule(schedule) ? schedule.groups : [];
    const group = groups.length > 0 && { group: groups[this.#below(groups.length)] };
    const others = this.#below(2) === 0 ? windows : windows.filter((other) => other !== window);
    return [...others, { ...window, ...group, at }].sort((a, b) => a.at - b.at);
  }
}

/** Returns a feature for each situation that occurred, with the magnitude of its count. */
export function situationFeatures(sometimes: Readonly<Record<string, number>>): string[] {
  return Object.entries(sometimes).flatMap(([situation, count]) =>
    count > 0 ? `${situation} ${(33 - Math.clz32(count)) >> 1}` : [],
  );
}
