/** Templates for long logs. */
import * as fc from 'fast-check';
import type { Deed, Target } from '../../sim/faults/fault.js';
import {
  arrayOf,
  commandsOf,
  during,
  type FaultTemplate,
  type RequestGenerators,
  readsOf,
} from './sceneParts.js';

/** Servers crash just when their log rotates to a new segment or deletes an old one. */
export function crashesAtRotation<C>(at: fc.Arbitrary<number>, { command }: RequestGenerators<C>) {
  const crash = fc.record({
    kind: fc.constantFrom(...(['crash', 'crash', 'kill', 'stall'] as const)),
    when: fc.constantFrom<Deed>('turner', 'turner', 'remover', 'remover', 'snapshotter', 'writer'),
    afterMs: fc.integer({ min: 0, max: 300 }),
    dur: fc.integer({ min: 1, max: 80 }),
  });
  return fc
    .record({
      at,
      crashes: arrayOf(crash, 3, 10),
      commands: arrayOf(command, 20, 60),
      everyMs: fc.integer({ min: 1, max: 30 }),
      segmentRecordsMax: fc.constantFrom(1, 2, 3, 5, 8, undefined),
      snapshotAfterEntries: fc.constantFrom(1, 2, 5, 10),
      trailingEntriesMax: fc.constantFrom(0, 0, 3),
      turns: fc.constantFrom(
        undefined,
        { entriesPerTurnMax: 1 },
        { entriesPerTurnMax: 3, turnMs: 2 },
      ),
    })
    .map(
      ({
        at,
        crashes,
        commands,
        everyMs,
        segmentRecordsMax,
        turns,
        ...settings
      }): FaultTemplate<C> => {
        let crashAtMs = at;
        const windows = crashes.map(({ kind, when, afterMs, dur }) => {
          crashAtMs += afterMs;
          return during(crashAtMs, dur, { kind, server: when });
        });
        return {
          segmentBytes: 2_048,
          segmentRecordsMax,
          turns,
          settings,
          windows,
          load: commandsOf(at - 100, everyMs, commands),
        };
      },
    );
}

/**
 * Many entries commit at once while servers apply only a few per tick. Meanwhile leaders fail, and
 * a follower that was isolated catches up through the log or a snapshot.
 */
export function longBacklog<C>(at: fc.Arbitrary<number>, { command, query }: RequestGenerators<C>) {
  return fc
    .record({
      at,
      isolatedMs: fc.integer({ min: 20, max: 400 }),
      faults: arrayOf(backlogFault(), 0, 3),
      commands: arrayOf(command, 20, 60),
      queries: arrayOf(query, 5, 30),
      entriesPerTurnMax: fc.constantFrom(1, 1, 2, 5),
      restoredBytesPerTurnMax: fc.constantFrom(10, 100, 1_000),
      turnMs: fc.constantFrom(0.25, 1, 3, 8),
      snapshotAfterEntries: fc.constantFrom(500_000, 5, 20),
      trailingEntriesMax: fc.constantFrom(4_096, 0, 0),
    })
    .map(({ at, isolatedMs, faults, commands, queries, ...rest }): FaultTemplate<C> => {
      const { snapshotAfterEntries, trailingEntriesMax, ...turns } = rest;
      return {
        turns,
        settings: { snapshotAfterEntries, trailingEntriesMax },
        windows: [
          during(at - 10, isolatedMs, { kind: 'isolate', server: 'upToDate' }),
          ...faults.map(({ kind, server, afterMs, dur }) =>
            during(at + afterMs, dur, { kind, server }),
          ),
        ],
        load: [
          ...commandsOf(at, 0.5, commands.slice(10)),
          ...commandsOf(at + isolatedMs, 10, commands.slice(0, 10)),
          ...readsOf<C>(at + 5, 12, queries),
        ],
      };
    });
}

/** A fault that hits a server while it has a backlog of entries to apply. */
function backlogFault() {
  return fc.record({
    kind: fc.constantFrom(
      ...(['isolate', 'crash', 'kill', 'transfer', 'deafen', 'pause'] as const),
    ),
    server: fc.constantFrom<Target>('leader', 'leader', 'elected', 'upToDate', 'committer', 0),
    afterMs: fc.integer({ min: 0, max: 250 }),
    dur: fc.integer({ min: 10, max: 400 }),
  });
}
