/**
 * The aimed runs of the search `raft`: a change of the members, a transfer of leadership, or the
 * installation of a snapshot. A run lasts a few election timeouts, and has about ten requests.
 */
import * as fc from 'fast-check';
import type { Fault, FaultWindow } from '../../../../sim/faults/fault.js';
import { survivableKinds } from '../../../../sim/faults/faults.js';
import { type LoadItem, type Schedule, sessionClientsFrom } from '../../../../sim/schedule.js';
import { quietPeriodMs } from '../../../laws/quietPeriod.js';
import { isSketchedKind } from '../../../search/faultGenerators.js';
import {
  commandsAt,
  fastTimeouts,
  faultAt,
  snapshotsOnly,
} from '../../../search/scheduleBuilders.js';
import { aimedFaults, anyServer, faultsOf } from './aimedFaults.js';
import type { OperationName } from './phases.js';

/** By this time, in ms, the first leader has usually committed an entry. */
const readyMs = 75;
/** The requests and the aimed faults start within this time after the operation, in ms. */
const activeMs = 70;

/** Heartbeats are most of the cost of idle time, so they are nearly as rare as is allowed. */
const timeouts = { ...fastTimeouts, heartbeatMs: 18 };

/** The part of a schedule that begins an operation at the time `at`. */
interface Opening
  extends Pick<Schedule<number>, 'servers' | 'founders' | 'windows' | 'load' | 'settings'> {
  readonly at: number;
}

const numbersBelow = (count: number): number[] => [...Array(count).keys()];

const clusterSize = fc.constantFrom(3, 3, 3, 3, 4, 5);

const changes: fc.Arbitrary<Opening> = fc
  .record({
    founders: fc.constantFrom(3, 3, 3, 2, 1, 4),
    counts: fc.constantFrom([1, 0], [0, 1], [1, 1], [0, 2], [2, 2], [2, 0]),
    first: fc.nat(3),
  })
  .filter(({ founders, counts: [joining, leaving] }) => leaving < founders + joining)
  .map(({ founders, counts: [joining, leaving], first }) => {
    const servers = founders + joining;
    const to = numbersBelow(servers).filter(
      (n) => n >= founders || (n + first) % founders >= leaving,
    );
    const windows = [faultAt(readyMs, activeMs, { kind: 'change', to })];
    return { at: readyMs, servers, founders, windows, load: [] };
  });

const transfers: fc.Arbitrary<Opening> = clusterSize.map((servers) => {
  const at = readyMs + 5;
  return {
    at,
    servers,
    windows: [faultAt(at, 1, { kind: 'transfer', server: 'leader' })],
    load: [],
  };
});

/** A server misses entries that the others compact. A former leader also has entries to discard. */
const installations: fc.Arbitrary<Opening> = fc
  .tuple(
    clusterSize,
    fc.constantFrom<FaultWindow>(
      faultAt(readyMs, 20, { kind: 'kill', server: 'follower' }),
      faultAt(readyMs, 20, { kind: 'isolate', server: 'follower' }),
      faultAt(readyMs, 90, { kind: 'isolate', server: 'leader' }),
    ),
  )
  .map(([servers, absence]) => {
    const at = readyMs + absence.dur;
    const load = commandsAt(readyMs + 1, readyMs + 1, readyMs + 1, readyMs + 1, at - 10);
    return { at, servers, windows: [absence], load, settings: snapshotsOnly };
  });

/** A second operation is a fault for the first. */
const secondOperation = fc.oneof(
  fc.constant<Fault>({ kind: 'transfer', server: 'leader' }),
  fc.subarray(numbersBelow(5), { minLength: 2 }).map((to): Fault => ({ kind: 'change', to })),
);

const unsketchedFault = fc.oneof(
  fc.record({ kind: fc.constantFrom('longEntry', 'damageSnapshot', 'rejoin'), server: anyServer }),
  fc.record({
    kind: fc.constant('reconfigure'),
    server: anyServer,
    electionTimeoutMs: fc.constantFrom(28, 60),
    // The simulator lets only reconfigured servers wait for leases that their own settings exclude.
    leaseReads: fc.constant(false),
  }),
);

const fault: fc.Arbitrary<Fault> = fc.oneof(
  {
    arbitrary: faultsOf(['crash', 'kill', 'isolate', 'partition', 'deafen', 'mute', 'pause']),
    weight: 4,
  },
  {
    arbitrary: faultsOf(['crashAll', 'stallDisk', 'slowLink', 'clog', 'replay', 'delay']),
    weight: 3,
  },
  { arbitrary: faultsOf(survivableKinds.filter(isSketchedKind)), weight: 3 },
  { arbitrary: secondOperation, weight: 2 },
  { arbitrary: unsketchedFault, weight: 1 },
);

/** The time of a request counts from the beginning of the operation. */
const request: fc.Arbitrary<LoadItem<number>> = fc
  .record({
    at: fc.oneof(fc.integer({ min: -4, max: 12 }), fc.nat(activeMs)),
    client: fc.constantFrom(0, 1, sessionClientsFrom),
    command: fc.option(fc.integer({ min: 1, max: 99 }), { freq: 3, nil: undefined }),
  })
  .map(({ command, ...read }) => (command === undefined ? read : { ...read, command }));

const swarmSettings = fc.record({
  leaseReads: fc.boolean(),
  thrifty: fc.constantFrom(false, false, true),
  entriesPerMessageMax: fc.constantFrom(1_024, 1),
  messagesInFlightMax: fc.constantFrom(64, 1),
  snapshotAfterEntries: fc.constantFrom(500_000, 500_000, 2, 4),
  trailingEntriesMax: fc.constantFrom(0, 2),
  chunkBytesMax: fc.constantFrom(1_024, 100),
});

function aimedRuns(
  operation: OperationName,
  openings: fc.Arbitrary<Opening>,
): fc.Arbitrary<Schedule<number>> {
  return fc
    .record({
      opening: openings,
      faults: aimedFaults(operation, {
        at: readyMs,
        fault,
        durationsMs: [1, 8, 30, 70, 110],
        skipsMax: 0,
      }),
      requests: fc.array(request, { maxLength: 10, size: 'max' }),
      settings: swarmSettings,
      slowDisksMs: fc.array(fc.constantFrom(0, 0, 3), { maxLength: 3 }),
      connectionSignals: fc.boolean(),
    })
    .map(({ opening: { at, ...opening }, faults, requests, settings, ...rest }) => {
      const load = [...opening.load, ...requests.map((it) => ({ ...it, at: at + it.at }))];
      const schedule = {
        founders: opening.servers,
        ...opening,
        ...rest,
        forMs: at + activeMs,
        segmentBytes: 2_048,
        settings: { ...timeouts, ...settings, ...opening.settings },
        windows: [...opening.windows, ...faults],
        load: load.sort((a, b) => a.at - b.at),
        deviations: [],
      };
      return { ...schedule, quietMs: quietPeriodMs(schedule) };
    });
}

export const aimedRaftRuns: fc.Arbitrary<Schedule<number>> = fc.oneof(
  aimedRuns('transfer', transfers),
  aimedRuns('change', changes),
  aimedRuns('installation', installations),
);
