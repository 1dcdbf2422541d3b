/**
 * Lets a state machine spread long work over several event-loop ticks, so that its server keeps
 * sending heartbeats. Slicing changes neither the state nor any result, and a state machine must
 * work the same if these hooks are never called.
 */
import type { AppliedEntry } from './stateMachine.js';

/** A computation that pauses at each `yield`. One step should take well under a millisecond. */
export type Steps<T> = Generator<undefined, T, undefined>;

export interface Slicing<C, R> {
  /**
   * Called before the entry at `index` is applied. `command` is undefined if the entry only
   * advances the time to `at`. If applying it would take long, returns steps that compute its
   * effect in advance. The visible state must stay unchanged until the entry is applied, and the
   * steps are abandoned if a snapshot is restored.
   *
   * The first step must be short. After it, a leader tells its followers that the entry is
   * committed. If a later step blocks, it then blocks them too, and they extend their timeouts.
   */
  prepare(command: C | undefined, index: number, at: number): Steps<void> | undefined;
  /**
   * Handles a slow, read-only request: captures the current state, and returns the steps that
   * compute the result from it. Returns undefined for other requests. If `entry` is given, the
   * request is a command, and this call replaces `apply`. Only the server that responds runs the
   * steps.
   */
  read(request: C, entry?: SlicedEntry): Steps<R> | undefined;
}

export type SlicedEntry = Pick<AppliedEntry, 'index' | 'at' | 'featureLevel'>;

/** A command's result that has not been computed yet. Running `steps` computes it. */
export class DeferredResult {
  readonly steps: Steps<unknown>;

  constructor(steps: Steps<unknown>) {
    this.steps = steps;
  }
}

/** Runs all steps at once, and returns their result. */
export function finishSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
