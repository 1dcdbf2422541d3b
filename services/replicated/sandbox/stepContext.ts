/** Deterministic time and randomness for replicated machines, derived from the log entry. */

import { systemRandom } from '../../../actors/basics/random.js';
import { systemClock } from '../../../actors/time/clock.js';
import { fnvOfText } from '../../../actors/wire/fnv.js';
import type { Microsteps } from '../../../machines/xstate/loopDetector.js';
import { type Patch, UndoLog } from './patches.js';
import type { SeededBits } from './seededBits.js';

/** The time and the random seed that a replicated machine sees while it processes one event. */
export interface StepContext {
  /** Log time, in ms since the Unix epoch. */
  readonly at: number;
  readonly seed: number;
  /** The lowest fencing token that a recipe may issue. It is 0 below feature level 10. */
  readonly tokenFloor?: number;
  /** Whether a delay that is not a number throws. Below feature level 10 it counts as none. */
  readonly checksDelays?: boolean;
  /** Whether a guard that returns a promise throws. Below feature level 10, it holds. */
  readonly refusesAsyncGuards?: boolean;
  /** True in the simulator, where the checks for nondeterminism are enabled by default. */
  readonly isSimulated?: boolean;
  /**
   * Whether no other server and no replay must reproduce the result. Outside the simulator, such a
   * step gets real random values and monotonic clocks.
   */
  readonly runsOnce?: boolean;
  /** Called with the transitions of each microstep. The search measures coverage with it. */
  readonly onTransitions?: ((transitions: readonly unknown[]) => void) | undefined;
}

const clock = systemClock();
const platformRandom = systemRandom();
const twoTo32 = 2 ** 32;

export interface RunningStep {
  readonly context: StepContext;
  /** Names the step in the log. */
  readonly name: string;
  /** Undefined if the step gets real random values. */
  readonly bits: SeededBits | undefined;
  /** How often the step has called `random`. */
  drawCount: number;
  readonly microsteps: Microsteps;
  /** The patches that wait for the step's first date. */
  datePatches: readonly Patch[] | undefined;
}

/** Only `sandbox.ts` changes it. */
export const running: { step: RunningStep | undefined } = { step: undefined };

/** The patches that end with their step. */
export const stepUndoLog = new UndoLog();

let hasEarlyDate = false;

/** Call it for each date that is created or unpacked. */
export function onDate(): void {
  const { step } = running;
  hasEarlyDate = step === undefined;
  if (step?.datePatches === undefined) return;
  stepUndoLog.apply(step.datePatches);
  step.datePatches = undefined;
}

/** Counts a date that was unpacked before the running step as its own. An input may hold one. */
export function adoptEarlyDate(): void {
  if (hasEarlyDate) onDate();
}

/**
 * Returns the time in ms since the Unix epoch: the timestamp of the log entry during a step of a
 * replicated machine, and the system time elsewhere.
 */
export function now(): number {
  return running.step?.context.at ?? clock.wallMs();
}

/**
 * Returns a number in [0, 1). During a step of a replicated machine, the number derives from the
 * log entry, the instance and the count of earlier calls. It can therefore be predicted from the
 * log. Outside a step, the number comes from the platform's randomness.
 */
export function random(): number {
  const { step } = running;
  if (step === undefined) return platformRandom.integer(twoTo32, 'random') / twoTo32;
  let x = (step.context.seed + Math.imul(++step.drawCount, 0xc2b2ae35)) >>> 0;
  x = Math.imul(x ^ (x >>> 16), 0x21f0aaad);
  x = Math.imul(x ^ (x >>> 15), 0x735a2d97);
  return ((x ^ (x >>> 15)) >>> 0) / twoTo32;
}

export function reportTransitions(transitions: readonly unknown[]): void {
  if (transitions.length > 0) running.step?.microsteps.push(transitions as Microsteps[number]);
  running.step?.context.onTransitions?.(transitions);
}

/**
 * Derives a step's random seed from the instance's address. `stepNumber` is the log index of the
 * event, or the negated number of the timer or activity that caused the step.
 */
export function seedOf(stepNumber: number, address: string): number {
  const seed =
    Math.imul(stepNumber | 0, 0x9e3779b1) ^ Math.imul((stepNumber / twoTo32) | 0, 0x85ebca6b);
  return fnvOfText(address, seed);
}
