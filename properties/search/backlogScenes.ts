/** Templates for long logs. */
import * as fc from 'fast-check';
import type { Deed, Target } from '../../sim/faults/fault.js';
import { type Asking, commandsOf, during, readsOf, type Scene, some } from './sceneParts.js';

/** Servers crash just when their log rotates to a new segment or deletes an old one. */
export function betweenSegments<C>(at: fc.Arbitrary<number>, { command }: Asking<C>) {
  const death = fc.record({
    kind: fc.constantFrom(...(['crash', 'crash', 'kill', 'stall'] as const)),
    when: fc.constantFrom<Deed>('turner', 'turner', 'remover', 'remover', 'snapshotter', 'writer'),
    afterMs: fc.integer({ min: 0, max: 300 }),
    dur: fc.integer({ min: 1, max: 80 }),
  });
  return fc
    .record({
      at,
      deaths: some(death, 3, 10),
      commands: some(command, 20, 60),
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
    .map(({ at, deaths, commands, everyMs, segmentRecordsMax, turns, ...settings }): Scene<C> => {
      let strikesMs = at;
      const windows = deaths.map(({ kind, when, afterMs, dur }) => {
        strikesMs += afterMs;
        return during(strikesMs, dur, { kind, server: when });
      });
      return {
        segmentBytes: 2_048,
        segmentRecordsMax,
        turns,
        settings,
        windows,
        load: commandsOf(at - 100, everyMs, commands),
      };
    });
}

/**
 * Many entries commit at once while servers apply only a few per tick. Meanwhile leaders fail, and
 * a follower that was isolated catches up through the log or a snapshot.
 */
export function longBacklog<C>(at: fc.Arbitrary<number>, { command, query }: Asking<C>) {
  return fc
    .record({
      at,
      awayMs: fc.integer({ min: 20, max: 400 }),
      troubles: some(trouble(), 0, 3),
      commands: some(command, 20, 60),
      queries: some(query, 5, 30),
      entriesPerTurnMax: fc.constantFrom(1, 1, 2, 5),
      restoredBytesPerTurnMax: fc.constantFrom(10, 100, 1_000),
      turnMs: fc.constantFrom(0.25, 1, 3, 8),
      snapshotAfterEntries: fc.constantFrom(500_000, 5, 20),
      trailingEntriesMax: fc.constantFrom(4_096, 0, 0),
    })
    .map(({ at, awayMs, troubles, commands, queries, ...rest }): Scene<C> => {
      const { snapshotAfterEntries, trailingEntriesMax, ...turns } = rest;
      return {
        turns,
        settings: { snapshotAfterEntries, trailingEntriesMax },
        windows: [
          during(at - 10, awayMs, { kind: 'isolate', server: 'upToDate' }),
          ...troubles.map(({ kind, server, afterMs, dur }) =>
            during(at + afterMs, dur, { kind, server }),
          ),
        ],
        load: [
          ...commandsOf(at, 0.5, commands.slice(10)),
          ...commandsOf(at + awayMs, 10, commands.slice(0, 10)),
          ...readsOf<C>(at + 5, 12, queries),
        ],
      };
    });
}

/** A fault that hits a server while it has a backlog of entries to apply. */
function trouble() {
  return fc.record({
    kind: fc.constantFrom(
      ...(['isolate', 'crash', 'kill', 'transfer', 'deafen', 'pause'] as const),
    ),
    server: fc.constantFrom<Target>('leader', 'leader', 'elected', 'upToDate', 'committer', 0),
    afterMs: fc.integer({ min: 0, max: 250 }),
    dur: fc.integer({ min: 10, max: 400 }),
  });
}
