import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { scheduleText } from '../../../../sim/format/scheduleFormat.js';
import type { Schedule } from '../../../../sim/schedule.js';
import { drawn } from '../../../search/campaign.js';
import { runProperty } from '../../../search/fastCheckRuns.js';
import { faultAt, threeServerSchedule } from '../../../search/scheduleBuilders.js';
import { allMutants } from '../../mutants/allMutants.js';
import { provide } from '../../mutants/mutant.js';
import { type AsyncSearch, allSearches, selectWorkloads } from '../allSearches.js';
import { playWithCallbacks } from '../raft/callbackCalls.js';
import { ruleLaws } from '../raft/ruleLaws.js';
import type { AimedWindow } from './aimedFaults.js';
import { aimedCounts } from './faultAimer.js';
import { phaseTests } from './phases.js';
import { aimedRaftRuns } from './raftRuns.js';

describe('an aimed fault', () => {
  const pause: AimedWindow = {
    ...faultAt(0, 5, { kind: 'pause', server: 'candidate' }),
    aim: { operation: 'transfer', phase: 'begun', skips: 1, delayMs: 20, isLocal: true },
  };
  const transfers = [600, 800].map((at) => faultAt(at, 1, { kind: 'transfer', server: 'leader' }));
  const play = (window: AimedWindow) =>
    playWithCallbacks(
      { schedule: threeServerSchedule(900, [window, ...transfers]), seed: 1 },
      { laws: [] },
    );

  it('starts after the chosen occurrence of its phase, on the server that reached it', () => {
    const { incidents, sometimes } = play(pause);
    const { server, fromMs } = incidents!.filter((it) => it.kind === 'transfer')[1]!;
    expect(incidents!.findLast(({ kind }) => kind === 'fault')).toMatchObject({
      server,
      fromMs: fromMs + 20,
    });
    expect(aimedCounts(sometimes)).toEqual([
      { operation: 'transfer', phase: 'begun', kind: 'pause', count: 1 },
    ]);
  });

  it('is not counted if it finds no target', () => {
    expect(
      aimedCounts(play({ ...pause, aim: { ...pause.aim!, isLocal: false } }).sometimes),
    ).toEqual([]);
  });
});

describe.each([
  ['raft', ['change', 'transfer', 'installation']],
  ['layers', ['move', 'deploy', 'claim']],
  ['cluster', ['move', 'deploy', 'claim']],
] as const)('the aimed runs of %s', (name, operations) => {
  const search = selectWorkloads([`${name}/aimed`])[0]!.create() as AsyncSearch;

  it('reach every phase, and keep all invariants', async () => {
    const missed = new Set(
      operations.flatMap((it) => Object.keys(phaseTests[it]).map((phase) => `${it} ${phase}`)),
    );
    for (let run = 0; run < 2_000 && missed.size > 0; run++) {
      const { violations, sometimes } = await search.play(drawn(search.schedules, 1, run));
      expect(violations).toEqual([]);
      for (const { operation, phase } of aimedCounts(sometimes))
        missed.delete(`${operation} ${phase}`);
    }
    expect([...missed]).toEqual([]);
  });

  it('replay from their saved text', async () => {
    const testCase = drawn(search.schedules, 1, 1);
    const { seed, ...schedule } = { deviations: [], ...JSON.parse(scheduleText(testCase)) };
    const replay = await (allSearches[name]!.create() as AsyncSearch).play({ schedule, seed });
    expect(replay.digest).toBe((await search.play(testCase)).digest);
  });
});

const machineOf = (id: string) => allMutants.find((mutant) => mutant.id === id)!.machine!;

it.each([
  ['Leases Are Kept', provide({ guards: { hearsFromLeader: () => false } })],
  ['Leaders Need a Quorum', machineOf('B14')],
  ['Elections Need Majorities', provide({ guards: { isGranted: () => true } })],
  ['Election Restriction', machineOf('B8')],
  ['Commits Need the Current Term', machineOf('B16')],
  ['Transfers End', provide({ guards: { isTransferOverdue: () => false } })],
])(
  'fast-check finds and shrinks a violation of %s, once the rule is removed',
  async (name, machine) => {
    const laws = ruleLaws.filter((law) => law.name === name);
    const holds = (schedule: Schedule<number>, seed: number): boolean =>
      playWithCallbacks({ schedule, seed }, { laws, machine }).violations[0]?.law !== name;
    const property = fc.property(aimedRaftRuns, fc.noShrink(fc.nat()), holds);
    const { counterexample, numShrinks } = await runProperty(property, { seed: 1, numRuns: 2_000 });
    expect(numShrinks).toBeGreaterThan(0);
    const [schedule, seed] = counterexample!;
    expect(holds(schedule, seed)).toBe(false);
    expect(playWithCallbacks({ schedule, seed }, { laws }).violations).toEqual([]);
  },
);
