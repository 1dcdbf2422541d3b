/**
 * Aimed runs. Many bugs need a rare operation and a fault at the same moment, which independent
 * times seldom give. An aimed run is short, begins one such operation, and has one to three faults.
 * Each fault waits for a phase of the operation, and starts within 30 ms of it.
 *
 * An aimed fault is a window of the schedule with the field `aim`, so it is saved, replayed and
 * shrunk like any other. This one crashes a follower 2 ms after it has got a snapshot's last chunk:
 *
 *     { at: 100, dur: 20, fault: { kind: 'crash', server: 'leader' },
 *       aim: { operation: 'installation', phase: 'lastChunk',
 *              skips: 0, delayMs: 2, isLocal: true } }
 *
 * Parts:
 * - `phases.ts`: the operations and their phases.
 * - `raftRuns.ts`, `layerRuns.ts`, `clusterRuns.ts`: the generators for three searches.
 * - `faultAimer.ts`: starts the faults during a run, and counts them.
 *
 * Limit: the phases of commands are read from JSON, so no run aims at a move of the store's keys.
 */
import * as fc from 'fast-check';
import type { Fault, FaultWindow, Target } from '../../../../sim/faults/fault.js';
import { faultOf, type SketchedKind } from '../../../search/faultGenerators.js';
import { type OperationName, phaseTests } from './phases.js';

export interface Aim {
  readonly operation: OperationName;
  readonly phase: string;
  /** How many occurrences of the phase pass first. They count from the window's time `at`. */
  readonly skips: number;
  /** The time from the phase to the fault. */
  readonly delayMs: number;
  /** Whether the server and group that reach the phase replace those that the window names. */
  readonly isLocal: boolean;
}

export interface AimedWindow extends FaultWindow {
  readonly aim?: Aim;
  readonly group?: string;
}

export interface AimOptions {
  /** The time from which the faults wait for their phases, in ms. */
  readonly at: number;
  readonly fault: fc.Arbitrary<Fault>;
  readonly durationsMs: readonly number[];
  readonly skipsMax: number;
}

const delayMsMax = 30;

/** Generates one to three faults that aim at phases of the operation. */
export function aimedFaults(
  operation: OperationName,
  { at, fault, durationsMs, skipsMax }: AimOptions,
): fc.Arbitrary<AimedWindow[]> {
  const aim = fc.record({
    operation: fc.constant(operation),
    phase: fc.constantFrom(...Object.keys(phaseTests[operation])),
    skips: fc.oneof(fc.constant(0), fc.nat(skipsMax)),
    // A message or a sync takes about 1 ms, so most delays are of that size.
    delayMs: fc.oneof(
      fc.constant(0),
      fc.nat(16).map((quarters) => quarters / 4),
      fc.nat(delayMsMax),
    ),
    isLocal: fc.boolean(),
  });
  const dur = fc.constantFrom(...durationsMs);
  return fc.array(fc.record({ at: fc.constant(at), dur, fault, aim }), {
    minLength: 1,
    maxLength: 3,
  });
}

export const anyServer: fc.Arbitrary<Target> = fc.oneof(
  fc.constantFrom<Target>('leader', 'follower'),
  fc.nat(4),
);

/** Generates a fault of one of these kinds. */
export function faultsOf(kinds: readonly SketchedKind[]): fc.Arbitrary<Fault> {
  return fc
    .record({
      kind: fc.constantFrom(...kinds),
      server: anyServer,
      side: fc.uniqueArray(fc.nat(4), { minLength: 1, maxLength: 2 }),
      percent: fc.integer({ min: 20, max: 60 }),
      ms: fc.integer({ min: 1, max: 90 }),
    })
    .map(({ kind, ...parameters }) => faultOf(kind, parameters));
}

/** Gives each fault a group. One that is not local can thus hit the other side of a move. */
export function inGroups(
  windows: readonly AimedWindow[],
  groups: readonly string[],
  offset: number,
): (AimedWindow & { readonly group: string })[] {
  return windows.map((window, n) => ({ ...window, group: groups[(n + offset) % groups.length]! }));
}
