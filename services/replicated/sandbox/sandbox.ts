/**
 * The surroundings of a machine's code. While a step runs:
 *
 * - the wall clocks give log time, in UTC (`stepGlobals.ts`);
 * - random values are seeded, and the monotonic clocks give log time, only if the step must be
 *   reproducible, because a library may keep their values for later use;
 * - `instanceof` recognizes the class of a stored error (`errorClasses.ts`);
 * - a promise that rejects cannot end the process (`nodeStepPromises.ts`).
 *
 * The sandbox is no security boundary. The time limit is in `nodeInterrupter.ts`.
 */
import { nameLoop } from '../../../machines/xstate/loopDetector.js';
import { adoptStandIns } from './errorClasses.js';
import { watchPromises } from './nodeStepPromises.js';
import { type Patch, UndoLog } from './patches.js';
import { SeededBits } from './seededBits.js';
import { onDate, running, type StepContext, stepUndoLog } from './stepContext.js';
import { logTimePatches, reproducibilityPatches } from './stepGlobals.js';

const batchUndoLog = new UndoLog();
let isInBatch = false;

/** Begins a batch of steps that share most of their patches. Returns the function that ends it. */
export function beginBatch(): () => void {
  if (running.step !== undefined) return () => {};
  isInBatch = true;
  return () => {
    isInBatch = false;
    batchUndoLog.rollBackTo(0);
    watchPromises(false);
  };
}

/** Returns a function that leaves all steps entered after this call, even interrupted ones. */
export function saveSandbox(): () => void {
  const { step } = running;
  const { length } = stepUndoLog;
  return () => {
    stepUndoLog.rollBackTo(length);
    running.step = step;
    watchPromises(isInBatch || step !== undefined);
  };
}

/** Begins a step, and returns the function that ends it. `salt` is mixed into the seed. */
export function enterSandbox(
  context: StepContext,
  salt: string,
  patches = logTimePatches,
  name = salt,
): () => void {
  const leave = saveSandbox();
  const { at, seed, runsOnce, isSimulated } = context;
  const isRandom = runsOnce === true && isSimulated !== true;
  const bits = isRandom ? undefined : new SeededBits({ at, seed, salt });
  const { always, shared, withDate: datePatches } = patches;
  if (!isInBatch || running.step !== undefined) stepUndoLog.apply(shared ?? []);
  else if (shared === undefined) batchUndoLog.rollBackTo(0);
  else if (batchUndoLog.length === 0) batchUndoLog.apply(shared);
  running.step = { context, name, bits, drawCount: 0, microsteps: [], datePatches };
  if (!isRandom) stepUndoLog.apply(reproducibilityPatches);
  stepUndoLog.apply(always);
  watchPromises(true);
  return leave;
}

export function inSandbox<T>(
  context: StepContext,
  name: string,
  step: () => T,
  enter = enterSandbox,
): T {
  const leave = enter(context, name);
  try {
    // The caller may have unpacked the step's arguments already.
    if (enter === enterSandbox) onDate();
    adoptStandIns();
    return step();
  } catch (error) {
    throw withLoopStates(error);
  } finally {
    leave();
  }
}

/** Returns the running step's error. If that reports an endless loop, it also names the states. */
export function withLoopStates(error: unknown): unknown {
  // A step that other servers repeat must give the same error in every release.
  if (running.step?.context.runsOnce === true) nameLoop(error, running.step.microsteps);
  return error;
}

/** Applies further patches until the running step ends. */
export function patchSandbox(patches: readonly Patch[]): void {
  stepUndoLog.apply(patches);
}
