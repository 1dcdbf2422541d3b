/**
 * The playground's challenge: tries random schedules until one loses an acknowledged write, and
 * then shrinks it. The schedules do not depend on the bug, and use only faults that Raft tolerates.
 */
import type { Case } from '../../../sim/format/scheduleFormat.js';
import type { Violation } from '../../../sim/law.js';
import { draw } from '../../../sim/random.js';
import type { LoadItem, Schedule } from '../../../sim/schedule.js';
import { nothingAcknowledgedIsLost } from '../../laws/clients/nothingAcknowledgedIsLost.js';
import { minimize } from '../minimize.js';
import { play } from '../play.js';
import { faultAt } from '../scheduleBuilders.js';
import { machineWith } from './recordFile.js';

type RandomInteger = (min: number, max: number) => number;

type FaultPattern = (between: RandomInteger) => Partial<Schedule<number>>;

function writes(fromMs: number, count: number, everyMs: number): LoadItem<number>[] {
  return Array.from({ length: count }, (_, n) => ({
    at: fromMs + n * everyMs,
    client: n % 2,
    command: 1,
  }));
}

/** Situations in which consensus protocols have lost data, each with random timing. */
const patterns: readonly FaultPattern[] = [
  // Two successive leaders are cut off, each with entries that the other lacks.
  (between) => ({
    windows: [
      faultAt(600, between(700, 900), { kind: 'isolate', server: 'leader' }),
      faultAt(between(1_200, 1_400), 1_000, { kind: 'isolate', server: 'leader' }),
    ],
    load: [...writes(610, between(3, 6), 20), ...writes(1_100, 2, 60)],
  }),
  // A leader with a slow disk loses power after a commit that one follower has missed.
  (between) => {
    const isolatedServer = between(0, 2);
    return {
      windows: [
        faultAt(550, 250, { kind: 'isolate', server: isolatedServer }),
        faultAt(600, 300, { kind: 'slowDisk', server: 'leader', extraMs: 200 }),
        faultAt(between(650, 720), 50, { kind: 'crash', server: 'leader' }),
        faultAt(750, 1_500, { kind: 'isolate', server: (isolatedServer + between(1, 2)) % 3 }),
      ],
      load: writes(610, 2, 20),
    };
  },
  // A minority is cut off on a network that duplicates messages.
  (between) => ({
    servers: 5,
    windows: [
      faultAt(600, 1_500, { kind: 'partition', side: [between(0, 1), between(2, 4)] }),
      faultAt(600, 1_500, { kind: 'duplication', percent: 100 }),
    ],
    load: writes(610, 2, 40),
  }),
  // Old messages arrive again, and the leader dies right after a commit.
  (between) => ({
    windows: [
      faultAt(590, 100, { kind: 'duplication', percent: 100 }),
      faultAt(between(620, 640), 1_500, { kind: 'kill', server: 'leader' }),
    ],
    load: writes(600, between(2, 5), between(1, 3)),
  }),
  // Figure 8 of the Raft paper.
  (between) => ({
    settings: { entriesPerMessageMax: 1, messagesInFlightMax: 1 },
    windows: [
      faultAt(600, between(400, 600), { kind: 'isolate', server: 'leader' }),
      faultAt(600, between(700, 1_000), { kind: 'isolate', server: 'elected' }),
      faultAt(1_000, 1_500, { kind: 'isolate', server: 'committer' }),
    ],
    load: writes(605, between(1, 3), 5),
  }),
];

/** Generates a random case (a schedule and a seed). The same number always gives the same case. */
export function challengeCase(number: number): Case {
  let drawCount = 0;
  const between: RandomInteger = (min, max) =>
    min + (draw(number, 0, ++drawCount, 0) % (max - min + 1));
  const base = { servers: 3, latencyMs: 8, forMs: 2_400, windows: [], load: [], deviations: [] };
  return { seed: number, schedule: { ...base, ...patterns[number % patterns.length]!(between) } };
}

/** Plays a case. If it loses an acknowledged write, returns that violation. */
export function lostWriteIn(testCase: Case, bug: string | undefined): Violation | undefined {
  const run = play(testCase, { laws: [nothingAcknowledgedIsLost], machine: machineWith(bug) });
  return run.violations.find(({ law }) => law === nothingAcknowledgedIsLost.name);
}

/** How long a shrunk run continues after the write is lost, in ms. */
const aftermathMs = 300;

/** Returns a minimal version of a case that loses a write. */
export function shrinkCase({ schedule, seed }: Case, bug: string | undefined): Case {
  const smallest = minimize(schedule, (it) => lostWriteIn({ schedule: it, seed }, bug), 200);
  return { seed, schedule: { ...smallest, forMs: smallest.forMs + aftermathMs } };
}
