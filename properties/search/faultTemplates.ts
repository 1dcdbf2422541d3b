/**
 * A fault template is a combination of faults that independent random timing rarely produces. Each
 * template includes the settings and load that its faults need. A run uses at most one template.
 * Times, targets and durations are random, and shrinking can remove any part.
 */
import * as fc from 'fast-check';
import type { Deed, Fault, FaultKind, Target } from '../../sim/faults/fault.js';
import type { LoadItem, Schedule } from '../../sim/schedule.js';
import { quietPeriodMs } from '../laws/quietPeriod.js';
import { faultAt } from './scheduleBuilders.js';
import { targetedSchedules } from './targetedSchedules.js';

/** Settings with which a leader's lease expires before its next heartbeat. */
const shortLeases = { leaseReads: true, clockDriftPercentMax: 85 };

/** The kinds of fault to inject into a leader. Most are pauses, which can make its reads stale. */
const leaderFaultKinds = [
  ...(['pause', 'pause', 'stall', 'isolate', 'mute', 'deafen', 'transfer'] as const),
];

/** While clients read, a follower receives a snapshot and the leader pauses or is replaced. */
function snapshotWithReads<C>(at: fc.Arbitrary<number>, { command, query }: RequestGenerators<C>) {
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
            faultAt(at, outageMs, { kind: rest.outageKind, server: follower }),
            faultAt(returnMs, 600, { kind: 'slowDisk', server: follower, extraMs: diskDelayMs }),
            faultAt(returnMs, 600, { kind: 'latency', meanMs }),
            faultAt(returnMs + leaderFaultAfterMs, leaderFaultMs, {
              kind: leaderFault,
              server: 'leader',
            }),
          ],
          load: [
            ...commandLoad(at + 5, Math.max(1, Math.floor(outageMs / commands.length)), commands),
            ...readLoad<C>(returnMs, rest.readingMs / queries.length, queries),
          ],
        };
      },
    );
}

/**
 * A leader that serves lease reads starts a leadership transfer. The transfer fails because
 * TimeoutNow arrives late or never. Clients keep reading, even after the transfer is aborted.
 */
function abortedTransfer<C>(at: fc.Arbitrary<number>, { command, query }: RequestGenerators<C>) {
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
            faultAt(at - beforeMs, blockedMs, blockingFault),
            faultAt(at, 1, { kind: 'transfer', server: 'leader' }),
            faultAt(at + laterMs, 400, { kind: laterFault, server: 'leader' }),
          ],
          load: [
            // Send commands just before the transfer, so that the target's log lags behind.
            ...commandLoad(at - 1, 0.25, commands.slice(0, 4)),
            ...commandLoad(at + 50, Math.floor(1_200 / commands.length), commands.slice(4)),
            ...readLoad<C>(at + 100, Math.floor(1_200 / queries.length), queries),
          ],
        };
      },
    );
}

/** Generates a fault that keeps TimeoutNow from reaching the successor. */
function timeoutNowBlocker(): fc.Arbitrary<Fault> {
  const dropTimeoutNow: Fault = { kind: 'lossOf', type: 'TimeoutNowRequest', percent: 100 };
  return fc.oneof(
    fc.constant(dropTimeoutNow),
    fc.constant(dropTimeoutNow),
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

/** Default length of a run, in virtual ms. */
export const forMsDefault = 4_000;

/** The subset of `ScheduleOptions` that applies to schedules built from a fault template. */
export interface TemplateOptions<C> {
  readonly command?: fc.Arbitrary<C>;
  readonly query?: fc.Arbitrary<unknown>;
  readonly faults?: readonly FaultKind[];
  readonly servers?: number | readonly number[];
  readonly forMs?: number;
  readonly windowsMax?: number;
  readonly loadMax?: number;
}

/** Turns a template into a full schedule, without the parts that the options exclude. */
export function scheduleFromTemplate<C>(
  template: FaultTemplate<C>,
  { servers, forMs }: Pick<Schedule<C>, 'servers' | 'forMs'>,
  { faults, servers: sizes, windowsMax, loadMax }: TemplateOptions<C>,
): Schedule<C> {
  const { windows, servers: templateServers = servers } = template;
  const isSizeAllowed = sizes === undefined || [sizes].flat().includes(templateServers);
  return {
    settings: {},
    slowDisksMs: [],
    ...template,
    forMs: Math.min(template.forMs ?? forMs, forMs),
    servers: isSizeAllowed ? templateServers : servers,
    quietMs: quietPeriodMs(template),
    windows: windows
      .filter(({ fault }) => faults?.includes(fault.kind) ?? true)
      .toSorted((a, b) => a.at - b.at)
      .slice(0, windowsMax),
    load: template.load.toSorted((a, b) => a.at - b.at).slice(0, loadMax),
    deviations: [],
  };
}

export function arbitraryTemplate<C>(options: TemplateOptions<C>): fc.Arbitrary<FaultTemplate<C>> {
  const { query = fc.constant(undefined), command, forMs = forMsDefault } = options;
  const numbers = fc.nat(1_000) as fc.Arbitrary<unknown> as fc.Arbitrary<C>;
  const generators = { query, command: command ?? numbers };
  const at = fc.integer({ min: 300, max: Math.max(301, forMs - 1_500) });
  return fc.oneof(
    { arbitrary: snapshotWithReads(at, generators), weight: 3 },
    { arbitrary: abortedTransfer(at, generators), weight: 3 },
    { arbitrary: crashesAtRotation(at, generators), weight: 3 },
    { arbitrary: longBacklog(at, generators), weight: 3 },
    // This template gets a higher weight, because it picks among many hand-written schedules.
    { arbitrary: targetedTemplate(command), weight: 4 },
  );
}

/** Picks one of the hand-written schedules, and replaces its commands with ones from `command`. */
function targetedTemplate<C>(command: fc.Arbitrary<C> | undefined): fc.Arbitrary<FaultTemplate<C>> {
  const schedule = fc.constantFrom(...Object.values(targetedSchedules)).map(clampFaults);
  if (command === undefined)
    return schedule as fc.Arbitrary<unknown> as fc.Arbitrary<FaultTemplate<C>>;
  return fc.record({ schedule, commands: arrayOf(command, 8, 8) }).map(({ schedule, commands }) => {
    const load = schedule.load.map((item, n) =>
      item.command === undefined ? item : { ...item, command: commands[n % commands.length]! },
    );
    return { ...schedule, load: load as LoadItem<C>[] };
  });
}

/** Ends all faults when the schedule ends, so that the cluster can make progress afterwards. */
function clampFaults(schedule: Schedule<number>): Schedule<number> {
  const { forMs } = schedule;
  const windows = schedule.windows.map((window) => ({
    ...window,
    dur: Math.min(window.dur, Math.max(0, forMs - window.at)),
  }));
  return { ...schedule, windows };
}

/** A partial schedule whose faults, load and settings are designed to work together. */
export type FaultTemplate<C> = Partial<Schedule<C>> & Pick<Schedule<C>, 'windows' | 'load'>;

interface RequestGenerators<C> {
  readonly command: fc.Arbitrary<C>;
  readonly query: fc.Arbitrary<unknown>;
}

/** Builds a load in which two clients take turns sending the given commands. */
export function commandLoad<C>(
  startMs: number,
  everyMs: number,
  commands: readonly C[],
): LoadItem<C>[] {
  return commands.map((command, n) => ({ at: startMs + n * everyMs, client: n % 2, command }));
}

/** Spreads the queries over five clients, so that some reach a deposed leader. */
export function readLoad<C>(
  startMs: number,
  everyMs: number,
  queries: readonly unknown[],
): LoadItem<C>[] {
  return queries.map((query, n) => {
    const item = { at: startMs + n * everyMs, client: n % 5 };
    return query === undefined ? item : { ...item, query };
  });
}

export function arrayOf<T>(
  element: fc.Arbitrary<T>,
  minLength: number,
  maxLength: number,
): fc.Arbitrary<T[]> {
  return fc.array(element, { minLength, maxLength, size: 'max' });
}

/** Generates crashes at the moment when a log starts or deletes a segment. */
function crashesAtRotation<C>(at: fc.Arbitrary<number>, { command }: RequestGenerators<C>) {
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
    .map(({ at, crashes, commands, everyMs, ...rest }): FaultTemplate<C> => {
      const { segmentRecordsMax, turns, ...settings } = rest;
      let crashAtMs = at;
      const windows = crashes.map(({ kind, when, afterMs, dur }) => {
        crashAtMs += afterMs;
        return faultAt(crashAtMs, dur, { kind, server: when });
      });
      return {
        segmentBytes: 2_048,
        segmentRecordsMax,
        turns,
        settings,
        windows,
        load: commandLoad(at - 100, everyMs, commands),
      };
    });
}

/**
 * Many entries commit at once while servers apply only a few per tick. Meanwhile leaders fail, and
 * a previously isolated follower catches up through the log or a snapshot.
 */
function longBacklog<C>(at: fc.Arbitrary<number>, { command, query }: RequestGenerators<C>) {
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
          faultAt(at - 10, isolatedMs, { kind: 'isolate', server: 'upToDate' }),
          ...faults.map(({ kind, server, afterMs, dur }) =>
            faultAt(at + afterMs, dur, { kind, server }),
          ),
        ],
        load: [
          ...commandLoad(at, 0.5, commands.slice(10)),
          ...commandLoad(at + isolatedMs, 10, commands.slice(0, 10)),
          ...readLoad<C>(at + 5, 12, queries),
        ],
      };
    });
}

/** Generates a fault that hits a server while it has a backlog of entries to apply. */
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
