/**
 * The fast-check generator of schedules: faults, client requests and settings. Each fault has an
 * absolute start time and ends by itself, and nothing fails unless the schedule says so. Shrinking
 * can therefore remove any part of a schedule without shifting the rest.
 */
import * as fc from 'fast-check';
import type { WalLimits } from '../../actors/store/wal/walLimits.js';
import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { ClientSettings } from '../../machines/client/clientContext.js';
import type { Settings } from '../../machines/state/settings.js';
import type { Fault, FaultKind, FaultWindow } from '../../sim/faults/fault.js';
import { faultRules, survivableKinds } from '../../sim/faults/faults.js';
import { type LoadItem, type Schedule, sessionClientsFrom } from '../../sim/schedule.js';
import { permanentFaultMs, quietPeriodMs } from '../laws/quietPeriod.js';
import type { ArbitraryLike } from './arbitraryLike.js';
import { withCriticalMoments } from './criticalMoments.js';
import { arbitraryChain, type FaultChain } from './faultChains.js';
import {
  arbitrarySketch,
  arbitraryTime,
  type FaultSketch,
  faultOf,
  faultWindow,
  isSketchedKind,
  type SketchedKind,
} from './faultGenerators.js';
import { arbitraryTemplate, forMsDefault, scheduleFromTemplate } from './faultTemplates.js';
import { withMemberChanges } from './memberChanges.js';
import { fastTimeouts } from './scheduleBuilders.js';
import { withSnapshotDamage } from './snapshotDamage.js';

export interface ScheduleOptions<C = number> {
  /**
   * The cluster size, or the sizes to choose from. By default, most clusters have 3 or 5 servers. A
   * bug that counts a vote twice shows only with 5 servers, never with 3.
   */
  readonly servers?: number | readonly number[];
  /** The allowed fault kinds. Each run enables a random subset of them. */
  readonly faults?: readonly FaultKind[];
  /** Length of a run, in virtual ms (default 4,000). */
  readonly forMs?: number;
  /** Maximum number of fault windows (default 24). */
  readonly windowsMax?: number;
  /** Maximum number of requests (default 60). */
  readonly loadMax?: number;
  /** Generates the clients' commands (default: numbers to add). */
  readonly command?: ArbitraryLike<C>;
  /** Generates the clients' queries (default: undefined, which reads the whole state). */
  readonly query?: ArbitraryLike<unknown>;
}

/** A generator of schedules for a campaign. */
export type Schedules<C = number> = ArbitraryLike<Schedule<C>>;

/** Returns a generator that always produces `schedule`. */
export function always<C>(schedule: Schedule<C>): Schedules<C> {
  return fc.constant(schedule);
}

/** The default fault kinds. Every invariant must hold under these faults. */
export const faultKinds: readonly FaultKind[] = survivableKinds;

/** The faults that destroy durable state. Most runs have none, so that a quorum survives. */
const destructiveKinds: ReadonlySet<FaultKind> = new Set(
  faultKinds.filter((kind) => faultRules[kind].destroysStateOf !== undefined),
);

/** Cluster sizes. The common ones are repeated, so that they are drawn more often. */
const clusterSizes = [3, 3, 3, 3, 5, 5, 5, 5, 1, 2, 4, 6, 7] as const;

/** The faults that may last forever. The cluster must make progress despite them. */
const permanentKinds = [
  ...(['deafen', 'mute', 'isolate', 'flap', 'clog', 'slowLink', 'bridge', 'ring'] as const),
  ...(['crash', 'kill', 'pause', 'impatient', 'drift', 'strobe'] as const),
  ...(['stallDisk', 'fullDisk', 'failSync', 'failWrite', 'failRead'] as const),
  ...(['duplication', 'replay', 'wipe', 'bitRot', 'loseFile'] as const),
];

function permanentFault(): fc.Arbitrary<Fault> {
  const parameters = fc.record({
    kind: fc.constantFrom(...permanentKinds),
    server: fc.constantFrom(...(['leader', 0, 1, 2] as const)),
    percent: fc.constantFrom(10, 50),
    ms: fc.constantFrom(20, 300),
  });
  return parameters.map(({ kind, ...rest }) => faultOf(kind, { ...rest, side: [0] }));
}

/** The faults in the Raft paper's figures: partitions, crashes and pauses. */
const classicKinds: readonly FaultKind[] = [
  ...(['isolate', 'crash', 'partition', 'deafen', 'mute', 'pause'] as const),
];

/**
 * Picks the fault kinds for one run. Usually only a few are picked, because with many kinds at once
 * the cluster makes too little progress to reach interesting states.
 */
function arbitraryKinds(allowedKinds: readonly FaultKind[]): fc.Arbitrary<readonly SketchedKind[]> {
  const faults = allowedKinds.filter(isSketchedKind);
  if (faults.length === 0) return fc.constant([]);
  const nonDestructive = faults.filter((kind) => !destructiveKinds.has(kind));
  const allowedClassic = faults.filter((kind) => classicKinds.includes(kind));
  const subsetOf = (kinds: readonly SketchedKind[], minLength: number, maxLength: number) =>
    fc.subarray([...kinds], { minLength, maxLength: Math.min(maxLength, kinds.length) });
  const preferredKinds = nonDestructive.length === 0 ? faults : nonDestructive;
  const fewKinds =
    allowedClassic.length === 0 ? subsetOf(preferredKinds, 1, 3) : subsetOf(allowedClassic, 1, 2);
  return fc.oneof(
    { arbitrary: fewKinds, weight: 2 },
    {
      arbitrary: fc
        .tuple(fewKinds, subsetOf(preferredKinds, 0, 3))
        .map(([base, extra]) => [...base, ...extra]),
      weight: 3,
    },
    { arbitrary: subsetOf(preferredKinds, 1, preferredKinds.length), weight: 1 },
    { arbitrary: subsetOf(faults, 1, 5), weight: 2 },
  );
}

/** The randomly drawn parts of a schedule, before they are turned into concrete faults. */
interface ScheduleDraft<C> {
  readonly kinds: readonly SketchedKind[];
  readonly windows: readonly FaultSketch[];
  readonly chains: readonly FaultChain<C>[];
  readonly load: readonly LoadItem<C>[];
  readonly lasting: Fault | null;
  readonly isHarsh: boolean;
}

export const knownScheduleOptions: KnownOptions<ScheduleOptions<any>> = {
  servers: true,
  faults: true,
  forMs: true,
  windowsMax: true,
  loadMax: true,
  command: true,
  query: true,
};

/** Returns a generator of schedules. Throws a TypeError for an unknown fault kind. */
export function schedules<C = number>(options: ScheduleOptions<C> = {}): Schedules<C> {
  assertKnownOptions('schedules', options, knownScheduleOptions);
  const { faults = faultKinds, forMs = forMsDefault, servers: requestedServers } = options;
  assertKinds(faults);
  const template = fc.oneof(
    { arbitrary: fc.constant(undefined), weight: 3 },
    { arbitrary: arbitraryTemplate(options), weight: 1 },
  );
  const baseSchedules = fc
    .tuple(randomSchedule(options), template)
    .map(([base, template]) =>
      template === undefined ? base : scheduleFromTemplate(template, base, options),
    );
  const hasFixedSize = requestedServers !== undefined;
  const withChanges = withMemberChanges(baseSchedules, { faults, hasFixedSize, forMs });
  return withCriticalMoments(withSnapshotDamage(withChanges, faults), { ...options, faults });
}

/** Generates a schedule of random faults, without a template. */
function randomSchedule<C>(options: ScheduleOptions<C>): Schedules<C> {
  const { servers = clusterSizes, faults = faultKinds, forMs = forMsDefault } = options;
  return fc
    .record({
      servers: fc.constantFrom(...[servers].flat()),
      kinds: fc.noShrink(arbitraryKinds(faults)),
      content: faultsAndLoad(options, forMs),
      settings: swarmSettings(),
      lasting: fc.option(permanentFault(), { freq: 2 }),
      isHarsh: fc.nat(11).map((drawn) => drawn === 0),
      slowDisksMs: fc.array(fc.constantFrom(0, 0, 5, 30), { maxLength: 5 }),
      segmentBytes: fc.constantFrom(256 * 1_024, 2_048, 8_192),
      sessionsMax: fc.constantFrom(4_096, 4_096, 4_096, 1, 2),
      clients: fc.option(fc.constantFrom(...clientVariants), { freq: 2 }),
      stops: fc.array(clientStop(forMs), {
        maxLength: Math.min(2, options.loadMax ?? 2),
        size: 'max',
      }),
      // These fields must stay last. Moving them would change the schedule that each seed produces.
      fewRecords: fc.nat(11).map((drawn) => tinySegmentLimits[11 - drawn] ?? {}),
      areAllSlow: fc.nat(11).map((drawn) => drawn === 11),
    })
    .map(({ kinds, content, lasting, isHarsh, clients, stops, ...drawn }) => {
      const { fewRecords, areAllSlow, ...others } = drawn;
      const rest = { ...others, ...fewRecords, ...(areAllSlow && slowDisks(others.servers)) };
      const isPermanentAllowed =
        lasting !== null && rest.servers >= 3 && faults.includes(lasting.kind);
      const draft: ScheduleDraft<C> = {
        kinds,
        ...content,
        lasting: isPermanentAllowed ? lasting : null,
        isHarsh,
      };
      const finalSettings = isHarsh
        ? { ...rest.settings, ...fastTimeouts, ...stressSettings }
        : rest.settings;
      return {
        ...rest,
        settings: finalSettings,
        forMs,
        quietMs: quietPeriodMs({ ...rest, settings: finalSettings }),
        windows: windowsOf(draft, forMs, faults).sort((a, b) => a.at - b.at),
        load: [...content.load, ...content.chains.flatMap((chain) => chain.load), ...stops].sort(
          (a, b) => a.at - b.at,
        ),
        deviations: [],
        ...(clients !== null && { clients }),
      };
    });
}

/** Makes every disk so slow that saving a vote takes about one election timeout. */
function slowDisks(servers: number): Pick<Schedule, 'slowDisksMs'> {
  return { slowDisksMs: Array.from({ length: servers }, () => 250) };
}

function assertKinds(kinds: readonly string[]): void {
  const knownKinds = Object.keys(faultRules);
  const unknownKind = kinds.find((kind) => !knownKinds.includes(kind));
  if (unknownKind === undefined) return;
  throw new TypeError(
    `unknown fault kind "${unknownKind}"; the kinds are ${knownKinds.join(', ')}`,
  );
}

/**
 * Generates a run's faults and client requests. Some runs get many independent faults. The others
 * get a few, plus one or two chains of faults that are timed relative to each other.
 */
function faultsAndLoad<C>(options: ScheduleOptions<C>, forMs: number) {
  const { windowsMax = 24, loadMax = 60, query = fc.constant(undefined) } = options;
  const command = options.command ?? (fc.nat(1_000) as fc.Arbitrary<unknown> as fc.Arbitrary<C>);
  const chain = arbitraryChain(forMs, command, query);
  const arbitraryContent = (windows: number, chains: fc.Arbitrary<FaultChain<C>[]>, load: number) =>
    fc.record({
      windows: fc.array(arbitrarySketch(forMs), { maxLength: windows, size: 'max' }),
      chains,
      load: fc.array(clientRequest(forMs, command, query), { maxLength: load, size: 'max' }),
    });
  const oneOrTwoChains = fc.array(chain, { minLength: 1, maxLength: 2 });
  return fc.oneof(
    { arbitrary: arbitraryContent(windowsMax, fc.constant([]), loadMax), weight: 2 },
    {
      arbitrary: arbitraryContent(
        Math.ceil(windowsMax / 8),
        oneOrTwoChains,
        Math.ceil(loadMax / 6),
      ),
      weight: 3,
    },
  );
}

function windowsOf<C>(
  { windows, chains, kinds, lasting, isHarsh }: ScheduleDraft<C>,
  forMs: number,
  faults: readonly FaultKind[],
): FaultWindow[] {
  const sketches = [...windows, ...chains.flatMap(({ links }) => links)];
  return [
    ...(kinds.length === 0 ? [] : sketches.map((sketch) => faultWindow(sketch, kinds))),
    ...(isHarsh ? stressWindows(forMs).filter(({ fault }) => faults.includes(fault.kind)) : []),
    ...(lasting === null ? [] : [{ at: forMs, dur: permanentFaultMs, fault: lasting }]),
  ];
}

/** The faults of a stress run: constant reordering and replay, and many leadership transfers. */
function stressWindows(forMs: number): FaultWindow[] {
  const transfers = Array.from({ length: Math.floor(forMs / 250) }, (_, n) => ({
    at: 250 * (n + 1),
    dur: 1,
    fault: { kind: 'transfer', server: 'leader' } as const,
  }));
  return [
    { at: 0, dur: forMs, fault: { kind: 'delay', percent: 40, maxMs: 30 } },
    { at: 0, dur: forMs, fault: { kind: 'replay', percent: 20, maxMs: 300 } },
    ...transfers,
  ];
}

/** The settings of a stress run: followers catch up only by snapshots, in tiny chunks. */
const stressSettings: Partial<Settings> = {
  snapshotAfterEntries: 1,
  trailingEntriesMax: 0,
  chunkBytesMax: 50,
};

/** Client settings to test: few requests in flight, a short retry timeout, or a short session. */
const clientVariants: readonly Partial<ClientSettings>[] = [
  { requestsInFlightMax: 1 },
  { unansweredMax: 2 },
  { patienceMs: 60 },
  { sessionUnusedMs: 100 },
];

/** Limits of one or three records per segment, so that the log constantly rotates. */
const tinySegmentLimits: readonly WalLimits[] = [
  { segmentBytes: 2_048, segmentRecordsMax: 1 },
  { segmentBytes: 2_048, segmentRecordsMax: 1 },
  { segmentBytes: 2_048, segmentRecordsMax: 3 },
];

/** Generates the shutdown of a client that has a session. */
function clientStop(forMs: number): fc.Arbitrary<{ at: number; client: number; stop: true }> {
  return fc.record({
    at: arbitraryTime(forMs),
    client: fc.integer({ min: sessionClientsFrom, max: 9 }),
    stop: fc.constant(true as const),
  });
}

function clientRequest<C>(
  forMs: number,
  command: fc.Arbitrary<C>,
  query: fc.Arbitrary<unknown>,
): fc.Arbitrary<LoadItem<C>> {
  const timeAndClient = { at: arbitraryTime(forMs), client: fc.nat(9) };
  const abortAfterMs = fc.option(fc.integer({ min: 1, max: 400 }), { freq: 8 });
  const item = fc.oneof(
    { arbitrary: fc.record({ ...timeAndClient, abortAfterMs, command }), weight: 3 },
    { arbitrary: fc.record({ ...timeAndClient, abortAfterMs, query }), weight: 1 },
  );
  return item.map(({ abortAfterMs, ...rest }) => {
    const request =
      'query' in rest && rest.query === undefined ? { at: rest.at, client: rest.client } : rest;
    return abortAfterMs === null ? request : { ...request, abortAfterMs };
  });
}

/**
 * Generates random protocol settings for each run (swarm testing). Few runs get the production
 * values. Most have one entry per message, one message in flight, frequent snapshots, tiny chunks,
 * or a narrow election timeout range.
 */
function swarmSettings(): fc.Arbitrary<Partial<Settings>> {
  return fc
    .record({
      entriesPerMessageMax: fc.constantFrom(1_024, 1, 2),
      messagesInFlightMax: fc.constantFrom(64, 1, 3),
      electionTimeoutMaxMs: fc.constantFrom(400, 210),
      snapshotAfterEntries: fc.constantFrom(500_000, 1, 5, 20),
      trailingEntriesMax: fc.constantFrom(4_096, 0, 3),
      chunkBytesMax: fc.constantFrom(128 * 1_024, 50, 200),
      bytesPerMessageMax: fc.constantFrom(256 * 1_024, 1),
      uncommittedBytesMax: fc.constantFrom(64 * 1_024 * 1_024, 64 * 1_024 * 1_024, 8),
      leaseReads: fc.boolean(),
      hasFastTimeouts: fc.boolean(),
    })
    .map(({ hasFastTimeouts, electionTimeoutMaxMs, ...rest }) => ({
      ...rest,
      ...(hasFastTimeouts ? fastTimeouts : { electionTimeoutMaxMs }),
    }));
}
