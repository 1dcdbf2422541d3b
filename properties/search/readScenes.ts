/** Templates for reads. */
import * as fc from 'fast-check';
import type { Fault, Target } from '../../sim/faults/fault.js';
import {
  arrayOf,
  commandsOf,
  during,
  type FaultTemplate,
  type RequestGenerators,
  readsOf,
} from './sceneParts.js';

/** Leases that expire before the next heartbeat. */
const shortLeases = { leaseReads: true, clockDriftPercentMax: 85 };

/** Faults for a leader that is serving reads. Pauses are most likely, since they leave it stale. */
const leaderFaultKinds = [
  ...(['pause', 'pause', 'stall', 'isolate', 'mute', 'deafen', 'transfer'] as const),
];

/**
 * A returning follower receives a snapshot in chunks while clients read. Meanwhile the leader is
 * paused or cut off, or transfers leadership.
 */
export function snapshotWithReads<C>(
  at: fc.Arbitrary<number>,
  { command, query }: RequestGenerators<C>,
) {
  return fc
    .record({
      at,
      outageKind: fc.constantFrom(...(['isolate', 'crash', 'deafen'] as const)),
      follower: fc.constantFrom<Target>(0, 1, 2, 'upToDate', 'follower'),
      outageMs: fc.integer({ min: 60, max: 400 }),
      commands: arrayOf(command, 3, 12),
      queries: arrayOf(query, 20, 50),
      readingMs: fc.integer({ min: 300, max: 900 }),
      leaderFault: fc.constantFrom(...leaderFaultKinds),
      leaderFaultAfterMs: fc.integer({ min: 0, max: 500 }),
      leaderFaultMs: fc.integer({ min: 20, max: 500 }),
      diskDelayMs: fc.constantFrom(0, 5, 20),
      meanMs: fc.constantFrom(1, 8, 25),
      chunkBytesMax: fc.constantFrom(20, 50, 200),
      leases: fc.constantFrom({}, { leaseReads: true }, shortLeases),
    })
    .map(
      ({ at, follower, outageMs, commands, queries, diskDelayMs, ...rest }): FaultTemplate<C> => {
        const returnMs = at + outageMs;
        const { chunkBytesMax, leases, meanMs, leaderFault, leaderFaultAfterMs, leaderFaultMs } =
          rest;
        return {
          servers: 3,
          settings: { snapshotAfterEntries: 1, trailingEntriesMax: 0, chunkBytesMax, ...leases },
          windows: [
            during(at, outageMs, { kind: rest.outageKind, server: follower }),
            during(returnMs, 600, { kind: 'slowDisk', server: follower, extraMs: diskDelayMs }),
            during(returnMs, 600, { kind: 'latency', meanMs }),
            during(returnMs + leaderFaultAfterMs, leaderFaultMs, {
              kind: leaderFault,
              server: 'leader',
            }),
          ],
          load: [
            ...commandsOf(at + 5, Math.max(1, Math.floor(outageMs / commands.length)), commands),
            ...readsOf<C>(returnMs, rest.readingMs / queries.length, queries),
          ],
        };
      },
    );
}

/**
 * A leader that serves lease reads starts a transfer, which fails because TimeoutNow arrives late
 * or never. Clients keep reading, also after the transfer is aborted.
 */
export function abortedTransfer<C>(
  at: fc.Arbitrary<number>,
  { command, query }: RequestGenerators<C>,
) {
  return fc
    .record({
      at,
      blockingFault: timeoutNowBlocker(),
      beforeMs: fc.nat(40),
      extraMs: fc.integer({ min: 20, max: 400 }),
      electionTimeoutMaxMs: fc.constantFrom(210, 210, 300, 400),
      commands: arrayOf(command, 0, 16),
      queries: arrayOf(query, 10, 50),
      laterMs: fc.integer({ min: 200, max: 900 }),
      laterFault: fc.constantFrom(...(['isolate', 'mute', 'deafen', 'transfer'] as const)),
    })
    .map(
      ({ at, blockingFault, beforeMs, extraMs, commands, queries, ...rest }): FaultTemplate<C> => {
        // The leader aborts the transfer after `electionTimeoutMaxMs`.
        const { electionTimeoutMaxMs, laterMs, laterFault } = rest;
        const blockedMs = beforeMs + electionTimeoutMaxMs + extraMs;
        return {
          servers: 3,
          settings: { leaseReads: true, electionTimeoutMaxMs },
          windows: [
            during(at - beforeMs, blockedMs, blockingFault),
            during(at, 1, { kind: 'transfer', server: 'leader' }),
            during(at + laterMs, 400, { kind: laterFault, server: 'leader' }),
          ],
          load: [
            // These commands leave the successor behind at the moment when it is chosen.
            ...commandsOf(at - 1, 0.25, commands.slice(0, 4)),
            ...commandsOf(at + 50, Math.floor(1_200 / commands.length), commands.slice(4)),
            ...readsOf<C>(at + 100, Math.floor(1_200 / queries.length), queries),
          ],
        };
      },
    );
}

/** Generates a fault that keeps TimeoutNow from reaching the successor. */
function timeoutNowBlocker(): fc.Arbitrary<Fault> {
  const lost: Fault = { kind: 'lossOf', type: 'TimeoutNowRequest', percent: 100 };
  return fc.oneof(
    fc.constant(lost),
    fc.constant(lost),
    fc.record({
      kind: fc.constantFrom(...(['deafen', 'isolate', 'pause', 'clog', 'stallDisk'] as const)),
      server: fc.constant<Target>('upToDate'),
    }),
    fc.record({
      kind: fc.constant('slowLink' as const),
      server: fc.constant<Target>('leader'),
      to: fc.constantFrom(0, 0, 1),
      extraMs: fc.integer({ min: 200, max: 900 }),
    }),
  );
}
