/** Runs the server statechart synchronously, with `ruleStepper.ts`. */

import { type ServerSnapshot, server } from './server.js';
import { patchContext, type ServerEvent, type ServerInput } from './state/context.js';
import type { Effect } from './state/effects.js';
import { createRuleStepper } from './xstate/ruleStepper.js';

export interface Stepper {
  readonly snapshot: ServerSnapshot;
  /**
   * Processes one event and returns the effects to perform, in order. The array is valid only until
   * the next step. If an invariant fails, the error propagates and the snapshot is unchanged.
   */
  step(event: ServerEvent): readonly Effect[];
  /**
   * Continues from another snapshot of the same machine, such as an earlier snapshot or the
   * snapshot of another server. A state-space search uses this to try several events from one
   * state.
   */
  resume(from: ServerSnapshot): void;
}

/** Creates a stepper and its initial effects. Tests may pass a `machine` altered by `provide`. */
export function createStepper(
  input: ServerInput,
  machine: typeof server = server,
): { stepper: Stepper; effects: readonly Effect[] } {
  return createRuleStepper<ServerSnapshot, Effect>(machine, input, patchContext);
}
