/**
 * Generates faults in two phases. First, a sketch is drawn: a set of random parameters that fit any
 * kind of fault. The sketch is turned into a concrete fault once the run's fault kinds are known.
 */
import * as fc from 'fast-check';
import type { MessageType } from '../../machines/state/messages.js';
import {
  type Fault,
  type FaultKind,
  type FaultWindow,
  type Target,
  targetOf,
} from '../../sim/faults/fault.js';
import { type Deed, isTrigger, triggerDescriptions } from '../../sim/faults/trigger.js';

/** Generates a start time in ms. Half fall just after a multiple of 250, so that faults overlap. */
export function arbitraryTime(forMs: number): fc.Arbitrary<number> {
  const quarterSecondAndOffset = fc.tuple(fc.nat(Math.floor(forMs / 250)), fc.nat(30));
  return fc.oneof(
    fc.nat(forMs),
    quarterSecondAndOffset.map(
      ([quarterCount, ms]) => 250 * quarterCount + ms,
      (at) => (typeof at === 'number' ? [Math.floor(at / 250), at % 250] : [0, 0]),
    ),
  );
}

/** The kinds that `memberChanges.ts`, `snapshotDamage.ts` and `criticalMoments.ts` generate. */
const unsketchedKinds = [
  'change',
  'rejoin',
  'damageSnapshot',
  'longEntry',
  'cpuLoad',
  'reconfigure',
] as const satisfies readonly FaultKind[];

export type SketchedKind = Exclude<FaultKind, (typeof unsketchedKinds)[number]>;

/** Whether faults of this kind are built from a `FaultSketch`, rather than by another generator. */
export function isSketchedKind(kind: FaultKind): kind is SketchedKind {
  return unsketchedKinds.every((other) => other !== kind);
}

/** Random parameters for building any kind of fault. `kind` indexes the list of enabled kinds. */
export interface FaultSketch {
  readonly at: number;
  readonly dur: number;
  readonly kind: number;
  readonly server: Target;
  readonly when: Deed | null;
  readonly side: readonly number[];
  readonly percent: number;
  readonly ms: number;
}

export function arbitrarySketch(forMs: number): fc.Arbitrary<FaultSketch> {
  return fc.record({
    at: arbitraryTime(forMs),
    dur: fc.oneof(fc.integer({ min: 1, max: 60 }), fc.integer({ min: 60, max: 600 })),
    kind: fc.nat(1_000),
    server: arbitraryTarget(),
    when: fc.option(arbitraryTrigger(), { freq: 6 }),
    side: fc.uniqueArray(fc.nat(6), { minLength: 1, maxLength: 3 }),
    percent: fc.integer({ min: 1, max: 60 }),
    ms: fc.integer({ min: 1, max: 300 }),
  });
}

/** Generates a fault's target: most likely the leader, or a server at a critical step. */
export function arbitraryTarget(): fc.Arbitrary<Target> {
  const otherTargets = ['upToDate', 'onlyUpToDate', 'follower', 'candidate'] as const;
  return fc.oneof(
    { arbitrary: fc.constant('leader' as const), weight: 3 },
    { arbitrary: arbitraryTrigger(), weight: 4 },
    { arbitrary: fc.constantFrom(...otherTargets), weight: 2 },
    { arbitrary: fc.nat(6), weight: 2 },
  );
}

function arbitraryTrigger(): fc.Arbitrary<Deed> {
  const triggers = Object.keys(triggerDescriptions) as Deed[];
  return fc.oneof(
    fc.constantFrom(...(['elected', 'committer', 'voter'] as const)),
    fc.constantFrom(...triggers),
  );
}

const replayDelayMaxMs = 2_000;

export function faultWindow(
  { at, dur, when, ...rest }: FaultSketch,
  kinds: readonly SketchedKind[],
): FaultWindow {
  const fault = faultOf(kinds[rest.kind % kinds.length]!, rest);
  const hasTrigger = when !== null && !isTrigger(targetOf(fault));
  return { at, ...(hasTrigger && { when }), dur, fault };
}

export function faultOf(
  kind: SketchedKind,
  parameters: Omit<FaultSketch, 'at' | 'dur' | 'when' | 'kind'>,
): Fault {
  const { server, side, percent, ms } = parameters;
  const everyMs = 1 + (ms % 20);
  switch (kind) {
    case 'partition':
      return { kind, side };
    case 'ring':
      return { kind };
    case 'loss':
    case 'duplication':
    case 'corruption':
    case 'lossOf':
    case 'replay':
    case 'delay':
      return messageFault(kind, percent, ms);
    case 'latency':
      return { kind, meanMs: everyMs };
    case 'throttle':
      return { kind, messages: everyMs };
    case 'slowLink':
      return { kind, server, to: percent % 7, extraMs: ms };
    case 'slowDisk':
      return { kind, server, extraMs: ms };
    case 'sluggish':
      return { kind, server, extraMs: everyMs };
    case 'flap':
    case 'crashLoop':
      return { kind, server, everyMs };
    case 'crashAll':
      return { kind, everyMs: (ms % 3) * everyMs };
    case 'clockJump':
      return { kind, server, ms: (ms - 150) * 60_000 };
    case 'strobe':
      return { kind, server, ms: (ms - 150) * 60_000, everyMs };
    case 'drift':
      return { kind, server, percent: (ms % 9) - 4 };
    default:
      return { kind, server };
  }
}

type MessageFaultKind = 'loss' | 'lossOf' | 'duplication' | 'replay' | 'corruption' | 'delay';

/** Builds a fault that hits a random percentage of messages. */
function messageFault(kind: MessageFaultKind, percent: number, ms: number): Fault {
  switch (kind) {
    case 'lossOf':
      return { kind, percent: Math.min(100, 2 * percent), type: messageTypes[ms % 9]! };
    case 'replay':
      return { kind, percent, maxMs: 1 + ((ms * 7) % replayDelayMaxMs) };
    case 'delay':
      return { kind, percent, maxMs: ms };
    default:
      return { kind, percent };
  }
}

const messageTypes: readonly MessageType[] = [
  'PreVoteRequest',
  'PreVoteResponse',
  'RequestVoteRequest',
  'RequestVoteResponse',
  'AppendEntriesRequest',
  'AppendEntriesResponse',
  'InstallSnapshotRequest',
  'InstallSnapshotResponse',
  'TimeoutNowRequest',
];
