/**
 * The fast-check generator of schedules: faults, client requests and settings. Fault windows use
 * absolute times and heal by themselves, and anything that is not listed is benign. So shrinking
 * can remove any part of a schedule without shifting the rest.
 */
import * as fc from 'fast-check';
import type { WalLimits } from '../../actors/store/wal/walLimits.js';
import type { ClientSettings } from '../../machines/client/clientContext.js';
import type { Settings } from '../../machines/settings.js';
import type { Fault, FaultKind, FaultWindow } from '../../sim/faults/fault.js';
import { faults as faultRules, survivable } from '../../sim/faults/faults.js';
import type { LoadItem, Schedule } from '../../sim/schedule.js';
import { lastingMs, quietMsOf } from '../laws/quietTime.js';
import { hasty } from './aimedWindows.js';
import { faultOf, faultWindow, type Sketch, type SketchedKind, sketch } from './faultSketches.js';
import { loadItem, stop } from './loadItem.js';
import { isSketched, withMemberChanges } from './memberChanges.js';
import { forMsDefault, sceneOf, staged } from './scenes.js';
import { type Story, storyOf } from './story.js';
import { swarmSettings } from './swarmSettings.js';

export interface ScheduleOptions<C = number> {
  /**
   * The cluster size, or the sizes to choose from. The default is mostly 3 and 5: three servers can
   * never expose a vote that is counted twice.
   */
  readonly servers?: number | readonly number[];
  /** The allowed fault kinds. Each run enables a random subset of them. */
  readonly faults?: readonly FaultKind[];
  /** Length of a run, in virtual ms (default 4,000). */
  readonly forMs?: number;
  /** Maximum number of fault windows (default 24) and of requests (default 60). */
  readonly windowsMax?: number;
  readonly loadMax?: number;
  /** Generates the clients' commands (default: numbers to add). */
  readonly command?: fc.Arbitrary<C>;
  /** Generates the clients' queries (default: undefined, which reads the whole state). */
  readonly query?: fc.Arbitrary<unknown>;
}

/** A generator of schedules for a campaign. */
export type Schedules<C = number> = fc.Arbitrary<Schedule<C>>;

/** Returns a generator that always produces `schedule`. */
export function always<C>(schedule: Schedule<C>): Schedules<C> {
  return fc.constant(schedule);
}

/** The default fault kinds: those under which every invariant must hold. */
export const faultKinds: readonly FaultKind[] = survivable;

/** Kinds that destroy durable state. Most runs have none, so that a quorum survives to the end. */
const destroying: ReadonlySet<FaultKind> = new Set(
  faultKinds.filter((kind) => faultRules[kind].ruins !== undefined),
);

/** Cluster sizes, weighted toward those used in practice. */
const sizes = [3, 3, 3, 3, 5, 5, 5, 5, 1, 2, 4, 6, 7] as const;

/** Kinds that may be permanent: the cluster must make progress while they are active. */
const lastingKinds = [
  ...(['deafen', 'mute', 'isolate', 'flap', 'clog', 'slowLink', 'bridge', 'ring'] as const),
  ...(['crash', 'kill', 'pause', 'impatient', 'drift', 'strobe'] as const),
  ...(['stallDisk', 'fullDisk', 'failSync', 'failWrite', 'failRead'] as const),
  ...(['duplication', 'replay', 'wipe', 'bitRot', 'loseFile'] as const),
];

/** Generates a permanent fault. */
function lastingFault(): fc.Arbitrary<Fault> {
  const sketched = fc.record({
    kind: fc.constantFrom(...lastingKinds),
    server: fc.constantFrom(...(['leader', 0, 1, 2] as const)),
    percent: fc.constantFrom(10, 50),
    ms: fc.constantFrom(20, 300),
  });
  return sketched.map(({ kind, ...rest }) => faultOf(kind, { ...rest, side: [0] }));
}

/** The faults in the Raft paper's figures: partitions, crashes and pauses. */
const classic: readonly FaultKind[] = [
  ...(['isolate', 'crash', 'partition', 'deafen', 'mute', 'pause'] as const),
];

/** Picks a run's fault kinds. Usually only a few, because many at once keep a run shallow. */
function kindsAmong(all: readonly FaultKind[]): fc.Arbitrary<readonly SketchedKind[]> {
  const faults = all.filter(isSketched);
  if (faults.length === 0) return fc.constant([]);
  const harmless = faults.filter((kind) => !destroying.has(kind));
  const plain = faults.filter((kind) => classic.includes(kind));
  const some = (kinds: readonly SketchedKind[], minLength: number, maxLength: number) =>
    fc.subarray([...kinds], { minLength, maxLength: Math.min(maxLength, kinds.length) });
  const mild = harmless.length === 0 ? faults : harmless;
  const few = plain.length === 0 ? some(mild, 1, 3) : some(plain, 1, 2);
  return fc.oneof(
    { arbitrary: few, weight: 2 },
    {
      arbitrary: fc.tuple(few, some(mild, 0, 3)).map(([one, other]) => [...one, ...other]),
      weight: 3,
    },
    { arbitrary: some(mild, 1, mild.length), weight: 1 },
    { arbitrary: some(faults, 1, 5), weight: 2 },
  );
}

/** The random parts of a run, before its sketches are turned into faults. */
interface Draft<C> {
  readonly kinds: readonly SketchedKind[];
  readonly windows: readonly Sketch[];
  readonly stories: readonly Story<C>[];
  readonly load: readonly LoadItem<C>[];
  readonly lasting: Fault | null;
  readonly isHarsh: boolean;
}

/** Returns a generator of schedules. Throws a TypeError for an unknown fault kind. */
export function schedules<C = number>(options: ScheduleOptions<C> = {}): Schedules<C> {
  const { faults = faultKinds, forMs = forMsDefault, servers: sized } = options;
  assertKinds(faults);
  const scene = fc.oneof(
    { arbitrary: fc.constant(undefined), weight: 3 },
    { arbitrary: sceneOf(options), weight: 1 },
  );
  const plain = fc
    .tuple(medley(options), scene)
    .map(([plain, scene]) => (scene === undefined ? plain : staged(scene, plain, options)));
  return withMemberChanges(plain, { faults, isSized: sized !== undefined, forMs });
}

/** Generates a schedule of random faults, without a template. */
function medley<C>(options: ScheduleOptions<C>): Schedules<C> {
  const { servers = sizes, faults = faultKinds, forMs = forMsDefault } = options;
  return fc
    .record({
      servers: fc.constantFrom(...[servers].flat()),
      kinds: fc.noShrink(kindsAmong(faults)),
      plot: plotOf(options, forMs),
      settings: swarmSettings(),
      lasting: fc.option(lastingFault(), { freq: 2 }),
      isHarsh: fc.nat(11).map((drawn) => drawn === 0),
      slowDisksMs: fc.array(fc.constantFrom(0, 0, 5, 30), { maxLength: 5 }),
      segmentBytes: fc.constantFrom(256 * 1_024, 2_048, 8_192),
      sessionsMax: fc.constantFrom(4_096, 4_096, 4_096, 1, 2),
      clients: fc.option(fc.constantFrom(...fewOrShort), { freq: 2 }),
      stops: fc.array(stop(forMs), { maxLength: Math.min(2, options.loadMax ?? 2), size: 'max' }),
      // Generated last: an earlier position would change the schedule that each seed produces.
      fewRecords: fc.nat(11).map((drawn) => fewRecords[11 - drawn] ?? {}),
      areAllSlow: fc.nat(11).map((drawn) => drawn === 11),
    })
    .map(({ kinds, plot, lasting, isHarsh, clients, stops, ...drawn }) => {
      const { fewRecords, areAllSlow, ...others } = drawn;
      const rest = { ...others, ...fewRecords, ...(areAllSlow && slowDisks(others.servers)) };
      const isOwed = lasting !== null && rest.servers >= 3 && faults.includes(lasting.kind);
      const draft: Draft<C> = { kinds, ...plot, lasting: isOwed ? lasting : null, isHarsh };
      const tuned = isHarsh ? { ...rest.settings, ...hasty, ...harsh } : rest.settings;
      return {
        ...rest,
        settings: tuned,
        forMs,
        quietMs: quietMsOf({ ...rest, settings: tuned }),
        windows: windowsOf(draft, forMs, faults).sort((a, b) => a.at - b.at),
        load: [...plot.load, ...plot.stories.flatMap((one) => one.load), ...stops].sort(
          (a, b) => a.at - b.at,
        ),
        deviations: [],
        ...(clients !== null && { clients }),
      };
    });
}

/** Disks so slow that saving a vote takes about one election timeout. */
function slowDisks(servers: number): Pick<Schedule, 'slowDisksMs'> {
  return { slowDisksMs: Array.from({ length: servers }, () => 250) };
}

function assertKinds(kinds: readonly string[]): void {
  const known = Object.keys(faultRules);
  const unknown = kinds.find((kind) => !known.includes(kind));
  if (unknown === undefined) return;
  throw new TypeError(`unknown fault kind "${unknown}"; the kinds are ${known.join(', ')}`);
}

/** Generates either many independent faults, or one or two fault chains and few other faults. */
function plotOf<C>(options: ScheduleOptions<C>, forMs: number) {
  const { windowsMax = 24, loadMax = 60, query = fc.constant(undefined) } = options;
  const command = options.command ?? (fc.nat(1_000) as fc.Arbitrary<unknown> as fc.Arbitrary<C>);
  const story = storyOf(forMs, command, query);
  const drawn = (windows: number, stories: fc.Arbitrary<Story<C>[]>, load: number) =>
    fc.record({
      windows: fc.array(sketch(forMs), { maxLength: windows, size: 'max' }),
      stories,
      load: fc.array(loadItem(forMs, command, query), { maxLength: load, size: 'max' }),
    });
  const some = fc.array(story, { minLength: 1, maxLength: 2 });
  return fc.oneof(
    { arbitrary: drawn(windowsMax, noStories<C>(), loadMax), weight: 2 },
    { arbitrary: drawn(Math.ceil(windowsMax / 8), some, Math.ceil(loadMax / 6)), weight: 3 },
  );
}

function noStories<C>(): fc.Arbitrary<Story<C>[]> {
  return fc.constant([]);
}

function windowsOf<C>(
  { windows, stories, kinds, lasting, isHarsh }: Draft<C>,
  forMs: number,
  faults: readonly FaultKind[],
): FaultWindow[] {
  const drawn = [...windows, ...stories.flatMap(({ acts }) => acts)];
  return [
    ...(kinds.length === 0 ? [] : drawn.map((one) => faultWindow(one, kinds))),
    ...(isHarsh ? harshWindows(forMs).filter(({ fault }) => faults.includes(fault.kind)) : []),
    ...(lasting === null ? [] : [{ at: forMs, dur: lastingMs, fault: lasting }]),
  ];
}

/** The faults of a harsh run: constant reordering and replay, and frequent leadership transfers. */
function harshWindows(forMs: number): FaultWindow[] {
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

/** In a harsh run, followers catch up only through snapshots, sent in tiny chunks. */
const harsh: Partial<Settings> = {
  snapshotAfterEntries: 1,
  trailingEntriesMax: 0,
  chunkBytesMax: 50,
};

/** Client variants: a small request window, a short retry timeout, or a short session lifetime. */
const fewOrShort: readonly Partial<ClientSettings>[] = [
  { requestsInFlightMax: 1 },
  { unansweredMax: 2 },
  { patienceMs: 60 },
  { sessionUnusedMs: 100 },
];

/** Segments of one or three records, so that the log rotates constantly. */
const fewRecords: readonly WalLimits[] = [
  { segmentBytes: 2_048, segmentRecordsMax: 1 },
  { segmentBytes: 2_048, segmentRecordsMax: 1 },
  { segmentBytes: 2_048, segmentRecordsMax: 3 },
];
