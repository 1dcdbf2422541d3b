/**
 * Pauses a script between event-loop ticks, and resumes it.
 *
 * A script pauses on entry to a block, or between two steps of a library function. It throws
 * `pauseSignal`, which unwinds the JavaScript stack and leaves the Lua frames as they are. Each
 * frame knows its `point`: the number of the block or call in which it stopped. Values that a node
 * has computed but not yet used, such as a loop counter, are in temporary slots of the frame.
 *
 * To resume, the engine calls the same closures again with `thread.isResuming` set. Each one skips
 * to its part that contains the point, and the innermost one clears the flag.
 *
 * Limits: a script cannot pause inside a metamethod, an iterator, or a callback of a library
 * function other than `pcall` and `xpcall`, because JavaScript code holds the state of those calls.
 */
import type { Steps } from '../../../actors/applying/slicing.js';
import { type Frame, thread } from './callStack.js';
import { meter } from './meter.js';
import { LuaFunction, type Results, type Value } from './values.js';

/** Thrown to pause the running script. `pcall` does not catch it. */
export const pauseSignal = new Error('the script has paused');

/** What a paused script needs in order to continue. */
export interface Suspension {
  /** The frame below the script's main function. */
  readonly root: Frame;
  /** The frames that have not been re-entered yet, innermost first. */
  readonly frames: Frame[];
  /** The remaining steps of the library function that paused, if one did. */
  readonly steps: Steps<Results> | undefined;
}

let suspension: Suspension | undefined;

function pause(steps?: Steps<Results>): never {
  const frames: Frame[] = [];
  let root = thread.frame;
  for (; root.caller !== undefined; root = root.caller) frames.push(root);
  suspension = { root, frames, steps };
  throw pauseSignal;
}

/** Returns the state of the script that has just thrown `pauseSignal`. */
export function takeSuspension(): Suspension {
  const taken = suspension!;
  suspension = undefined;
  return taken;
}

/** Continues a paused script, and returns the results of its main function. */
export function resume(paused: Suspension): Results {
  suspension = paused;
  thread.frame = paused.root;
  thread.isResuming = true;
  // Each call counts its depth again when it is re-entered.
  meter.depth = 0;
  return pausedCallee.call([]);
}

/** Pauses on entry to the block with the number `point`, if that is possible here. */
export function pauseInBlock(frame: Frame, point: number): void {
  if (thread.nativeCalls > 0) return;
  frame.point = point;
  pause();
}

/** Ends the way back to the point where the script paused. */
export function finishResuming(): void {
  thread.isResuming = false;
  suspension = undefined;
}

/** Makes the next frame of the paused script the current one, and returns it. */
export function reenterFrame(): Frame {
  return (thread.frame = suspension!.frames.pop()!);
}

/** Whether a library function should yield. */
export const isPauseDue = (): boolean =>
  meter.stepsLeft < meter.libraryPauseAt && thread.nativeCalls === 0;

/** Whether `cjson` or `cmsgpack` should yield, which they do from feature level 6 on. */
export const isCodecPauseDue = (): boolean => meter.hasLevel6 && isPauseDue();

/** Yields in a recursive library function. Resuming counts only the depth of the Lua frames. */
export function* yieldAtDepth(): Steps<void> {
  const { depth } = meter;
  yield;
  meter.depth = depth;
}

/** Runs the steps of a library function, and pauses between two of them when that is due. */
export function runSteps(steps: Steps<Results>): Results {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (isPauseDue()) pause(steps);
  }
}

/** A function that continues a paused call. `retained` is a value that only this call refers to. */
export class Continuation extends LuaFunction {
  constructor(
    private readonly proceed: () => Results,
    readonly retained?: Value,
  ) {
    super();
  }

  call(): Results {
    return this.proceed();
  }
}

/** Stands in for the callee of a call in which the script has paused. */
export const pausedCallee: LuaFunction = new (class extends LuaFunction {
  call(args: Value[]): Results {
    const { frames, steps } = suspension!;
    if (frames.length > 0) return frames.at(-1)!.owner!.call(args);
    finishResuming();
    return runSteps(steps!);
  }
})();
