/** Templates for reads. */
import * as fc from 'fast-check';
import type { Fault, Target } from '../../sim/faults/fault.js';
import { type Asking, commandsOf, during, readsOf, type Scene, some } from './sceneParts.js';

/** Leases that expire before the next heartbeat. */
const shortLeases = { leaseReads: true, clockDriftPercentMax: 85 };

/** Faults for a leader that is serving reads. Pauses are most likely, since they leave it stale. */
const disturbances = [
  ...(['pause', 'pause', 'stall', 'isolate', 'mute', 'deafen', 'transfer'] as const),
];

/**
 * A returning follower receives a snapshot in chunks while clients read. Meanwhile the leader is
 * paused or cut off, or transfers leadership.
 */
export function snapshotWithReads<C>(at: fc.Arbitrary<number>, { command, query }: Asking<C>) {
  return fc
    .record({
      at,
      away: fc.constantFrom(...(['isolate', 'crash', 'deafen'] as const)),
      who: fc.constantFrom<Target>(0, 1, 2, 'upToDate', 'follower'),
      awayMs: fc.integer({ min: 60, max: 400 }),
      commands: some(command, 3, 12),
      queries: some(query, 20, 50),
      readingMs: fc.integer({ min: 300, max: 900 }),
      trouble: fc.constantFrom(...disturbances),
      troubleAfterMs: fc.integer({ min: 0, max: 500 }),
      troubleMs: fc.integer({ min: 20, max: 500 }),
      lateMs: fc.constantFrom(0, 5, 20),
      meanMs: fc.constantFrom(1, 8, 25),
      chunkBytesMax: fc.constantFrom(20, 50, 200),
      leases: fc.constantFrom({}, { leaseReads: true }, shortLeases),
    })
    .map(({ at, who, awayMs, commands, queries, lateMs, ...rest }): Scene<C> => {
      const backMs = at + awayMs;
      const { chunkBytesMax, leases, meanMs, trouble, troubleAfterMs, troubleMs } = rest;
      return {
        servers: 3,
        settings: { snapshotAfterEntries: 1, trailingEntriesMax: 0, chunkBytesMax, ...leases },
        windows: [
          during(at, awayMs, { kind: rest.away, server: who }),
          during(backMs, 600, { kind: 'slowDisk', server: who, extraMs: lateMs }),
          during(backMs, 600, { kind: 'latency', meanMs }),
          during(backMs + troubleAfterMs, troubleMs, { kind: trouble, server: 'leader' }),
        ],
        load: [
          ...commandsOf(at + 5, Math.max(1, Math.floor(awayMs / commands.length)), commands),
          ...readsOf<C>(backMs, rest.readingMs / queries.length, queries),
        ],
      };
    });
}

/**
 * A leader that serves lease reads starts a transfer, which fails because TimeoutNow arrives late
 * or never. Clients keep reading, also after the transfer is aborted.
 */
export function vainTransfer<C>(at: fc.Arbitrary<number>, { command, query }: Asking<C>) {
  return fc
    .record({
      at,
      unheard: unheardSuccessor(),
      beforeMs: fc.nat(40),
      moreMs: fc.integer({ min: 20, max: 400 }),
      electionTimeoutMaxMs: fc.constantFrom(210, 210, 300, 400),
      commands: some(command, 0, 16),
      queries: some(query, 10, 50),
      laterMs: fc.integer({ min: 200, max: 900 }),
      later: fc.constantFrom(...(['isolate', 'mute', 'deafen', 'transfer'] as const)),
    })
    .map(({ at, unheard, beforeMs, moreMs, commands, queries, ...rest }): Scene<C> => {
      // The leader aborts the transfer after `electionTimeoutMaxMs`.
      const { electionTimeoutMaxMs, laterMs, later } = rest;
      const unheardMs = beforeMs + electionTimeoutMaxMs + moreMs;
      return {
        servers: 3,
        settings: { leaseReads: true, electionTimeoutMaxMs },
        windows: [
          during(at - beforeMs, unheardMs, unheard),
          during(at, 1, { kind: 'transfer', server: 'leader' }),
          during(at + laterMs, 400, { kind: later, server: 'leader' }),
        ],
        load: [
          // These commands leave the successor behind at the moment when it is chosen.
          ...commandsOf(at - 1, 0.25, commands.slice(0, 4)),
          ...commandsOf(at + 50, Math.floor(1_200 / commands.length), commands.slice(4)),
          ...readsOf<C>(at + 100, Math.floor(1_200 / queries.length), queries),
        ],
      };
    });
}

/** Generates a fault that keeps TimeoutNow from reaching the successor. */
function unheardSuccessor(): fc.Arbitrary<Fault> {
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
