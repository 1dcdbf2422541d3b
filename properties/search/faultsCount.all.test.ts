/**
 * Checks that each kind of fault earns its place in the search. On its own it must cause a required
 * situation that never occurs without faults, or expose a known bug.
 */
import { describe, expect, it } from 'vitest';
import * as reading from '../../machines/rules/reads.js';
import { SectorDisk } from '../../sim/disks/disk.js';
import type { FaultKind } from '../../sim/faults/fault.js';
import type { Schedule } from '../../sim/schedule.js';
import { sampleOf, triesAll } from '../../testSupport/sampling.js';
import { type Mutant, provide, withMutant } from '../evidence/mutants/mutant.js';
import { commandsEvery, faultFree, mutantSchedules } from '../evidence/mutants/mutantSchedules.js';
import { allLaws } from '../laws/allLaws.js';
import { requiredOfLongCampaigns, requiredSituations } from '../laws/requiredSituations.js';
import { type Campaign, campaign } from './campaign.js';
import { play } from './play.js';
import { faultAt } from './scheduleBuilders.js';
import { faultKinds, type Schedules, schedules } from './schedules.js';

/** The kinds that cause no such situation in a short campaign, each with the reason. */
const exceptions: Partial<Readonly<Record<FaultKind, string>>> = {
  clockJump: 'servers mostly ignore it; it shows only on a busy leader, see below',
  strobe: 'servers mostly ignore it; it shows only on a busy leader, see below',
  drift: 'it exposes a lease that ignores drift, see below',
  secondProcess: 'it exposes a missing folder lock, see below',
  damageSnapshot: 'it strands a follower only after an outage, see snapshotDamage.all.test.ts',
  cpuLoad: 'no effect of its own: it extends the timeouts of an election that has another cause',
  impatient: 'no effect of its own: short timeouts also split votes',
  ring: 'no effect of its own: clients that give up cause the same situations',
};

/** Required situations that never occur without faults. */
const faultSituations = [
  'a vote was refused because the candidate’s log was behind',
  'two leaders of different terms were active at once',
  'a leader of an older term was rejected',
  'a leader stepped down after losing its quorum',
  'a leader was elected after a commit',
  'the end of a log was overwritten',
  'a server restarted',
  'a crash lost unsynced writes',
  'a leader with a faulty disk transferred leadership',
  'a leader was deposed with reads in flight',
  'a leader sent TimeoutNow to its successor',
  'a leadership transfer succeeded',
  'a repeated vote request was granted again',
  'a conflict hint skipped a term',
  'a leader’s wall clock was behind the log’s time',
] as const;

function finalResult(steps: Generator<Campaign, Campaign, void>): Campaign {
  for (;;) {
    const { value, done } = steps.next();
    if (done === true) return value;
  }
}

/**
 * Makes all disks fast. Slow disks disturb elections by themselves, which would mask the faults.
 */
const withFastDisks = (arbitrary: Schedules): Schedules =>
  arbitrary.map((schedule) => ({ ...schedule, slowDisksMs: [] }));

/** With this seed, most kinds need one or two runs, and none more than twenty. */
const seed = 1;

/** Returns the first of those situations that `kind` causes on its own. */
function situationCausedBy(kind: FaultKind): string | undefined {
  const singleKind = withFastDisks(schedules({ faults: [kind] }));
  for (const { sometimes } of campaign({ schedules: singleKind, play, runs: 80, seed })) {
    const seen = faultSituations.find((situation) => (sometimes[situation] ?? 0) > 0);
    if (seen !== undefined) return seen;
  }
  return undefined;
}

describe('a kind of fault', () => {
  it('causes a situation on its own that never occurs without faults', () => {
    const faultless = withFastDisks(schedules()).map((schedule) => ({ ...schedule, windows: [] }));
    const { sometimes } = finalResult(
      campaign({ schedules: faultless, play, runs: triesAll ? 40 : 20, seed }),
    );
    for (const situation of faultSituations) expect(sometimes[situation], situation).toBe(0);
    expect([...requiredSituations, ...requiredOfLongCampaigns]).toEqual(
      expect.arrayContaining([...faultSituations]),
    );
    const kinds = sampleOf(faultKinds, 8).filter((kind) => exceptions[kind] === undefined);
    const ineffective = kinds.filter((kind) => situationCausedBy(kind) === undefined);
    expect(ineffective).toEqual([]);
  });

  it.each([
    { kind: 'clockJump', server: 'leader', ms: 5_000 },
    { kind: 'strobe', server: 'leader', ms: 5_000, everyMs: 100 },
  ] as const)('has an effect if a busy leader’s wall clock is set back: $kind', (fault) => {
    const busy = { ...faultFree, load: commandsEvery(1_000, 2_000, 2) };
    const keptToLogTime = (windows: Schedule['windows']) =>
      play({ schedule: { ...busy, windows }, seed }).sometimes[
        'a leader’s wall clock was behind the log’s time'
      ];
    expect(keptToLogTime([])).toBe(0);
    expect(keptToLogTime([faultAt(1_100, 300, fault)])).toBeGreaterThan(0);
  });

  it('exposes a bug: a slow clock breaks a lease that ignores drift', () => {
    const ignoresDrift = (args: {
      context: Parameters<typeof reading.holdsLease>[0];
      event: never;
    }) => {
      const settings = { ...args.context.settings, clockDriftPercentMax: 0 };
      return reading.holdsLease({ ...args.context, settings }, args.event);
    };
    const machine = provide({ guards: { holdsLease: ignoresDrift } });
    const schedule = mutantSchedules.B39!;
    const windows = schedule.windows.filter(({ fault }) => fault.kind !== 'drift');
    // That invariant detects the bug even without drift.
    const laws = allLaws.filter(({ name }) => name !== 'Confirmed Reads');
    const breaks = (candidate: typeof schedule) =>
      Array.from(
        { length: 12 },
        (_, seed) => play({ schedule: candidate, seed }, { machine, laws }).ok,
      ).includes(false);
    expect([breaks(schedule), breaks({ ...schedule, windows })]).toEqual([true, false]);
  });

  it('exposes a bug: a second process breaks a folder without a lock', () => {
    const withoutFolderLock: Pick<Mutant, 'part'> = {
      part: {
        target: SectorDisk.prototype,
        method: 'prepare',
        wrap: () => (done) => done(undefined, (released: () => void) => released()),
      },
    };
    const fault = { kind: 'secondProcess', server: 1 } as const;
    const schedule = { servers: 3, forMs: 600, windows: [{ at: 500, dur: 1, fault }] };
    const testCase = { schedule: { ...schedule, load: [], deviations: [] }, seed: 1 };
    const [violation] = withMutant(withoutFolderLock, () => play(testCase)).violations;
    expect(violation?.law).toBe('Recovery');
    expect(play(testCase).violations).toEqual([]);
  });
});
