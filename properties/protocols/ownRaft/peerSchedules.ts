/**
 * Generates schedules for a user's Raft. Times are multiples of the time that its first election
 * takes. Each run has one of six styles, because the classic bugs need several faults of one kind
 * in a row, which independent draws rarely produce.
 */
import * as fc from 'fast-check';
import type { Fault, FaultKind, FaultWindow, Target } from '../../../sim/faults/fault.js';
import type { Schedule } from '../../../sim/schedule.js';
import { faultOf, type SketchedKind } from '../../search/faultGenerators.js';
import { returningLeaders } from '../../search/returningLeaders.js';
import type { LabPart } from './raftPeer.js';

const messageKinds = ['delay', 'replay', 'duplication', 'loss'] as const;
const linkKinds = ['isolate', 'partition', 'mute', 'deafen', 'clog'] as const;
const crashKinds = ['crash', 'crashAll'] as const;

export const peerFaultKinds: readonly FaultKind[] = [
  ...messageKinds,
  ...linkKinds,
  ...crashKinds,
  'impatient',
  'slowLink',
  'drift',
];

/** The length of a run, in election times. */
const runLength = 16;
/** The election time that the parameters of `faultOf` suit, in ms. */
const sketchedElectionMs = 200;

/** Returns the time that the servers get to make progress after the last fault. */
export function quietMsOf(electionMs: number): number {
  return Math.max(10_000, Math.round(60 * electionMs));
}

export function peerSchedules(lab: LabPart, electionMs: number): fc.Arbitrary<Schedule> {
  const quietMs = quietMsOf(electionMs);
  return fc
    .oneof(
      { arbitrary: schedulesOf(3, lab, electionMs), weight: 18 },
      { arbitrary: schedulesOf(5, lab, electionMs), weight: 6 },
      // Only an even size tells half of the servers from a majority.
      { arbitrary: schedulesOf(4, lab, electionMs), weight: 5 },
      { arbitrary: schedulesOf(2, lab, electionMs), weight: 1 },
      { arbitrary: returningLeaders(electionMs), weight: lab === '2A' ? 0 : 2 },
    )
    .map((schedule) => ({ ...schedule, quietMs }));
}

function schedulesOf(servers: number, lab: LabPart, electionMs: number): fc.Arbitrary<Schedule> {
  const ms = (elections: number) => Math.max(1, Math.round(elections * electionMs));
  const time = (from: number, to: number) => fc.integer({ min: ms(from), max: ms(to) });
  const list = <T>(item: fc.Arbitrary<T>, maxLength: number) =>
    fc.array(item, { minLength: Math.ceil(maxLength / 2), maxLength, size: 'max' });
  const numbers = Array.from({ length: servers }, (_, number) => number);
  const anyServer = fc.nat(servers - 1);
  const fault = (
    kinds: readonly SketchedKind[],
    server: fc.Arbitrary<Target>,
  ): fc.Arbitrary<Fault> =>
    fc
      .record({
        kind: fc.constantFrom(...kinds.filter((kind) => lab >= '2C' || !kind.startsWith('crash'))),
        server,
        side: fc.subarray(numbers, { minLength: 1, maxLength: servers >> 1 }),
        percent: fc.integer({ min: 5, max: 60 }),
        ms: fc.integer({ min: 1, max: 300 }),
      })
      .map(({ kind, ...parameters }) => faultOf(kind, parameters))
      .map((drawn) =>
        'maxMs' in drawn ? { ...drawn, maxMs: ms(drawn.maxMs / sketchedElectionMs) } : drawn,
      );
  const anyMoment = fc.constantFrom<Target>(
    'elected',
    'committer',
    'writer',
    'deposed',
    'truncator',
    'snapshotter',
  );
  const anyFault = fc.record({
    at: time(0, runLength - 2),
    dur: fc.oneof(time(0, 0.3), time(0.3, 4)),
    fault: fault(
      [...messageKinds, ...linkKinds, ...crashKinds, 'crash', 'crash'],
      fc.oneof(anyServer, anyMoment),
    ),
  });
  const leaderFault = fc.record({
    at: time(0, runLength / 2),
    dur: time(1, 3),
    fault: fault(['isolate', 'isolate', 'crash'], fc.constantFrom<Target>('elected', 'committer')),
  });
  const lastingFault = fc.record({
    at: time(0, 1),
    dur: time(runLength / 2, runLength - 1),
    fault: fault(messageKinds, anyServer),
  });
  // With nearly equal timeouts, there are several candidates in one term.
  const rivals = fc
    .subarray(numbers, { minLength: 2, maxLength: Math.max(2, servers - 1) })
    .map((side) =>
      side.map(
        (server): FaultWindow => ({
          at: 0,
          dur: ms(runLength / 2),
          fault: { kind: 'impatient', server },
        }),
      ),
    );
  const voterFault = fc.record({
    at: time(0, 4),
    dur: fc.oneof(fc.constant(0), time(0, 0.02)),
    fault: fault(
      ['crash', 'crash', 'crash', 'isolate'],
      fc.constantFrom<Target>('voter', 'voter', 'writer'),
    ),
  });
  const styles = fc.oneof<fc.Arbitrary<readonly (readonly FaultWindow[])[]>[]>(
    fc.tuple(list(anyFault, 12)),
    // Leaders fail just after an election or a commit, as in Figure 8.
    fc.tuple(list(leaderFault, 10)),
    // Messages of earlier terms and earlier requests arrive late.
    fc.tuple(list(lastingFault, 3), list(fc.oneof(leaderFault, anyFault), 6)),
    fc.tuple(rivals, list(lastingFault, 3), list(voterFault, 8)),
    // Elections repeat while votes arrive late or twice.
    fc.tuple(rivals, list(lastingFault, 6), list(leaderFault, 6)),
  );
  const requestTime = time(1, runLength);
  return fc
    .record({
      windows: styles,
      times:
        lab === '2A' ? fc.constant([]) : fc.oneof(list(requestTime, 12), list(requestTime, 40)),
      latencyMs: fc.constantFrom(1, ms(1 / 50), ms(1 / 12)),
      snapshotEvery: lab === '2D' ? fc.constantFrom(0, 0, 2, 5) : fc.constant(0),
    })
    .map(({ windows, times, latencyMs, snapshotEvery }) => ({
      servers,
      forMs: ms(runLength),
      latencyMs,
      ...(snapshotEvery > 0 && { settings: { snapshotAfterEntries: snapshotEvery } }),
      windows: windows.flat().sort((a, b) => a.at - b.at),
      load: times.toSorted((a, b) => a - b).map((at, n) => ({ at, client: 0, command: 101 + n })),
      deviations: [],
    }));
}
